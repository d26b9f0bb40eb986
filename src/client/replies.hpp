#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/slot.hpp"
#include "resp/errors.hpp"
#include "resp/value.hpp"

// Accessors for replies. Each returns null, nullopt or an empty value if the type does not match.
namespace holdfast::client {

using Words = std::vector<std::string>;

const std::string* error_in(const resp::Value& reply);
bool is_error(const resp::Value& reply, resp::ErrorCode code);
std::string text_in(const resp::Value& reply);  // accepts a bulk string, status or integer
std::optional<std::uint64_t> number_in(const resp::Value& reply);
const std::vector<resp::Value>& items_in(const resp::Value& reply);
Words texts_in(const resp::Value& reply);  // text_in() of each item
// Parses a cluster id, such as that in the reply to RAFT ID.
std::optional<std::uint64_t> cluster_id_in(const resp::Value& reply);
// Explains a reply to RAFT ID that has no cluster id.
std::string why_no_cluster_id(const resp::Value& reply);
// Parses the shard number in the reply to RAFT ID. Returns zero if the store has no shards.
ShardId shard_in(const resp::Value& reply);

// These say why a node of a release before 0.7.0, or a cluster with such a member, is refused, and
// what to do.
std::string old_node_refusal();
std::string old_rules_refusal();

// Named fields from a server's reply, such as those of RAFT STATUS, of one member in RAFT MEMBERS,
// or of INFO.
struct NodeStatus {
  std::map<std::string, resp::Value> fields;

  // Parses an array in which names and values alternate, which is how RESP2 encodes a map.
  static NodeStatus of_pairs(const resp::Value& reply);
  static std::vector<NodeStatus> of_rows(const resp::Value& reply);
  static NodeStatus of_info(const resp::Value& reply);

  // These two functions return a field as a number. For a string, they parse its leading digits.
  std::uint64_t number(const std::string& name) const;  // zero if the field is missing
  std::optional<std::uint64_t> maybe_number(const std::string& name) const;
  std::string text(const std::string& name) const;
  const std::vector<resp::Value>& items(const std::string& name) const;
  bool leads() const { return text("role") == "leader"; }
};
using Fields = NodeStatus;

}  // namespace holdfast::client
