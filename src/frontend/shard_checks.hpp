#pragma once

#include <optional>

#include "frontend/connection_context.hpp"

// What a connection checks besides, in a store with several shards; see docs/shards.md.

namespace holdfast::frontend {

// Whether the functions below have anything to check.
inline bool is_of_shards(const ConnectionContext& c) {
  return c.settings.shard > 1 || c.services.machine.shards().has_several();
}

// Whether a Relay takes the client's requests for other shards.
inline bool is_relayed(const ConnectionContext& c) {
  return c.services.machine.shards().has_several() && c.services.tunnels != nullptr &&
         !c.client.takes_one_shard() && !c.client.is_guest;
}
// Whether the command, in this database, concerns keys of all shards.
inline bool covers_all_shards(const kv::Call& call, std::uint32_t database) {
  return call.row->reach == kv::Reach::kAllKeys && (database == 0 || call.row->name == "flushall");
}

// For a command in a transaction or in ONCE, which one shard must execute.
std::optional<kv::Reply> refuse_as_part(const ConnectionContext& c, const kv::Call& call);
// `checks_slot`: the call's database is known, so this node can tell which shard has its keys.
std::optional<kv::Reply> refuse_data_on_shards(const ConnectionContext& c, const kv::Call& call,
                                               bool checks_slot);
std::optional<kv::Reply> refuse_local_on_shards(const ConnectionContext& c, const ClientCall& call);
// Whether other shards take part in the command, so that it must not overlap with others.
bool involves_other_shards(const ConnectionContext& c, const ClientCall& call);
// Completes a MOVED of kv::SlotGuard with an address, and its CROSSSLOT with advice for a client
// that knows no slots. Leaves all other replies as they are.
void complete_refusal(const ConnectionContext& c, kv::Reply& reply);

}  // namespace holdfast::frontend
