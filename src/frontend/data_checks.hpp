#pragma once

#include <optional>

#include "frontend/client_state.hpp"
#include "frontend/node_services.hpp"
#include "frontend/settings.hpp"
#include "kv/core/command.hpp"
#include "kv/core/placed_command.hpp"
#include "resp/request_parser.hpp"

namespace holdfast::frontend {

// Checks a data command before it is queued or submitted to the replica: the sizes of its keys and,
// for a cluster client, whether this node leads. Returns an error reply, or nothing if the command
// is accepted.
std::optional<kv::Reply> refuse_data_command(const kv::CommandSpec& spec, kv::Args args,
                                             const ClientState& client, const Settings& settings,
                                             const NodeServices& services);

// Returns an error reply if the command may need more memory and this node uses more than
// `maxmemory`. A request whose reply is recorded is not refused, because it is not executed again.
std::optional<kv::Reply> refuse_for_memory(const kv::CommandSpec& spec, kv::Args args,
                                           const NodeServices& services);

// Returns what limits the scripts that the client sends now. It has a view of the user's name.
kv::ScriptLimits script_limits(const ClientState& client, const NodeServices& services);

// Whether `args` begin with `ONCE session request`, and the reply to that request is recorded.
bool has_recorded_reply(kv::Args args, const NodeServices& services);

// Returns the error reply for a command that the parser skipped because it was too large.
kv::Reply too_large(resp::RequestParser::Excess excess, const Settings& settings);

kv::Reply transaction_too_large(const Settings& settings);

}  // namespace holdfast::frontend
