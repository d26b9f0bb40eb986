#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "kv/shards/move_records.hpp"

namespace holdfast::kv {

// Sends a long string to the target of a slot move, and afterwards the parts that have changed.
//
// The sender reads the live key, because keeping a copy would double the memory. So it must be told
// of each in-place change, and must be dropped when the key is replaced or removed.
//
// Changes are tracked in small blocks, and 64 blocks form a page. A page's changed blocks are sent
// together with a digest of the whole page, which the target checks.
class StringSender {
 public:
  void note_change(ByteRange bytes);
  // Starts a pass over the string, in which put() sends at least all changes made before this call.
  void begin_pass(const Entry& entry);
  // Continues the pass. Returns true when it is complete, and false if the chunk fills up first.
  // REQUIRES: the string has at least Value::kSharedFrom bytes.
  bool put(const Entry& entry, ChunkWriter& chunk);
  std::uint64_t backlog(const Entry& entry) const;  // estimated bytes of the next pass

 private:
  const LongString& string_of(const Entry& entry);
  void put_start(const Entry& entry, ChunkWriter& chunk);
  void put_page(const Entry& entry, std::size_t page, ChunkWriter& chunk);
  void mark(std::size_t begin, std::size_t end);

  std::size_t held_ = 0;                          // the length of the string at the target
  std::map<std::size_t, std::uint64_t> changed_;  // page number to bitmask of changed blocks
  std::size_t next_page_ = 0;
  std::size_t pass_end_ = 0;  // the string's length when the current pass began
  // The value of a cold string is kept until the pass ends, so that it is loaded only once.
  Value::Shared loaded_;
};

// Runs at the target shard, and applies a change that a StringSender has sent. Returns false if the
// change is invalid for the entry, or if the changed page does not match its digest.
bool change_string(const EntryHandle& entry, std::string_view change);
// The capacity in bytes that this change makes the target reserve for the rest of the string.
std::size_t reserved_by_string_change(std::string_view change);

}  // namespace holdfast::kv
