#pragma once

#include <span>

#include "kv/core/call.hpp"

namespace holdfast::kv {

// The rows of all commands on data that clients can send, sorted by name.
std::span<const Command> all_commands();

// Parses a client's request. Command names are case-insensitive, and the second word may name a
// subcommand. REQUIRES: `words` is not empty.
Call parse_call(Args words);
// Like parse_call(), for a request built by a node. Also accepts internal commands, and the markers
// that precede a command (see LoggedWords).
Call parse_logged_call(Args words);

// Whether version `rules` supports a logged request. Checks the outermost command, its number of
// arguments, and the preceding markers, such as `|db` (see LoggedWords). A command that is newer
// than `rules` is treated as unknown, just as an older release would treat it.
inline bool is_in_force(const Call& call, std::uint32_t rules) {
  const Command* row = call.outer();
  return row != nullptr && has(rules, row->feature) && row->accepts(call.words.size()) &&
         has_markers_for(call, rules);
}

}  // namespace holdfast::kv
