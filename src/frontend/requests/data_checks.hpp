#pragma once

#include <optional>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// The checks before a command is queued or run. Each refuse_…() returns an error reply, or nothing
// if the command is accepted.

// Checks the arity, the login, the rights, the sizes of the keys and, for a cluster client, whether
// this node leads. REQUIRES: call.is_on_data().
std::optional<kv::Reply> refuse_data(const ConnectionContext& c, const ClientCall& call,
                                     bool checks_slot);  // see refuse_data_on_shards()
// The same for any other call, which may be of an unknown command.
std::optional<kv::Reply> refuse_local(const ConnectionContext& c, const ClientCall& call);
// Returns "command", "key" or "channel".
std::string_view reason_of(const kv::Denial& denial);
// Checks only the rights of the client's user.
std::optional<kv::Reply> refuse_access(const ConnectionContext& c, const kv::Call& call);
// Refuses a command that may need more memory if this node uses more than `maxmemory`. A request
// whose reply is recorded is not refused, because it is not executed again.
std::optional<kv::Reply> refuse_for_memory(const kv::Call& call, const Settings& settings,
                                           const NodeServices& services);
// Returns false if the replicas decide instead of this node, as is usual; see kv::MemoryBudget.
bool is_over_maxmemory(const Settings& settings, const NodeServices& services);
// The bytes that subscriptions may take beyond maxmemory-clients, because the data leaves them
// free.
std::size_t loan_for_subscriptions(const Settings& settings, const NodeServices& services);
// The limit for Subscriptions::has_room_for().
std::size_t subscription_bytes_max(const ConnectionContext& c);

// Returns what limits the scripts that the client sends now. It has a view of the user's name.
kv::ScriptLimits script_limits(const ConnectionContext& c);
// Some other commands need these limits too, because they say whether the client has chosen a
// shard.
inline bool needs_script_limits(const kv::Command& row) {
  return row.has(kv::flag::kRunsScript) || row.reach == kv::Reach::kNamedSlot ||
         row.reach == kv::Reach::kSessions;
}

// Whether the call has ONCE, and the reply to that request is recorded.
bool has_recorded_reply(const kv::Call& call, const NodeServices& services);

kv::Reply longer_than(const char* what, std::size_t bytes_max);
// Returns the error reply for a command that the parser skipped because it was too large.
kv::Reply too_large(resp::RequestParser::Excess excess, const Settings& settings);

kv::Reply transaction_too_large(const Settings& settings);
// Tells a client that knows other nodes to use one of them; see Cluster::is_catching_up().
kv::Reply catching_up();

}  // namespace holdfast::frontend
