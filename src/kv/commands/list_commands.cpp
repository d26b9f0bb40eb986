#include <algorithm>
#include <cstdlib>
#include <expected>
#include <optional>
#include <vector>

#include "base/integer.hpp"
#include "kv/commands/list_needs.hpp"
#include "kv/commands/pop_options.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/taking.hpp"
#include "kv/core/range.hpp"
#include "kv/core/reply_items.hpp"
#include "kv/core/scratch_limit.hpp"
#include "kv/core/string_items.hpp"
#include "kv/core/text.hpp"
#include "kv/store/typed.hpp"

// Those that wait are in waiting_commands.cpp.

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kListElementWork = 2;  // to compare an element

using collection::Direction;
using collection::List;

void report(const Keyspace& keyspace, std::string_view event, std::string_view key) {
  keyspace.report(EventClass::kList, event, key);
}

// The element that a client means by this index. Negative indexes count from the end.
std::optional<std::uint64_t> resolve_index(std::int64_t index, const List& list) {
  const auto count = static_cast<std::int64_t>(list.count());
  if (index < 0) index += count;
  if (index < 0 || index >= count) return std::nullopt;
  return static_cast<std::uint64_t>(index);
}

// The number of elements that a client means by this count or length.
std::uint64_t all_if_zero(std::int64_t count) {
  return count == 0 ? UINT64_MAX : static_cast<std::uint64_t>(std::abs(count));
}

// REQUIRES: the list is not empty.
std::uint64_t index_of(End end, const List& list) {
  return end == End::kFirst ? 0 : list.count() - 1;
}

Reply do_llen(const Keyspace& keyspace, Args args) {
  return count_reply(keyspace, args[1], Type::kList);
}

Reply do_lindex(const Keyspace& keyspace, Args args) {
  const auto list = find_typed<List>(keyspace, args[1]);
  if (!list) return list.error();
  if (*list == nullptr) return Reply::null();
  const auto number = parse_integer(args[2]);
  if (!number) return not_an_integer();
  const auto index = resolve_index(*number, **list);
  return index ? Reply::bulk_of((*list)->at(*index).view()) : Reply::null();
}

Reply do_lrange(const Keyspace& keyspace, Args args) {
  const auto first = parse_integer(args[2]);
  const auto last = parse_integer(args[3]);
  if (!first || !last) return not_an_integer();
  const auto list = find_typed<List>(keyspace, args[1]);
  if (!list) return list.error();
  if (*list == nullptr) return Reply::array({});
  StringItems elements;
  if (const auto range = resolve_indexes(*first, *last, (*list)->count())) {
    (*list)->visit(range->first, range->count, Direction::kForward,
                   [&](std::string_view element) { return elements.add(element); });
  }
  return elements.take_array();
}

struct PositionOptions {
  std::int64_t rank = 1;               // of the first match to return; negative: from the end
  std::optional<std::uint64_t> count;  // matches to return, as an array; nullopt: one, as a number
  std::uint64_t searched_max = UINT64_MAX;  // elements to compare
};

std::expected<PositionOptions, Reply> parse_position_options(Args words) {
  PositionOptions options;
  OptionReader in(words);
  while (in.has_more()) {
    if (in.take("rank", 1)) {
      options.rank = in.integer();
      if (options.rank == INT64_MIN) in.fail(cannot_be_negated());
      if (options.rank != 0) continue;
      in.fail(
          "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
          "use negative to start from the end of the list");
    } else if (in.take("count", 1)) {
      options.count = all_if_zero(in.count("ERR COUNT can't be negative"));
    } else if (in.take("maxlen", 1)) {
      options.searched_max = all_if_zero(in.count("ERR MAXLEN can't be negative"));
    } else {
      in.fail();
    }
  }
  return in.result(options);
}

