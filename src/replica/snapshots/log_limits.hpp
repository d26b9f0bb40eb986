#pragma once

#include <algorithm>
#include <cstdint>

#include "replica/core/types.hpp"

namespace holdfast::replica {

// Computes the log's size limits from the size of the state and the available disk space. A longer
// log means fewer snapshots, and lets followers and archives lag further.
//
// Even on a small disk, the log may grow to twice the state's size. The log and two snapshots then
// take four times the state's size.
class LogLimits {
 public:
  explicit LogLimits(const Config& config) : config_(config) {}

  // Sets the disk space that is available for the log, not counting the space for snapshots.
  void set_room(std::uint64_t bytes) { room_ = bytes; }

  // A snapshot is due when the log since the last one has more bytes than this.
  std::size_t due_bytes(std::size_t state_bytes) const {
    const std::size_t least = config_.snapshot_log_states * state_bytes;
    return std::max(config_.snapshot_log_bytes, std::clamp(room_ / 2, least, least + least / 3));
  }
  // Whether there is enough disk space to postpone a snapshot when the log has `log_bytes`.
  // Includes a margin, because the log keeps growing while the snapshot is written.
  bool has_room_beyond(std::size_t log_bytes, std::size_t state_bytes) const {
    return log_bytes + due_bytes(state_bytes) / 2 < room_;
  }
  // Returns the log size above which even entries that followers or archives need are dropped.
  std::size_t bytes_max(std::size_t state_bytes) const {
    return std::max(room_, 2 * unit(state_bytes));
  }
  // A compaction keeps at most this many bytes of the log for lagging followers and archives. A
  // snapshot would bring them the cold values too, which take `cold_bytes`.
  std::size_t bytes_for_peers(std::size_t state_bytes, std::size_t cold_bytes = 0) const {
    const std::size_t wanted = config_.snapshot_log_for_peers * unit(state_bytes) + 2 * cold_bytes;
    return std::min(wanted, bytes_max(state_bytes));
  }

 private:
  std::size_t unit(std::size_t state_bytes) const {
    return std::max(config_.snapshot_log_bytes, config_.snapshot_log_states * state_bytes);
  }

  const Config& config_;
  std::size_t room_ = SIZE_MAX;
};

}  // namespace holdfast::replica
