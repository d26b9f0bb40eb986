#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "kv/commands/execution.hpp"
#include "kv/core/call.hpp"
#include "kv/shards/routing.hpp"

namespace holdfast::kv {

// The read `|find-scripts hash …` replies with the source of each named script that the shard has.
inline constexpr std::string_view kFindScripts = "|find-scripts";

bool names_script_by_hash(const Call& call);
std::optional<std::string_view> script_source_in(const Call& call);  // as in EVAL and SCRIPT LOAD

// Returns the hashes of the scripts that the shard must have for the call's EVALSHAs. A script is
// left out if an earlier command of the same transaction supplies its source.
std::vector<std::string_view> needed_scripts(const Call& call);

// Caches the scripts in `routing`. Returns a refusal if one of the conditions in `routing` fails.
std::optional<Reply> check_routing(const Routing& routing, const Call& call, Execution& execution);

// Updates the shard's Forwarders. Must be called after each logged request, with its reply.
void note_outcome(const Routing& routing, const Call& call, const Reply& reply,
                  Execution& execution);

}  // namespace holdfast::kv