std::vector<std::uint64_t> find_positions(const List& list, std::string_view element,
                                          const PositionOptions& options, std::uint64_t& compared) {
  const bool is_forward = options.rank > 0;
  std::uint64_t index = is_forward ? 0 : list.count() - 1;
  std::uint64_t left = std::min(list.count(), options.searched_max);
  std::int64_t matches_to_skip = std::abs(options.rank) - 1;
  std::vector<std::uint64_t> positions;
  while (left > 0) {
    const auto found =
        list.find(element, index, left, is_forward ? Direction::kForward : Direction::kBackward);
    const std::uint64_t passed = !found ? left : (is_forward ? *found - index : index - *found) + 1;
    compared += passed;
    if (!found) break;
    if (matches_to_skip-- <= 0) {
      ScratchLimit::count(ScratchLimit::kElementBytes);
      positions.push_back(*found);
    }
    if (positions.size() == options.count.value_or(1)) break;
    left -= passed;
    index = is_forward ? *found + 1 : *found - 1;
  }
  return positions;
}

// LPOS key element [RANK rank] [COUNT count] [MAXLEN length]
Reply do_lpos(const Keyspace& keyspace, Args args) {
  const auto options = parse_position_options(args.subspan(3));
  if (!options) return options.error();
  const auto list = find_typed<List>(keyspace, args[1]);
  if (!list) return list.error();
  std::vector<std::uint64_t> positions;
  std::uint64_t compared = 0;
  if (*list != nullptr) positions = find_positions(**list, args[2], *options, compared);
  keyspace.note_work(compared * (kListElementWork + args[2].size() / 64));
  if (!options->count) return positions.empty() ? Reply::null() : size_reply(positions[0]);
  Reply::Array reply;
  reply.reserve(positions.size());
  for (const std::uint64_t position : positions) reply.push_back(size_reply(position));
  return Reply::array(std::move(reply));
}

void add_at(End end, std::string_view value, List& list) {
  end == End::kFirst ? list.push_front(value) : list.push_back(value);
}

// These two return the inverse of a change at an end, or nothing if an undo should copy the list.
KeyJournal::Inverse inverse_of_push(const Keyspace& keyspace, End end, std::size_t count) {
  if (!keyspace.takes_inverse()) return {};
  return [end, count](Content& content) {
    List& list = *find_in<List>(content);
    for (std::size_t i = 0; i < count; ++i) list.erase(index_of(end, list));
  };
}

// The last pop deletes the key, which needs a copy anyway.
KeyJournal::Inverse inverse_of_pop(const Keyspace& keyspace, const List& list, End end) {
  constexpr std::size_t kElementBytesMax = 4096;
  if (!keyspace.takes_inverse() || list.count() == 1) return {};
  const collection::Text element = list.at(index_of(end, list));
  if (element.view().size() > kElementBytesMax) return {};
  return [end, value = std::string(element.view())](Content& content) {
    add_at(end, value, *find_in<List>(content));
  };
}

// Adds the values one after another, and replies with the new length.
// REQUIRES: the key is missing or has a list.
Reply push(Keyspace& keyspace, std::string_view key, Args values, End end) {
  std::uint64_t count = 0;
  const auto add_all = [&](List& list) {
    for (const std::string_view value : values) add_at(end, value, list);
    count = list.count();
    return true;
  };
  edit_typed<List>(keyspace, key, add_all, inverse_of_push(keyspace, end, values.size()));
  report(keyspace, end == End::kFirst ? "lpush" : "rpush", key);
  return size_reply(count);
}

Reply push(Execution& execution, Args args, End end) {
  const auto list = find_typed<List>(execution.keyspace(), args[1]);
  return list ? push(execution.keyspace(), args[1], args.subspan(2), end) : list.error();
}

Reply push_if_exists(Execution& execution, Args args, End end) {
  const auto list = find_typed<List>(execution.keyspace(), args[1]);
  return list && *list == nullptr ? Reply::integer(0) : push(execution, args, end);
}

Reply do_lpush(Execution& execution, Args args) {
  return push(execution, args, End::kFirst);
}
Reply do_lpushx(Execution& execution, Args args) {
  return push_if_exists(execution, args, End::kFirst);
}
Reply do_rpush(Execution& execution, Args args) {
  return push(execution, args, End::kLast);
}
Reply do_rpushx(Execution& execution, Args args) {
  return push_if_exists(execution, args, End::kLast);
}

