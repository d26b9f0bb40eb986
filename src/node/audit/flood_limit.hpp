#pragma once

#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/time.hpp"
#include "frontend/core/audit_entry.hpp"

namespace holdfast::node {

// Limits the routine entries of each minute, so that a flood can't fill the disk. The excess is
// counted, and summed up when the minute ends. Each user has its own limit for each outcome, so a
// flood hides no other user, and wrong passwords hide no successful login.
class FloodLimit {
 public:
  // Returns false if the entry was only counted.
  bool admits(Instant now, const frontend::AuditEntry& entry);
  Instant minute_ends_at() const { return minute_ends_at_; }  // Instant::max() if none has begun
  // Ends the minute, and returns the entries that sum up its excess.
  std::vector<frontend::AuditEntry> take_sums();

 private:
  // The event, the command, AuditEntry::via and the host.
  using Source = std::tuple<kv::AuditEvent, std::string_view, std::string_view, std::string>;
  struct Account {
    std::uint64_t entries = 0;
    std::map<Source, std::uint64_t> excess;
  };

  std::map<std::pair<std::optional<std::string>, kv::AuditOutcome>, Account> accounts_;
  Instant minute_ends_at_ = Instant::max();
};

}  // namespace holdfast::node
