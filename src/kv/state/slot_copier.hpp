#pragma once

#include <deque>
#include <optional>
#include <set>
#include <string>

#include "kv/state/scripts.hpp"
#include "kv/store/keyspace.hpp"

namespace holdfast::kv {

// A chunk of a move has records. Each begins with a u8: a kv::Type and then a Pair as in a
// snapshot, or one of these and then bytes.
inline constexpr std::uint8_t kRemovalRecord = 0xfe;  // the key
inline constexpr std::uint8_t kScriptRecord = 0xff;   // the source of a script that EVAL has kept

// Reads the keys of some slots into chunks while they keep changing. The first round has all keys,
// and each further one those that have changed during the round before it.
class SlotCopier {
 public:
  explicit SlotCopier(SlotSpan span) : span_(span), next_slot_(span.first) {}

  void note_change(std::optional<std::string_view> key);  // see Keyspace::watch()
  bool was_flushed() const { return was_flushed_; }

  // Returns about `bytes`, or nothing at the end of the round.
  std::string next_chunk(const Keyspace& keyspace, const Scripts& scripts, std::size_t bytes);
  void begin_round();

  // What the next round would have to send.
  struct Backlog {
    std::uint64_t bytes = 0;
    std::string largest_key = {};
    std::uint64_t largest_bytes = 0;
  };
  Backlog backlog(const Keyspace& keyspace) const;

 private:
  struct Unfinished {
    EntryHandle entry;  // a copy, which shares its memory with the key
    std::uint32_t piece = 0;
    std::uint64_t next = 0;
  };

  bool find_more_keys(const Keyspace& keyspace);
  void put_key(const Keyspace& keyspace, std::string_view key, std::string& chunk);
  void put_next_piece(std::size_t bytes, std::string& chunk);

  SlotSpan span_;
  std::uint16_t next_slot_;  // these two are the place of the first round
  std::uint64_t next_position_ = 0;
  std::deque<std::string> due_;  // keys of this round
  std::set<std::string, std::less<>> changed_;
  std::optional<Unfinished> unfinished_;
  std::set<std::string> sent_scripts_;  // their hashes
  bool was_flushed_ = false;
};

}  // namespace holdfast::kv
