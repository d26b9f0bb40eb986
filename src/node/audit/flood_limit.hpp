#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "frontend/core/audit_entry.hpp"

namespace holdfast::node {

// Limits the routine entries of each minute, so that a flood can't fill the disk. The excess is
// counted, and summed up when the minute ends. Each user has its own limit for each outcome, so a
// flood hides no other user. Anybody can fail to log in under any name, so all such attempts share
// one limit, and hide nothing that a user does.
class FloodLimit {
 public:
  // Returns false if the entry was only counted.
  bool admits(Instant now, const frontend::AuditEntry& entry);
  Instant minute_ends_at() const { return minute_ends_at_; }  // Instant::max() if none has begun
  // Ends the minute, and returns the entries that sum up its excess.
  std::vector<frontend::AuditEntry> take_sums();

 private:
  using Owner = std::pair<std::optional<std::string>, kv::AuditOutcome>;
  struct Account {
    std::uint64_t entries = 0;
    std::size_t weight = 0;  // of the admitted entries
    // For each sum that may be written, the number of entries that were only counted.
    std::map<frontend::AuditEntry, std::uint64_t> excess;
  };

  std::map<Owner, Account> accounts_;
  Instant minute_ends_at_ = Instant::max();
};

}  // namespace holdfast::node