// Returns the element that is popped next, or an error if a reply must not be that long.
// REQUIRES: the list is not empty.
Reply peek(const Execution& execution, const List& list, End end) {
  const collection::Text element = list.at(index_of(end, list));
  if (!may_reply_with(element.view(), execution)) return transaction_replies_too_long();
  return Reply::bulk_of(element.view());
}

// REQUIRES: the key has a list with at least `count` elements.
void erase(Keyspace& keyspace, std::string_view key, End end, std::uint64_t count,
           KeyJournal::Inverse inverse = {}) {
  collection::Garbage& garbage = keyspace.garbage();
  const auto erase_all = [&](List& list) {
    const std::uint64_t begin = end == End::kFirst ? 0 : list.count() - count;
    list.erase(begin, begin + count, garbage);
    report(keyspace, end == End::kFirst ? "lpop" : "rpop", key);
    return true;
  };
  edit_typed<List>(keyspace, key, erase_all, std::move(inverse));
}

Reply pop_one(Execution& execution, std::string_view key, const List& list, End end) {
  Reply element = peek(execution, list, end);
  Keyspace& keyspace = execution.keyspace();
  if (element.is_error()) return element;
  note_taken(execution, key, end, {&element, 1});
  erase(keyspace, key, end, 1, inverse_of_pop(keyspace, list, end));
  return element;
}

Reply pop_many(Execution& execution, std::string_view key, const List& list, End end,
               std::uint64_t count) {
  count = std::min(count, list.count());
  if (count == 0) return Reply::array({});
  ReplyItems elements(execution.replied_bytes_max);
  list.visit(index_of(end, list), count,
             end == End::kFirst ? Direction::kForward : Direction::kBackward,
             [&](std::string_view element) { return elements.add(element); });
  if (elements.is_too_long()) return elements.error();
  note_taken(execution, key, end, elements.items());
  erase(execution.keyspace(), key, end, count);
  return elements.take(Reply::array);
}

// <LPOP | RPOP> key [count]
Reply pop(Execution& execution, Args args, End end) {
  if (args.size() > 3) return wrong_arity(end == End::kFirst ? "lpop" : "rpop");
  const bool has_count = args.size() == 3;
  const auto count = has_count ? parse_integer(args[2]) : std::nullopt;
  if (has_count && count.value_or(-1) < 0) return must_be_positive();
  const auto list = find_typed<List>(execution.keyspace(), args[1]);
  if (!list) return list.error();
  if (*list == nullptr) return has_count ? Reply::null_array() : Reply::null();
  if (!has_count) return pop_one(execution, args[1], **list, end);
  return pop_many(execution, args[1], **list, end, static_cast<std::uint64_t>(*count));
}

Reply do_lpop(Execution& execution, Args args) {
  return pop(execution, args, End::kFirst);
}
Reply do_rpop(Execution& execution, Args args) {
  return pop(execution, args, End::kLast);
}

// Redis reports the push first, so it is executed first. The result is the same, also within a
// single list.
Reply move(Execution& execution, Args keys, End from, End to) {
  Keyspace& keyspace = execution.keyspace();
  const auto source = find_typed<List>(keyspace, keys[0]);
  if (!source) return source.error();
  if (*source == nullptr) return Reply::null();
  if (const auto target = find_typed<List>(keyspace, keys[1]); !target) return target.error();
  Reply moved = peek(execution, **source, from);
  if (moved.is_error()) return moved;
  const std::string_view value = std::get<Reply::Bulk>(moved.value).bytes.view();
  push(keyspace, keys[1], {&value, 1}, to);
  // A change of a collection does not move its entry, so `source` is still valid.
  erase(keyspace, keys[0], from, 1, inverse_of_pop(keyspace, **source, from));
  return moved;
}

