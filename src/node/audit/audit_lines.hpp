#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "frontend/core/audit_entry.hpp"
#include "node/core/environment.hpp"

namespace holdfast::node {

// Returns the entry as lines of JSON, each with its line break and shorter than 8 KiB. There are
// several only if the arguments don't fit into one.
std::vector<std::string> audit_lines(const frontend::AuditEntry& entry, const AuditStamp& stamp);

// Holds the lines that wait for the disk, in their order. Routine and administrative lines have
// separate limits, so that a flood of one sort displaces nothing of the other.
class AuditQueue {
 public:
  struct Line {
    std::string text;
    bool is_routine = false;
  };

  // Returns how many lines of the entry have found no room.
  [[nodiscard]] std::size_t push(const frontend::AuditEntry& entry, std::vector<std::string> lines);
  std::vector<Line> take();

 private:
  std::vector<Line> lines_;
  std::size_t routine_bytes_ = 0;
  std::size_t administrative_bytes_ = 0;
  std::set<std::uint64_t> kinds_;  // has a hash of the user, command and outcome of each line
};

}  // namespace holdfast::node
