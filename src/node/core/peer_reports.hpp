#pragma once

#include <map>
#include <optional>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "wire/messages.hpp"

namespace holdfast::node {

// The latest information about a peer. PeerMonitor keeps it up to date.
struct PeerReport {
  Instant heard_at;        // when its last message of any kind arrived
  bool is_silent = false;  // heard_at is too long ago; see down_after()
  // The remaining fields hold the newest values that the peer has reported since it connected.
  std::optional<wire::ServingState> serving = {};
  Payload health = {};
  bool can_serve = false;
  Payload moves = {};  // its free space, and its progress in moving slots
  bool is_suspect = false;
};
using PeerReports = std::map<NodeId, PeerReport>;

}  // namespace holdfast::node
