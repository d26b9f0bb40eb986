#pragma once

#include <optional>

#include "frontend/connection_context.hpp"

// What a connection checks besides, in a store with several shards; see docs/shards.md.

namespace holdfast::frontend {

// Whether the functions below have anything to check.
inline bool is_of_shards(const ConnectionContext& c) {
  return c.settings.shard > 1 || c.services.machine.shards().has_several();
}

// `checks_slot`: the call's database is known, so this node can tell which shard has its keys.
std::optional<kv::Reply> refuse_data_on_shards(const ConnectionContext& c, const kv::Call& call,
                                               bool checks_slot);
std::optional<kv::Reply> refuse_local_on_shards(const ConnectionContext& c, const ClientCall& call);
// Whether other shards take part in the command, so that it must not overlap with others.
bool involves_other_shards(const ConnectionContext& c, const ClientCall& call);
// Completes a MOVED of kv::SlotGuard with an address, and leaves all other replies as they are.
void add_address(const ConnectionContext& c, kv::Reply& reply);

}  // namespace holdfast::frontend
