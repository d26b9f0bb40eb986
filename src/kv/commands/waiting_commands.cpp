#include <array>
#include <utility>
#include <vector>

#include "kv/commands/list_needs.hpp"
#include "kv/commands/pop_options.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/waiting.hpp"

// BLPOP and the like. Each does the same as a command that does not wait. How clients wait is in
// waiting.hpp. XREAD and XREADGROUP are in stream/.

namespace holdfast::kv {
namespace {

// Executes the command that does the same without waiting. `timeout` is the argument to leave out.
Reply run(Execution& execution, WriteHandler handler, std::string_view timeout,
          std::vector<std::string_view> words) {
  if (auto parsed = parse_timeout(timeout); !parsed) return std::move(parsed.error());
  words.insert(words.begin(), "");
  return handler(execution, words);
}

// [key, [element]] becomes [key, element]. For sorted sets, [key, [[member, score]]] becomes
// [key, member, score].
Reply flatten(Reply reply) {
  auto* popped = std::get_if<Reply::Array>(&reply.value);
  if (popped == nullptr) return reply;
  Reply element = std::move(std::get<Reply::Array>(popped->back().value).front());
  popped->pop_back();
  if (auto* pair = std::get_if<Reply::Array>(&element.value)) {
    popped->insert(popped->end(), pair->begin(), pair->end());
  } else {
    popped->push_back(std::move(element));
  }
  return reply;
}

// BLPOP key [key …] timeout, and the same for the other end and for sorted sets. `pop` is the
// command that finds the first key with an element.
Reply pop_first(Execution& execution, Args args, WriteHandler pop, std::string_view end) {
  const Args keys = args.subspan(1, args.size() - 2);
  const std::string count = std::to_string(keys.size());
  std::vector<std::string_view> words{count};
  words.insert(words.end(), keys.begin(), keys.end());
  words.push_back(end);
  return flatten(run(execution, pop, args.back(), std::move(words)));
}

Reply do_blpop(Execution& execution, Args args) {
  return pop_first(execution, args, do_lmpop, "left");
}
Reply do_brpop(Execution& execution, Args args) {
  return pop_first(execution, args, do_lmpop, "right");
}
Reply do_bzpopmin(Execution& execution, Args args) {
  return pop_first(execution, args, do_zmpop, "min");
}
Reply do_bzpopmax(Execution& execution, Args args) {
  return pop_first(execution, args, do_zmpop, "max");
}

// Redis checks the timeout after the other arguments.
Reply do_blmove(Execution& execution, Args args) {
  if (!parse_end(args[3], kListEnds) || !parse_end(args[4], kListEnds)) return syntax_error();
  return run(execution, do_lmove, args[5], {args.begin() + 1, args.begin() + 5});
}
Reply do_brpoplpush(Execution& execution, Args args) {
  return run(execution, do_rpoplpush, args[3], {args[1], args[2]});
}

// BLMPOP and BZMPOP.
Reply pop_several(Execution& execution, Args args, WriteHandler pop, const EndWords& ends) {
  const Args words = args.subspan(2);
  if (auto options = parse_pop_options(words, ends); !options) return std::move(options.error());
  return run(execution, pop, args[1], {words.begin(), words.end()});
}
Reply do_blmpop(Execution& execution, Args args) {
  return pop_several(execution, args, do_lmpop, kListEnds);
}
Reply do_bzmpop(Execution& execution, Args args) {
  return pop_several(execution, args, do_zmpop, kSortedSetEnds);
}

constexpr Keys kKeysBeforeTimeout{1, -2, 1, Use::kTake};

std::optional<Waiting> waiting_for(Type type, Args keys, std::string_view timeout) {
  const auto timeout_ms = parse_timeout(timeout);
  if (!timeout_ms) return std::nullopt;
  Waiting waiting{*timeout_ms, {}};
  for (const auto key : keys) waiting.awaited.push_back({.key = std::string(key), .type = type});
  return waiting;
}

template <Type kType>
std::optional<Waiting> waits_to_pop(const Keyspace&, Args args, std::span<std::string>) {
  return waiting_for(kType, args.subspan(1, args.size() - 2), args.back());
}

template <Type kType>
std::optional<Waiting> waits_for_several(const Keyspace&, Args args, std::span<std::string>) {
  const auto options =
      parse_pop_options(args.subspan(2), kType == Type::kList ? kListEnds : kSortedSetEnds);
  return options ? waiting_for(kType, options->keys, args[1]) : std::nullopt;
}

std::optional<Waiting> waits_to_move(const Keyspace&, Args args, std::span<std::string>) {
  const auto is_end = [](std::string_view word) { return parse_end(word, kListEnds).has_value(); };
  if (!std::ranges::all_of(args.subspan(3, args.size() - 4), is_end)) return std::nullopt;
  return waiting_for(Type::kList, args.subspan(1, 1), args.back());
}

}  // namespace

// clang-format off
constexpr Command kWaitingCommands[] = {
    {.name = "blmove", .arity = 6, .flags = kNoScript | kGrows,
     .keys = two_keys(Use::kTake, Use::kInsert), .run = do_blmove,
     .needs_cells = needs_end_of_source, .waits = waits_to_move,
     .since = "6.2.0", .syntax = "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout",
     .summary = "Like LMOVE, but waits while the source is empty."},
    {.name = "blmpop", .arity = -5, .keys = counted_keys(Use::kTake, 2), .is_pop = true,
     .run = do_blmpop,
     .needs_cells = needs_popped_elements,
     .waits = waits_for_several<Type::kList>, .since = "7.0.0",
     .syntax = "timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
     .summary = "Like LMPOP, but waits while all lists are empty."},
    {.name = "blpop", .arity = -3, .flags = kNoScript, .keys = kKeysBeforeTimeout, .is_pop = true,
     .run = do_blpop,
     .needs_cells = needs_first_element, .waits = waits_to_pop<Type::kList>, .since = "2.0.0",
     .syntax = "key [key ...] timeout",
     .summary = "Takes the head of the first list that has one, or waits."},
    {.name = "brpop", .arity = -3, .flags = kNoScript, .keys = kKeysBeforeTimeout, .is_pop = true,
     .run = do_brpop,
     .needs_cells = needs_last_element, .waits = waits_to_pop<Type::kList>, .since = "2.0.0",
     .syntax = "key [key ...] timeout",
     .summary = "Takes the tail of the first list that has one, or waits."},
    {.name = "brpoplpush", .arity = 4, .flags = kNoScript | kGrows,
     .keys = two_keys(Use::kTake, Use::kInsert), .run = do_brpoplpush,
     .needs_cells = needs_tail_of_source, .waits = waits_to_move,
     .since = "2.2.0", .syntax = "source destination timeout",
     .summary = "Like RPOPLPUSH, but waits while the source is empty."},
    {.name = "bzmpop", .arity = -5, .keys = counted_keys(Use::kTake, 2), .is_pop = true,
     .run = do_bzmpop, .waits = waits_for_several<Type::kSortedSet>, .group = &group::kSortedSet,
     .since = "7.0.0", .syntax = "timeout numkeys key [key ...] <MIN | MAX> [COUNT count]",
     .summary = "Like ZMPOP, but waits while all sorted sets are empty."},
    {.name = "bzpopmax", .arity = -3, .flags = kNoScript | kFast, .keys = kKeysBeforeTimeout,
     .is_pop = true, .run = do_bzpopmax, .waits = waits_to_pop<Type::kSortedSet>,
     .group = &group::kSortedSet, .since = "5.0.0", .syntax = "key [key ...] timeout",
     .summary = "Takes the highest member of the first sorted set that has one, or waits."},
    {.name = "bzpopmin", .arity = -3, .flags = kNoScript | kFast, .keys = kKeysBeforeTimeout,
     .is_pop = true, .run = do_bzpopmin, .waits = waits_to_pop<Type::kSortedSet>,
     .group = &group::kSortedSet, .since = "5.0.0", .syntax = "key [key ...] timeout",
     .summary = "Takes the lowest member of the first sorted set that has one, or waits."},
};
// clang-format on
extern constexpr Rows kWaitingRows{group::kList, feature::kCollections, kWaitingCommands};

}  // namespace holdfast::kv
