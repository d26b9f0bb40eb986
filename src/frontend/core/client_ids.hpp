#pragma once

#include <cstdint>

#include "frontend/core/node_services.hpp"
#include "frontend/core/settings.hpp"

// A connection's id is unique in the store, because it includes the shard, the node and the port:
//
//   | shard - 1: 5 bits | node - 1: 16 bits | sentinel port: 1 bit | number: 31 bits |
//
// An id has 53 bits, so JavaScript and Lua represent it exactly. A single node's first id is 1.
namespace holdfast::frontend {

inline constexpr std::uint64_t kClientNumberMax = (std::uint64_t{1} << 31) - 1;

// Returns the id that follows `last` at this port, or the first id if `last` is zero. The numbers
// wrap around after kClientNumberMax, so the caller must skip ids that are still in use.
std::uint64_t next_client_id(std::uint64_t last, const NodeServices& services,
                             const Settings& settings);

// Returns the node that assigns this client id. A node of another shard is returned as a far_node()
// id. Returns zero if the client id belongs to this node or to no known node.
NodeId other_node_of_client(std::uint64_t id, const NodeServices& services,
                            const Settings& settings);
// Returns "node 2", or "node 2 of shard 3", for a result of other_node_of_client().
std::string peer_text(NodeId peer);

}  // namespace holdfast::frontend
