#pragma once

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// How a connection reports its commands to the statistics, the slow log, MONITOR and the node's
// log.

// Records a submitted request in the statistics when its reply arrives. `sent` is the client's
// command. It is only needed if the node has submitted something else in its place.
void count_request(ConnectionContext& c, const kv::Command& row, const kv::Reply& reply,
                   const replica::Timings& timings, const kv::Call* sent = nullptr);
// Records the times of a request that a node of another shard has forwarded. Only the client's node
// counts the command, so that sums over all nodes have each command once.
void note_hosted_request(ConnectionContext& c, const kv::Call& call,
                         const replica::Timings& timings);
// Tells the slow log and LATENCY how long a request took. Both ignore fast requests.
void note_time(const ConnectionContext& c, const kv::Call& call, const TimeSpent& spent);
void tell_monitors(const ConnectionContext& c, const ClientCall& call);
// Returns true if the client has left more output unread than its limits allow. The client is then
// logged and counted as closed, and the caller must drop its output.
[[nodiscard]] bool report_if_slow_reader(ConnectionContext& c);

}  // namespace holdfast::frontend
