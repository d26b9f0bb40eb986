#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "frontend/shared/figures.hpp"
#include "health/host.hpp"
#include "kv/index/indexer.hpp"
#include "kv/state/script_guard.hpp"

namespace holdfast::node {

// The events that a node has seen since its start.
struct EventCounts {
  std::uint64_t elections = 0;
  std::uint64_t leader_changes = 0;
  std::uint64_t snapshots = 0;  // made or received
};

struct Traffic {
  // Latencies by command name. The names must have static lifetime.
  std::vector<std::pair<std::string_view, health::Buckets>> commands = {};
  health::Buckets commits = {};
  std::vector<std::pair<std::string_view, std::uint64_t>> refusals = {};  // by cause
  std::uint64_t connections = 0;
  std::uint64_t blocked_clients = 0;
};

// The state that the node's thread copies for the HTTP server. Its size does not depend on the
// amount of data.
struct Sample {
  health::View view;
  health::Host host = {};
  replica::Status status = {};
  frontend::Figures figures = {};
  EventCounts events = {};
  Traffic traffic = {};
  Duration work_patience = {};  // a node that executes one request for longer counts as hung
  std::vector<kv::ScriptGuard::Stops> scripts = {};
  std::vector<kv::IndexStatus> indexes = {};
  // Whether a restore of a backup into the running store has finished.
  bool is_restored = false;
};

}  // namespace holdfast::node
