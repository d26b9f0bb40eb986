#include <array>
#include <utility>
#include <vector>

#include "kv/commands/pop_options.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/machine/waiting.hpp"

// BLPOP and the like. Each does the same as a command that does not wait. How clients wait is in
// waiting.hpp. XREAD and XREADGROUP are in stream_commands.cpp.

namespace holdfast::kv {
namespace {

// Executes the command that does the same without waiting. `timeout` is the argument to leave out.
Reply run(Execution& execution, std::string_view name, std::string_view timeout,
          std::vector<std::string_view> words) {
  if (auto parsed = parse_timeout(timeout); !parsed) return std::move(parsed.error());
  words.insert(words.begin(), name);
  return execute(*find_handler(words), execution, words);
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
Reply pop_first(Execution& execution, Args args, std::string_view pop, std::string_view end) {
  const Args keys = args.subspan(1, args.size() - 2);
  const std::string count = std::to_string(keys.size());
  std::vector<std::string_view> words{count};
  words.insert(words.end(), keys.begin(), keys.end());
  words.push_back(end);
  return flatten(run(execution, pop, args.back(), std::move(words)));
}

Reply do_blpop(Execution& execution, Args args) {
  return pop_first(execution, args, "lmpop", "left");
}
Reply do_brpop(Execution& execution, Args args) {
  return pop_first(execution, args, "lmpop", "right");
}
Reply do_bzpopmin(Execution& execution, Args args) {
  return pop_first(execution, args, "zmpop", "min");
}
Reply do_bzpopmax(Execution& execution, Args args) {
  return pop_first(execution, args, "zmpop", "max");
}

// Redis checks the timeout after the other arguments.
Reply do_blmove(Execution& execution, Args args) {
  if (!parse_end(args[3], kListEnds) || !parse_end(args[4], kListEnds)) return syntax_error();
  return run(execution, "lmove", args[5], {args.begin() + 1, args.begin() + 5});
}
Reply do_brpoplpush(Execution& execution, Args args) {
  return run(execution, "rpoplpush", args[3], {args[1], args[2]});
}

// BLMPOP and BZMPOP.
Reply pop_several(Execution& execution, Args args, std::string_view pop, const EndWords& ends) {
  const Args words = args.subspan(2);
  if (auto options = parse_pop_options(words, ends); !options) return std::move(options.error());
  return run(execution, pop, args[1], {words.begin(), words.end()});
}
Reply do_blmpop(Execution& execution, Args args) {
  return pop_several(execution, args, "lmpop", kListEnds);
}
Reply do_bzmpop(Execution& execution, Args args) {
  return pop_several(execution, args, "zmpop", kSortedSetEnds);
}

constexpr Keys kKeysBeforeTimeout{1, -2, 1, "RW access delete"};

constexpr std::array kWaitingRows = with_types(std::array{
    writes("blmove", 6, kBlocks | kNoScript | kGrows, kSourceAndDestination, do_blmove, "list",
           "6.2.0", "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout",
           "Pops an element from a list, pushes it to another list and returns it. Blocks until an "
           "element is available otherwise. Deletes the list if the last element was moved."),
    writes("blmpop", -5, kBlocks | kMovable, counted_keys("RW access delete"), do_blmpop, "list",
           "7.0.0", "timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
           "Pops the first element from one of multiple lists. Blocks until an element is "
           "available otherwise. Deletes the list if the last element was popped."),
    writes("blpop", -3, kBlocks | kNoScript, kKeysBeforeTimeout, do_blpop, "list", "2.0.0",
           "key [key ...] timeout",
           "Removes and returns the first element in a list. Blocks until an element is available "
           "otherwise. Deletes the list if the last element was popped."),
    writes("brpop", -3, kBlocks | kNoScript, kKeysBeforeTimeout, do_brpop, "list", "2.0.0",
           "key [key ...] timeout",
           "Removes and returns the last element in a list. Blocks until an element is available "
           "otherwise. Deletes the list if the last element was popped."),
    writes("brpoplpush", 4, kBlocks | kNoScript | kGrows, kSourceAndDestination, do_brpoplpush,
           "list", "2.2.0", "source destination timeout",
           "Pops an element from a list, pushes it to another list and returns it. Blocks until an "
           "element is available otherwise. Deletes the list if the last element was popped."),
    writes("bzmpop", -5, kBlocks | kMovable, counted_keys("RW access delete"), do_bzmpop,
           "sorted-set", "7.0.0", "timeout numkeys key [key ...] <MIN | MAX> [COUNT count]",
           "Removes and returns a member by score from one or more sorted sets. Blocks until a "
           "member is available otherwise. Deletes the sorted set if the last element was popped."),
    writes("bzpopmax", -3, kBlocks | kNoScript | kFast, kKeysBeforeTimeout, do_bzpopmax,
           "sorted-set", "5.0.0", "key [key ...] timeout",
           "Removes and returns the member with the highest score from one or more sorted sets. "
           "Blocks until a member is available otherwise. Deletes the sorted set if the last "
           "element was popped."),
    writes("bzpopmin", -3, kBlocks | kNoScript | kFast, kKeysBeforeTimeout, do_bzpopmin,
           "sorted-set", "5.0.0", "key [key ...] timeout",
           "Removes and returns the member with the lowest score from one or more sorted sets. "
           "Blocks until a member is available otherwise. Deletes the sorted set if the last "
           "element was popped."),
});

}  // namespace

constinit const std::span<const Command> kWaitingCommands = kWaitingRows;

}  // namespace holdfast::kv
