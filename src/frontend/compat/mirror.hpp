#pragma once

#include "frontend/requests/connection_context.hpp"
#include "resp/value.hpp"

// A relayed client's subscriptions and its tracking are mirrored by its guests. So each shard
// counts the client among the receivers of a channel, and sends what only that shard knows:
// keyspace events, messages of shard channels, and invalidations. Those of PUBLISH reach all nodes
// anyway.
namespace holdfast::frontend::mirror {

using Commands = std::vector<std::string>;  // by kv::encoded_command()

// Whether the client needs a guest at each of the other shards.
bool is_needed(const ConnectionContext& c);
// Returns the commands that give a new guest the client's subscriptions and tracking mode.
Commands of_all(const ConnectionContext& c, ShardId shard);
// These return the commands that update a guest after the client's CLIENT TRACKING or RESET.
Commands of_tracking(const ConnectionContext& c, ShardId shard);
Commands of_reset();

// Passes a guest's push on to the client.
void deliver(ConnectionContext& c, const resp::Value::Push& push);
// The client had no guest at this shard for a while. Empties its cache, and closes its connection
// if it may have missed a message.
void note_gap(ConnectionContext& c, ShardId shard);

}  // namespace holdfast::frontend::mirror
