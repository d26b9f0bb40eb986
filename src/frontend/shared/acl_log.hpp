#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

#include "base/time.hpp"

namespace holdfast::frontend {

// What clients of this node were not allowed to do, and their wrong passwords. ACL LOG shows it.
// The newest entry comes first.
class AclLog {
 public:
  struct Entry {
    std::string_view reason;   // "auth", "command", "key" or "channel"
    std::string_view context;  // "toplevel" or "multi"
    std::string object;        // the name of the command, key or channel
    std::string user;
    std::string client;  // its line in CLIENT LIST
    Instant at = {};
    std::uint64_t count = 1;
    std::uint64_t id = 0;  // add() sets these two
    Instant first_at = {};
  };

  // If the same was refused less than a minute ago, only counts it.
  void add(Entry entry, std::size_t length_max);
  const std::deque<Entry>& entries() const { return entries_; }
  void clear() { entries_.clear(); }
  // The number of refusals for this reason since reset_counts(), whether or not they have entries.
  std::uint64_t count_of(std::string_view reason) const {
    const auto found = counts_.find(reason);
    return found == counts_.end() ? 0 : found->second;
  }
  void reset_counts() { counts_.clear(); }

 private:
  std::deque<Entry> entries_;
  std::uint64_t next_id_ = 0;
  std::map<std::string_view, std::uint64_t> counts_;
};

}  // namespace holdfast::frontend