// LINSERT key <BEFORE | AFTER> pivot element
Reply do_linsert(Execution& execution, Args args) {
  const bool is_after = same_word(args[2], "after");
  if (!is_after && !same_word(args[2], "before")) return syntax_error();
  const auto list = find_typed<List>(execution.keyspace(), args[1]);
  if (!list) return list.error();
  if (*list == nullptr) return Reply::integer(0);
  const std::uint64_t count = (*list)->count();
  const auto pivot = (*list)->find(args[3], 0, count, Direction::kForward);
  if (!pivot) return Reply::integer(-1);
  edit_typed<List>(execution.keyspace(), args[1], [&](List& changed) {
    changed.insert(*pivot + (is_after ? 1 : 0), args[4]);
    return true;
  });
  report(execution.keyspace(), "linsert", args[1]);
  return size_reply(count + 1);
}

// LREM key count element. Erases the first elements that are equal, with a negative count the last
// ones, and with zero all.
Reply do_lrem(Execution& execution, Args args) {
  const auto number = parse_integer(args[2]);
  if (!number) return not_an_integer();
  if (*number == INT64_MIN) return cannot_be_negated();
  const auto list = find_typed<List>(execution.keyspace(), args[1]);
  if (!list) return list.error();
  const Direction direction = *number < 0 ? Direction::kBackward : Direction::kForward;
  std::uint64_t erased = 0;
  // With parts, an erasure leaves two stubs, or brings the elements around it into memory.
  const bool has_parts = *list != nullptr && execution.keyspace().tables().cold_rule().has_parts &&
                         (*list)->weight() > collection::kLongWeight;
  std::uint64_t cold_bytes = has_parts ? (*list)->weight() : 0;
  const auto count_memory = [&] {
    const std::uint64_t bytes = std::min<std::uint64_t>(cold_bytes, 2 * collection::Stub::kBytes);
    cold_bytes -= bytes;
    if (has_parts) ScratchLimit::count(sizeof(std::uint64_t) + bytes);
  };
  edit_typed<List>(execution.keyspace(), args[1], [&](List& changed) {
    erased = changed.erase_equal(args[3], all_if_zero(*number), direction, count_memory);
    if (erased > 0) report(execution.keyspace(), "lrem", args[1]);
    return erased > 0;
  });
  if (std::uint64_t left = all_if_zero(*number) - erased; left > 0) {
    execution.holds().drop_if(execution.database, args[1], Type::kList,
                              [&](const HeldElement& held) {
                                const bool is_meant = left > 0 && held.value == args[3];
                                left -= is_meant ? 1 : 0;
                                return is_meant;
                              });
  }
  return size_reply(erased);
}

Reply do_lset(Execution& execution, Args args) {
  const auto list = find_typed<List>(execution.keyspace(), args[1]);
  if (!list) return list.error();
  if (*list == nullptr) return no_such_key();
  const auto number = parse_integer(args[2]);
  if (!number) return not_an_integer();
  const auto index = resolve_index(*number, **list);
  if (!index) return Reply::error("ERR index out of range");
  edit_typed<List>(execution.keyspace(), args[1], [&](List& changed) {
    changed.set(*index, args[3]);
    return true;
  });
  report(execution.keyspace(), "lset", args[1]);
  return Reply::ok();
}

Reply do_ltrim(Execution& execution, Args args) {
  const auto first = parse_integer(args[2]);
  const auto last = parse_integer(args[3]);
  if (!first || !last) return not_an_integer();
  const auto list = find_typed<List>(execution.keyspace(), args[1]);
  if (!list) return list.error();
  const auto is_trimmed = [&](std::uint64_t position, std::uint64_t size) {
    const Range kept = resolve_indexes(*first, *last, size).value_or(Range());
    return position < kept.first || position >= kept.first + kept.count;
  };
  execution.holds().drop_by_position(execution.database, args[1], Type::kList,
                                     *list == nullptr ? 0 : (*list)->count(), is_trimmed);
  if (*list == nullptr) return Reply::ok();
  collection::Garbage& garbage = execution.keyspace().garbage();
  edit_typed<List>(execution.keyspace(), args[1], [&](List& changed) {
    const std::uint64_t count = changed.count();
    const Range kept = resolve_indexes(*first, *last, count).value_or(Range());
    changed.erase(kept.first + kept.count, count, garbage);
    changed.erase(0, kept.first, garbage);
    report(execution.keyspace(), "ltrim", args[1]);
    return kept.count < count;
  });
  return Reply::ok();
}

