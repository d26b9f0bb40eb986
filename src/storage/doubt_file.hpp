#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "storage/disk/disk.hpp"

namespace holdfast::storage {

inline constexpr std::string_view kDoubtFileName = "differs";

// DIR/differs exists while the node's data differs from that of other members, and may be wrong.
// So a restart does not end the doubt; see replica::StateCheck.
struct Doubt {
  Index since = {};                 // the first log entry at which a difference was seen
  std::uint64_t digest = 0;         // this node's digest there; zero if it is not known
  bool is_copy = false;             // the data has come from a node that was in doubt
  std::set<NodeId> opponents = {};  // the members with other data

  bool operator==(const Doubt&) const = default;
};

// Creates or replaces DIR/differs, or deletes it if there is no doubt.
// REQUIRES: the caller holds the lock of DIR.
[[nodiscard]] IoResult<void> write_doubt_file(Disk& disk, const std::string& dir,
                                              const std::optional<Doubt>& doubt);
// Returns nothing if the file is missing or damaged.
std::optional<Doubt> read_doubt_file(Disk& disk, const std::string& dir);

}  // namespace holdfast::storage
