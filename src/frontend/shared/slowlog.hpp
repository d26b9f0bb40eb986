#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "kv/core/batch.hpp"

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

// The most recent slow requests, newest first. SLOWLOG shows them.
class SlowLog {
 public:
  struct Entry {
    std::uint64_t id = 0;
    std::uint64_t unix_seconds = 0;
    TimeSpent spent;
    std::vector<std::string> args;  // from shorten()
    std::string address;
    std::string client_name;
  };

  void add(Entry entry, std::size_t length_max);
  const std::deque<Entry>& entries() const { return entries_; }
  void clear() { entries_.clear(); }

  // Keeps at most 32 arguments, and 128 bytes of each, as Redis does.
  static std::vector<std::string> shorten(kv::Args args);

 private:
  std::deque<Entry> entries_;
  std::uint64_t next_id_ = 0;
};

}  // namespace holdfast::frontend