// LINSERT and LREM often find their element near the end at which they begin. So this looks
// at a part of a long list, which takes little time compared with a search of the whole.
std::uint64_t work_to_find(const EstimatedCall& call, std::uint64_t /*work*/) {
  const Args args = call.args;
  constexpr std::uint64_t kShortCount = 256, kPartDivisor = 8, kBytesOfElement = 256;
  const List* list = find_typed<List>(call.keyspace, args[1]).value_or(nullptr);
  if (list == nullptr) return 0;
  const std::uint64_t count = list->count();
  const std::uint64_t all = std::max(count, list->weight() / kBytesOfElement) * kListElementWork;
  const bool removes = same_word(args[0], "lrem");
  const bool is_backward = removes && args[2] == "-1";
  const bool wants_one = !removes || args[2] == "1" || is_backward;
  if (count <= kShortCount || !wants_one) return all;
  const std::uint64_t begin = is_backward ? count - 1 : 0;
  const auto found = list->find(args[3], begin, count / kPartDivisor,
                                is_backward ? Direction::kBackward : Direction::kForward);
  return found ? 2 * kListElementWork * (is_backward ? begin - *found : *found) : all;
}

std::uint64_t work_to_compare_all(const EstimatedCall& call) {
  return kCompareWork * elements_at(call.keyspace, call.args[1]);
}
constexpr Work kOnOneSearch{.on_data = work_to_compare_all, .as_part = work_to_find};

std::uint64_t count_in_range(const EstimatedCall& call, std::uint64_t size) {
  const auto range = resolve_indexes(parse_integer(call.args[2]).value_or(0),
                                     parse_integer(call.args[3]).value_or(0), size);
  return range ? range->count : 0;
}

}  // namespace

// LMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT>
Reply do_lmove(Execution& execution, Args args) {
  const auto from = parse_end(args[3], kListEnds);
  const auto to = parse_end(args[4], kListEnds);
  return from && to ? move(execution, args.subspan(1), *from, *to) : syntax_error();
}

// LMPOP numkeys key [key ...] <LEFT | RIGHT> [COUNT count]
Reply do_lmpop(Execution& execution, Args args) {
  const auto options = parse_pop_options(args.subspan(1), kListEnds);
  if (!options) return options.error();
  for (const std::string_view key : options->keys) {
    const auto list = find_typed<List>(execution.keyspace(), key);
    if (!list) return list.error();
    if (*list == nullptr) continue;
    Reply popped = pop_many(execution, key, **list, options->end, options->count);
    if (popped.is_error()) return popped;
    return Reply::array_of(Reply::bulk_of(key), std::move(popped));
  }
  return Reply::null_array();
}

Reply do_rpoplpush(Execution& execution, Args args) {
  return move(execution, args.subspan(1), End::kLast, End::kFirst);
}

