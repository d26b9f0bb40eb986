// Checks the sizes of logs and snapshots.

#include <algorithm>

#include "scenarios/kv_suite.hpp"
#include "storage/snapshot/snapshot_file.hpp"

namespace holdfast::sim {

namespace {

constexpr std::size_t kRaftStatesMax = 8;  // limit for a log, in multiples of max_raft_state

}  // namespace

void KvSuite::check_raft_state() {
  if (!max_raft_state_) return check_snapshots_below(1);
  std::size_t bytes = 0;
  const auto is_short = [&] {
    bytes = 0;
    for (const NodeId server : servers()) {
      bytes = std::max(bytes, cluster_.process(server).program()->core().log().bytes());
    }
    return bytes <= kRaftStatesMax * *max_raft_state_;
  };
  const bool is_soon = within(kElection, is_short);
  log_bytes_max_ = std::max(log_bytes_max_, bytes);
  require(is_soon, "a log takes " + std::to_string(bytes) + " bytes");
}

// Returns the size of the server's largest snapshot, without the file's header. The header has the
// membership, which the course's snapshots do not have.
std::size_t KvSuite::snapshot_bytes(NodeId server) {
  const VirtualDisk& disk = cluster_.process(server).disk();
  std::size_t bytes = 0;
  for (const std::string& path : disk.paths()) {
    if (!path.ends_with(".snap")) continue;
    const std::string& file = disk.contents(path);
    const auto header = storage::decode_snapshot_header(file);
    require(header.has_value(), "a snapshot has no valid header");
    bytes = std::max(bytes, file.size() - header->bytes);
  }
  return bytes;
}

void KvSuite::check_snapshots_below(std::size_t bytes) {
  for (const NodeId server : servers()) {
    const std::size_t found = snapshot_bytes(server);
    require(found < bytes, "a snapshot takes " + std::to_string(found) + " bytes");
  }
}

std::uint64_t KvSuite::snapshots_received() const {
  const Counters counters = cluster_.counters();
  const auto found = counters.counts().find("trace: raft: installs a snapshot of entry ");
  return found == counters.counts().end() ? 0 : found->second;
}

}  // namespace holdfast::sim
