#pragma once

#include <span>

#include "kv/core/call.hpp"

namespace holdfast::kv {

// The rows of all commands on data that clients can send, sorted by name.
std::span<const Command> all_commands();

// Makes a call of a client's words. Names are found in any case; the second word may name a
// subcommand. REQUIRES: there is a word.
Call parse_call(Args words);
// The same for words that a node has made: it reads markers, and finds internal commands, too.
Call parse_logged_call(Args words);

// Whether `rules` have the request's markers, and its outer command with this number of arguments.
// Versions of Holdfast agree on this, also if some of them don't know the command.
inline bool is_in_force(const Call& call, std::uint32_t rules) {
  const Command* row = call.outer();
  return row != nullptr && has(rules, row->feature) && row->accepts(call.words.size()) &&
         has_markers_for(call, rules);
}

}  // namespace holdfast::kv
