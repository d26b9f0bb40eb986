#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "storage/disk/disk.hpp"

namespace holdfast::storage {

// The counts by which the members notice a disk that was put back; see node::PutBackWatch.
struct Counts {
  struct Peer {
    std::uint64_t own = 0;        // this node's count for the peer
    std::uint64_t directory = 0;  // the data folder from which `heard` came
    std::uint64_t heard = 0;      // the peer's count for this node

    bool operator==(const Peer&) const = default;
  };

  std::uint64_t directory = 0;  // the id of this node's data folder
  std::uint64_t suspicion = 0;  // see raft::Restored::suspicion
  std::uint64_t floor = 0;      // this node's count for each node that is not in `peers`
  std::map<NodeId, Peer> peers = {};

  std::uint64_t own_for(NodeId peer) const;
  bool operator==(const Counts&) const = default;
};

std::string count_file_path(const std::string& dir);

// Stores the counts durably in DIR/counts. The file has two slots, and the older one is overwritten
// in place. So a write needs one sync and no free space, and a power failure leaves the other slot.
[[nodiscard]] IoResult<void> write_counts(Disk& disk, const std::string& dir, const Counts& counts);
// Returns empty counts if the file is missing or damaged, or is that of an earlier data folder.
Counts read_counts(Disk& disk, const std::string& dir, std::uint64_t directory);
// Returns the newest counts in the contents of such a file.
std::optional<Counts> decode_counts(std::string_view file);

}  // namespace holdfast::storage
