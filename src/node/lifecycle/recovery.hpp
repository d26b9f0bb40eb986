#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "node/core/exit.hpp"
#include "node/core/options.hpp"
#include "raft/core.hpp"
#include "replica/persistent_state.hpp"
#include "storage/count_file.hpp"
#include "storage/data_folder.hpp"

namespace holdfast::node {

// A node's data folder, which stays locked, and the state that was read from it.
struct Recovered {
  storage::DataFolder folder;
  replica::PersistentState stored;
  storage::Counts counts = {};
  // Whether the node may begin a new cluster. False if its folder shows that it has ever belonged
  // to a cluster.
  bool may_begin_cluster = false;
};

// The reason why a node could not start. The message is for the operator.
struct StartError {
  Exit code = Exit::kFailed;
  std::string message;
};

// Asks the members of a cluster to add a node that has no data yet. Each call may take up to a
// minute.
class ClusterToJoin {
 public:
  virtual ~ClusterToJoin() = default;
  // Waits until it is certain that the cluster exists. From then on, the node never begins one.
  virtual std::expected<void, std::string> find() = 0;
  // Has the node added with this address and data folder. Returns the term and vote that it must
  // start with.
  virtual std::expected<raft::HardState, std::string> add(const Address& peer_address,
                                                          std::uint64_t directory) = 0;
};

// Returns why a node with these options can't start without data, or nullopt if it can.
std::optional<std::string> why_cluster_is_unknown(const Options& options);

// Opens the node's data folder, or creates it with the random id `new_directory`, and reads the
// node's state. A node that joins a cluster is added to it before this function returns. With
// --repair, a damaged folder is moved aside first, and so is a restored backup if the node joins.
// `report` is told of the progress while a folder of the first release is converted.
[[nodiscard]] std::expected<Recovered, StartError> recover(
    storage::Disk& disk, const Options& options, std::uint64_t new_directory,
    ClusterToJoin& cluster, const storage::legacy::Report& report = {});

// Stores which entries are committed, so that no leader can overwrite them after the next start.
// Does nothing after an exit that makes the disk or the core doubtful. REQUIRES: the node has
// ended, and `folder`, which is `dir`, is still open.
[[nodiscard]] storage::IoResult<void> record_commit(storage::Disk& disk, const std::string& dir,
                                                    const storage::DataFolder& folder,
                                                    const raft::Core& core, Exit exit);

// Returns the size of the whole reserve of a node that starts with tiering. A node's room always
// allows for it, so that the room does not shrink at the first restart after tiering was turned on.
std::uint64_t largest_reserve_bytes(storage::Disk& disk, const Options& options);

}  // namespace holdfast::node
