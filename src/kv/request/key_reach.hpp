#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "kv/core/call.hpp"

// Finds the keys that a request touches, without executing it. Database numbers are ignored. A
// command whose effects are not known here is assumed to touch every key.
namespace holdfast::kv {

using KeyVisitor = std::function<void(std::string_view)>;

// Visits the keys that `read` names. Returns false if its reply may depend on anything besides
// those keys and the time.
bool for_each_read_key(const Call& read, const KeyVisitor& visit);

// Visits the keys that a log entry may write, and returns the entry's cluster time (zero for an
// empty entry). Returns nullopt if the entry may do more than write the visited keys. Appends to
// feeds and the expiry of keys are ignored throughout. `words` is a scratch buffer.
std::optional<std::uint64_t> for_each_written_key(std::string_view entry,
                                                  std::vector<std::string_view>& words,
                                                  const KeyVisitor& visit);

// Reads the requests of a log entry one by one. Malformed bytes end the entry.
class EntryRequests {
 public:
  EntryRequests() = default;                       // has no requests
  explicit EntryRequests(std::string_view entry);  // the bytes must outlive this object

  // Puts the next request into `words`. Returns false at the end of the entry.
  bool next(std::vector<std::string_view>& words);
  // The position of that request: its batch's offset in the entry, plus its own offset among the
  // batch's commands. It rises along the entry.
  std::size_t position() const { return position_; }

 private:
  std::size_t entry_bytes_ = 0;
  std::string_view batches_;   // those after the current one
  std::string_view commands_;  // the rest of the current batch
  std::size_t position_ = 0;
  std::size_t next_position_ = 0;
};

}  // namespace holdfast::kv
