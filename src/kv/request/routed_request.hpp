#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "kv/commands/execution.hpp"
#include "kv/core/call.hpp"
#include "kv/shards/routing.hpp"

namespace holdfast::kv {

// An internal read command, `|find-scripts hash …`. It returns the source of each named script that
// the shard has.
inline constexpr std::string_view kFindScripts = "|find-scripts";

bool names_script_by_hash(const Call& call);
// Returns the script's source if the call contains one, as EVAL and SCRIPT LOAD do.
std::optional<std::string_view> script_source_in(const Call& call);

// Returns the hashes of the scripts that the shard must have for the call's EVALSHAs. A script is
// left out if an earlier command of the same transaction supplies its source.
std::vector<std::string_view> needed_scripts(const Call& call);

// Returns a refusal if one of the conditions in `routing` fails. Also adds `routing.scripts` to the
// shard's script cache.
std::optional<Reply> check_routing(const Routing& routing, const Call& call, Execution& execution);

// Records in the shard's Forwarders that a request was refused, or that a forwarded write was
// executed. Must be called after each logged request, with its reply.
void note_outcome(const Routing& routing, const Call& call, const Reply& reply,
                  Execution& execution);

}  // namespace holdfast::kv
