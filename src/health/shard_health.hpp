#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"

namespace holdfast::health {

using Settings = std::map<std::string, std::string>;

struct Problem {
  // Critical: clients are affected, or a voter is missing.
  enum class Severity : std::uint8_t { kCritical, kWarning };

  std::string_view check;
  Severity severity = Severity::kWarning;
  NodeId node;       // the affected node; zero for the whole cluster
  std::string text;  // what is wrong, in whole sentences
  std::string advice;
  std::uint64_t shard = 0;  // the affected shard; zero if it is about the whole store

  // These two make a problem that belongs to no single node.
  static Problem warning(std::string_view name, std::string what, std::string remedy) {
    return {name, Severity::kWarning, {}, std::move(what), std::move(remedy)};
  }
  static Problem critical(std::string_view name, std::string what, std::string remedy) {
    return {name, Severity::kCritical, {}, std::move(what), std::move(remedy)};
  }
  std::string_view severity_name() const {
    return severity == Severity::kCritical ? "critical" : "warning";
  }
};

// The health of a shard as one of its nodes sees it. The node sends it to the other shards.
struct ShardHealth {
  struct Node {
    NodeId id;
    std::string address = {};  // for clients
    std::string shard_address = {};
    bool is_up = false;
    std::uint64_t machine_id = 0;     // equal for nodes that compete for the same memory
    std::uint64_t machine_bytes = 0;  // the memory of the machine, or the cgroup's limit
    std::uint64_t limit_bytes = 0;    // --memory-limit, or else --maxmemory
  };

  std::uint64_t shard = 0;
  std::uint64_t cluster = 0;  // zero if it is not known
  bool serves = false;
  int spare_voters = 0;
  std::string summary = {};
  std::vector<Problem> problems = {};
  // `build` and `settings` contain only the values on which all members agree.
  std::string build = {};
  Settings settings = {};
  std::vector<Node> nodes = {};
  // These two are totals over all databases.
  std::uint64_t keys = 0;
  std::uint64_t data_bytes = 0;
  // A node of 0.7.0 does not send the remaining fields.
  std::string tiering_obstacle = {};  // the shard's own obstacle_to_tiering()
  std::string refusal = {};           // the shard's own refusals_in()
  std::string page_url = {};          // the status page of one of its running nodes
  bool watches_archive = false;       // it knows of an archive, and archive-max-lag is not zero
};

std::string encode(const ShardHealth& shard);
// Returns nullopt if the bytes are malformed. Ignores any fields that newer releases append.
std::optional<ShardHealth> decode_shard_health(std::string_view bytes);

}  // namespace holdfast::health
