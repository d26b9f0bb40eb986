#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "base/integer.hpp"
#include "kv/core/command.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {

// Calls visit(position) for each key in `args`. The command's table row says where the keys are.
// If arguments are missing, so that the command will be refused, some keys may be left out.
template <class Visit>
void for_each_key(const CommandSpec& spec, Args args, Visit visit) {
  if (const auto count_at = static_cast<std::size_t>(spec.keys.count_at); count_at != 0) {
    if (args.size() <= count_at) return;
    const std::size_t others = args.size() - count_at - 1;
    const auto keys = parse_unsigned<std::size_t>(args[count_at]);
    const auto step = static_cast<std::size_t>(spec.keys.counted_step);
    if (!keys || *keys > others / step) return;  // the command will be refused
    if (spec.keys.first > 0) visit(static_cast<std::size_t>(spec.keys.first));
    for (std::size_t i = 0; i < *keys; ++i) visit(count_at + 1 + i * step);
    return;
  }
  if (!spec.keys.after.empty()) {
    // The names of a consumer group and its consumer may be equal to the keyword.
    std::size_t at = 1;
    while (at < args.size() && !same_word(args[at], spec.keys.after)) {
      at += same_word(args[at], "group") ? 3u : 1u;
    }
    const std::size_t others = args.size() - std::min(at + 1, args.size());
    for (std::size_t keys = others / 2; keys > 0; --keys) visit(++at);
    return;
  }
  if (spec.keys.first <= 0) return;
  const auto count = static_cast<int>(args.size());
  const int last =
      spec.keys.last < 0 ? count + spec.keys.last : std::min(spec.keys.last, count - 1);
  const int step = std::max(spec.keys.step, 1);
  for (int at = spec.keys.first; at <= last; at += step) visit(static_cast<std::size_t>(at));
  if (!spec.keys.may_store) return;
  for (auto at = static_cast<std::size_t>(last + 1); at + 1 < args.size(); ++at) {
    if (same_word(args[at], "store") || same_word(args[at], "storedist")) visit(at + 1);
  }
}

// Whether this call may write. SORT and GEORADIUS only read unless they store their result.
inline bool is_writing_call(const CommandSpec& spec, Args args) {
  const auto stores = [](std::string_view word) {
    return same_word(word, "store") || same_word(word, "storedist");
  };
  return spec.is_write() && (!spec.keys.may_store || std::ranges::any_of(args, stores));
}

// Returns how the command uses the key at this position, in the words of Keys::use.
inline std::string_view key_use(const CommandSpec& spec, std::size_t position) {
  const std::size_t bar = spec.keys.use.find('|');
  const bool is_first = position == static_cast<std::size_t>(spec.keys.first);
  if (bar == std::string_view::npos || is_first) return spec.keys.use.substr(0, bar);
  return spec.keys.use.substr(bar + 1);
}

// Returns how this call uses the key. The table rows of SET and BITFIELD say what they can do with
// a key, but most calls do less.
inline std::string_view key_use(const CommandSpec& spec, Args args, std::size_t position) {
  const auto has = [&](std::size_t from, std::string_view word) {
    return std::ranges::any_of(args.subspan(std::min(from, args.size())),
                               [&](std::string_view arg) { return same_word(arg, word); });
  };
  // A comparison reveals something about the old value, too.
  const auto reads_old_value = [&] {
    return has(3, "get") || has(3, "ifeq") || has(3, "ifne") || has(3, "ifdeq") || has(3, "ifdne");
  };
  if (spec.name == "set" && !reads_old_value()) return "OW update";
  if (spec.name == "bitfield" && !has(2, "set") && !has(2, "incrby")) return "RO access";
  return key_use(spec, position);
}

// The command whose keys are used. For ONCE, it is the command inside.
struct KeyedCommand {
  const CommandSpec* spec;  // null if the command inside ONCE is unknown or malformed
  Args args;
};
inline KeyedCommand keyed_command(const CommandSpec& spec, Args args) {
  if (!same_word(spec.name, "once")) return {&spec, args};
  const Args inner = command_in_once(args);
  const CommandSpec* inner_spec = inner.empty() ? nullptr : find_command(inner);
  const bool is_valid = inner_spec != nullptr && arity_matches(*inner_spec, inner.size());
  return {is_valid ? inner_spec : nullptr, inner};
}

// Whether the command runs a script, by itself or inside ONCE.
inline bool runs_script(const CommandSpec& spec, Args args) {
  const CommandSpec* executed = keyed_command(spec, args).spec;
  return executed != nullptr && (executed->flags & flag::kRunsScript) != 0;
}

}  // namespace holdfast::kv
