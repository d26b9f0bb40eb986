#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "frontend/shared/readable_keys.hpp"
#include "kv/core/call.hpp"

namespace holdfast::frontend {

// How long each phase of a request took.
struct TimeSpent {
  Duration total{};
  Duration waiting{};    // until it was in the leader's log, or was sent to the leader
  Duration disk{};       // until this node had it on disk; only for writes on the leader
  Duration quorum{};     // until it was committed, or a read was confirmed by the leader
  Duration applying{};   // until it was executed and answered
  Duration execution{};  // of the command itself; is a part of `total`
};
std::string to_string(const TimeSpent& spent);

// The words of a slow request, as its client has sent them. As in Redis, at most 32 are kept, and
// 128 bytes of each. Passwords are not kept. A transaction reads `MULTI ; SET a 1 ; EXEC`.
class SlowWords {
 public:
  SlowWords() = default;
  // REQUIRES: is_of_client(call).
  explicit SlowWords(const kv::Call& call);

  // Whether the call stands for commands of a client. This is false for the steps that a node sends
  // on a client's behalf, such as a search for a script at other shards.
  static bool is_of_client(const kv::Call& call);

  // Returns the words for a user who may read these keys. Other keys are replaced by kv::kRedacted.
  // So are all further arguments, unless the request can concern only keys that the user may read.
  std::vector<std::string> shown_to(const ReadableKeys& readable) const;

 private:
  enum class Kind : std::uint8_t { kArgument, kName, kKey };
  struct Word {
    std::string text;
    std::size_t cut_bytes = 0;
    Kind kind = Kind::kArgument;
  };

  void add_transaction(const kv::Call& call);
  // Adds at most `words_max` words, without those of ONCE.
  void add_command(const kv::Call& call, std::size_t words_max);
  void add_once(const kv::Call& call);
  void add(std::string_view word, Kind kind);

  std::vector<Word> words_;
  // The arguments may reveal keys that are not among `words_`, as a script or a pattern does.
  bool may_reveal_other_keys_ = false;
};

// The most recent slow requests, newest first. SLOWLOG shows them.
class SlowLog {
 public:
  struct Entry {
    std::uint64_t id = 0;
    std::uint64_t unix_seconds = 0;
    TimeSpent spent;
    SlowWords words;
    std::string address;
    std::string client_name;
  };

  void add(Entry entry, std::size_t length_max);
  const std::deque<Entry>& entries() const { return entries_; }
  // Returns the `newest` newest entries, followed by those older ones that are among the `slowest`
  // slowest of all.
  std::vector<Entry> excerpt(std::size_t newest, std::size_t slowest) const;
  void clear() { entries_.clear(); }

 private:
  std::deque<Entry> entries_;
  std::uint64_t next_id_ = 0;
};

}  // namespace holdfast::frontend
