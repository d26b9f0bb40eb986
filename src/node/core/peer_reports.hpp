#pragma once

#include <map>
#include <optional>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "wire/messages.hpp"

namespace holdfast::node {

// The last news of a peer. See PeerMonitor, which keeps it up to date.
struct PeerReport {
  Instant heard_at;        // when its last message of any kind arrived
  bool is_silent = false;  // that was too long ago; see down_after()
  // These are the newest ones that it has told since it has connected.
  std::optional<wire::ServingState> serving = {};
  Payload health = {};
  std::optional<bool> can_serve = {};  // releases up to 0.4.0 don't tell it
  Payload moves = {};                  // see own_move_report()
};
using PeerReports = std::map<NodeId, PeerReport>;

}  // namespace holdfast::node
