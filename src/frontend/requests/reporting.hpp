#pragma once

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// How a connection reports its commands to the statistics, the slow log, MONITOR and the node's
// log.

// Records a submitted request in the statistics when its reply arrives.
void count_request(ConnectionContext& c, const kv::Command& row, const kv::Reply& reply,
                   const replica::Timings& timings);
// Tells the slow log and LATENCY how long a request took. Both ignore fast requests.
void note_time(const ConnectionContext& c, const kv::Command* row, kv::Args args,
               const TimeSpent& spent);
void tell_monitors(const ConnectionContext& c, const ClientCall& call);
// Returns true if the client has left more output unread than its limits allow. The client is then
// logged and counted as closed, and the caller must drop its output.
[[nodiscard]] bool report_if_slow_reader(ConnectionContext& c);

}  // namespace holdfast::frontend