// clang-format off
constexpr Command kListCommands[] = {
    {.name = "lindex", .arity = 3, .keys = one_key(Use::kRead), .run = do_lindex,
     .needs_cells = needs_indexed_element, .since = "1.0.0",
     .syntax = "key index", .summary = "Reads the element at a position."},
    {.name = "linsert", .arity = 5, .flags = kGrows, .keys = one_key(Use::kInsert),
     .run = do_linsert, .work = kOnOneSearch, .since = "2.2.0",
     .syntax = "key <BEFORE | AFTER> pivot element",
     .summary = "Puts an element next to the first one that equals the pivot."},
    {.name = "llen", .arity = 2, .flags = kFast | kOnlySize, .keys = one_key(Use::kLook),
     .run = do_llen,
     .since = "1.0.0", .syntax = "key", .summary = "Counts the elements of a list."},
    {.name = "lmove", .arity = 5, .flags = kGrows, .keys = two_keys(Use::kTake, Use::kInsert),
     .run = do_lmove, .needs_cells = needs_end_of_source, .since = "6.2.0",
     .syntax = "source destination <LEFT | RIGHT> <LEFT | RIGHT>",
     .summary = "Moves an element from an end of one list to an end of another."},
    {.name = "lmpop", .arity = -4, .flags = kFrees, .keys = counted_keys(Use::kTake, 1),
     .is_pop = true, .run = do_lmpop, .needs_cells = needs_popped_elements, .since = "7.0.0",
     .syntax = "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
     .summary = "Takes elements from the first of the lists that has any."},
    {.name = "lpop", .arity = -2, .flags = kFrees | kFast, .keys = one_key(Use::kTake),
     .is_pop = true, .run = do_lpop,
     .needs_cells = needs_first_elements, .since = "1.0.0", .syntax = "key [count]",
     .summary = "Takes elements from the head of a list."},
    {.name = "lpos", .arity = -3, .keys = one_key(Use::kRead), .run = do_lpos,
     .work = {work_to_compare_all}, .since = "6.0.6",
     .syntax = "key element [RANK rank] [COUNT count] [MAXLEN length]",
     .summary = "Tells where a value occurs in a list."},
    {.name = "lpush", .arity = -3, .flags = kGrows | kFast, .keys = one_key(Use::kInsert),
     .run = do_lpush,
     .needs_cells = needs_no_cells, .since = "1.0.0", .syntax = "key element [element ...]",
     .summary = "Puts elements at the head of a list, which may be new."},
    {.name = "lpushx", .arity = -3, .flags = kGrows | kFast, .keys = one_key(Use::kInsert),
     .run = do_lpushx,
     .needs_cells = needs_no_cells, .since = "2.2.0", .syntax = "key element [element ...]",
     .summary = "Like LPUSH, but never creates the list."},
    {.name = "lrange", .arity = 4, .keys = one_key(Use::kRead), .run = do_lrange,
     .work = {.replied = count_in_range},
     .needs_cells = needs_element_range, .since = "1.0.0", .syntax = "key start stop",
     .summary = "Reads the elements between two positions."},
    {.name = "lrem", .arity = 4, .flags = kFrees, .keys = one_key(Use::kRemove), .run = do_lrem,
     .work = kOnOneSearch, .since = "1.0.0", .syntax = "key count element",
     .summary = "Removes some or all occurrences of a value."},
    {.name = "lset", .arity = 4, .flags = kGrows, .keys = one_key(Use::kUpdate), .run = do_lset,
     .needs_cells = needs_indexed_element, .since = "1.0.0", .syntax = "key index element",
     .summary = "Replaces the element at a position."},
    {.name = "ltrim", .arity = 4, .flags = kFrees, .keys = one_key(Use::kRemove), .run = do_ltrim,
     .needs_cells = needs_trimmed_edges, .since = "1.0.0", .syntax = "key start stop",
     .summary = "Keeps only the elements between two positions."},
    {.name = "rpop", .arity = -2, .flags = kFrees | kFast, .keys = one_key(Use::kTake),
     .is_pop = true, .run = do_rpop,
     .needs_cells = needs_last_elements, .since = "1.0.0", .syntax = "key [count]",
     .summary = "Takes elements from the tail of a list."},
    {.name = "rpoplpush", .arity = 3, .flags = kGrows, .keys = two_keys(Use::kTake, Use::kInsert),
     .run = do_rpoplpush,
     .needs_cells = needs_tail_of_source, .since = "1.2.0", .syntax = "source destination",
     .summary = "Moves the tail of one list to the head of another."},
    {.name = "rpush", .arity = -3, .flags = kGrows | kFast, .keys = one_key(Use::kInsert),
     .run = do_rpush,
     .needs_cells = needs_no_cells, .since = "1.0.0", .syntax = "key element [element ...]",
     .summary = "Puts elements at the tail of a list, which may be new."},
    {.name = "rpushx", .arity = -3, .flags = kGrows | kFast, .keys = one_key(Use::kInsert),
     .run = do_rpushx,
     .needs_cells = needs_no_cells, .since = "2.2.0", .syntax = "key element [element ...]",
     .summary = "Like RPUSH, but never creates the list."},
};
// clang-format on
extern constexpr Rows kListRows{group::kList, feature::kCollections, kListCommands};

}  // namespace holdfast::kv
