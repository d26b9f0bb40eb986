#pragma once

#include <optional>

#include "frontend/requests/connection_context.hpp"
#include "kv/request/slot_guard.hpp"

// The additional checks of a connection in a store with several shards; see docs/shards.md.

namespace holdfast::frontend {

// Whether this node's store has several shards, or the node is configured as an additional shard.
inline bool is_of_shards(const Settings& settings, const kv::StateMachine& machine) {
  return settings.shard > 1 || machine.shards().has_several();
}
inline bool is_of_shards(const ConnectionContext& c) {
  return is_of_shards(c.settings, c.services.machine);
}

// Whether this node forwards the client's requests for other shards.
inline bool is_routed(const ConnectionContext& c) {
  return c.services.machine.shards().has_several() && c.services.router != nullptr &&
         !c.client.takes_one_shard();
}
// Whether this node forwards the call. A search goes to all shards even for a cluster client,
// because no client library merges search results.
inline bool is_routed(const ConnectionContext& c, const kv::Call& call) {
  return is_routed(c) ||
         (call.is_valid() && !call.once && kv::is_of_indexes(*call.row) &&
          kv::covers_all_shards(*call.row, call.database) && c.far_tries != nullptr);
}
// Stops treating the connection as a cluster client if it keeps sending commands to the --listen
// port. It was taken for a cluster client because it asked for the topology, but a real one would
// then have moved to the shard ports. So it may be a pooled connection of a plain client.
inline void leave_cluster_mode(ConnectionContext& c) {
  if (c.client.cluster_aware && is_routed(c)) c.client.cluster_aware = false;
}

// Checks a command inside a transaction or ONCE. Both run on a single shard, so the command is
// refused if it needs all shards.
std::optional<kv::Reply> refuse_as_part(const ConnectionContext& c, const kv::Call& call);
// Returns an error if a store with shards must refuse this read or write. Set `checks_slot` only if
// the call's database is known, because the database decides which shard has the keys.
std::optional<kv::Reply> refuse_data_on_shards(const ConnectionContext& c, const kv::Call& call,
                                               bool checks_slot);
std::optional<kv::Reply> refuse_local_on_shards(const ConnectionContext& c, const ClientCall& call);
// Whether other shards take part in the command. Such a command must not overlap with other
// commands of its pipeline.
inline bool involves_other_shards(const kv::StateMachine& machine, const ClientCall& call) {
  if (!machine.shards().is_sharded()) return false;
  const kv::Command* spec = call.spec();
  return spec != nullptr &&
         (spec->reach == kv::Reach::kCatalog || spec->reach == kv::Reach::kScripts ||
          spec->reach == kv::Reach::kSessions);
}
// Adds details to two errors of kv::SlotGuard, and leaves all other replies unchanged:
// - MOVED gets the address of the slot's owner.
// - CROSSSLOT gets advice, if the client is unaware of shards.
// `is_splittable` says whether the setting `cross-slot-commands split` would allow the request.
void complete_refusal(const ConnectionContext& c, kv::Reply& reply, bool is_splittable);

}  // namespace holdfast::frontend
