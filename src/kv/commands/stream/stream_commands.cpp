#include <algorithm>
#include <optional>
#include <utility>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/stream/stream_arguments.hpp"
#include "kv/commands/stream/stream_replies.hpp"
#include "kv/commands/stream/stream_trimming.hpp"
#include "kv/store/typed.hpp"

// The commands that use a stream without its consumer groups, and the rows of all stream commands.

namespace holdfast::kv {
namespace {

using collection::Direction;
using collection::Stream;
using collection::StreamId;

// The id that XADD has for a new entry: "ms-seq", "ms-*" or "*".
struct NewId {
  std::optional<std::uint64_t> ms = {};   // nullopt: the present, in cluster time
  std::optional<std::uint64_t> seq = {};  // nullopt: the lowest that is free

  static std::optional<NewId> parse(std::string_view text) {
    if (text == "*") return NewId();
    const bool is_open = text.ends_with("-*") && text.find('-') == text.size() - 2;
    const auto id = parse_stream_id(is_open ? text.substr(0, text.size() - 2) : text);
    if (!id) return std::nullopt;
    return NewId{id->ms, is_open ? std::nullopt : std::optional(id->seq)};
  }

  // Returns nullopt if the id would not be above the last one of the stream.
  std::optional<StreamId> after(StreamId last, std::uint64_t now_ms) const {
    if (!ms && now_ms <= last.ms) return id_after(last);
    StreamId id{ms.value_or(now_ms), seq.value_or(0)};
    if (!seq && id.ms == last.ms) id.seq = last.seq + 1;  // zero if there is no higher one
    return id > last ? std::optional(id) : std::nullopt;
  }
};

// Reads the options of XADD, and removes them from `words`. Returns false after NOMKSTREAM.
std::expected<bool, Reply> parse_xadd_options(Args& words, Trimming& trimming) {
  bool may_create = true;
  OptionReader in(words);
  while (in.has_more() && (in.set("nomkstream", may_create, false) || trimming.read_option(in))) {
  }
  words = in.rest();
  return in.result(may_create);
}

// XADD key [NOMKSTREAM] [options of Trimming] <* | id> field value [field value …]
Reply do_xadd(Execution& execution, Args args) {
  constexpr std::size_t kEntryBytesMax = 1 << 30;
  Args words = args.subspan(2);
  Trimming trimming(execution.rules);
  const auto may_create = parse_xadd_options(words, trimming);
  if (!may_create) return may_create.error();
  const auto new_id = words.empty() ? NewId() : NewId::parse(words[0]);
  if (!new_id) return invalid_stream_id();
  if (auto error = trimming.refuse(false)) return std::move(*error);
  if (words.size() < 3 || words.size() % 2 == 0) return wrong_arity("xadd");
  const Args fields = words.subspan(1);
  if (new_id->ms == 0 && new_id->seq == 0) {
    return Reply::error("ERR The ID specified in XADD must be greater than 0-0");
  }

  Keyspace& keyspace = execution.keyspace();
  const auto stream = find_typed<Stream>(keyspace, args[1]);
  if (!stream) return stream.error();
  if (*stream == nullptr && !*may_create) return Reply::null();
  const StreamId last = *stream == nullptr ? StreamId() : (*stream)->last_id;
  if (last == collection::kHighestId) {
    return Reply::error(
        "ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  const auto id = new_id->after(last, keyspace.unix_ms());
  if (!id) {
    return Reply::error(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  }
  std::size_t bytes = 0;
  for (const std::string_view field : fields) bytes += field.size();
  if (bytes > kEntryBytesMax) return Reply::error("ERR Elements are too large to be stored");

  bool is_trimmed = false;
  edit_typed<Stream>(keyspace, args[1], [&, &garbage = keyspace.garbage()](Stream& changed) {
    changed.append(*id, fields);
    is_trimmed = trimming.trim(changed, garbage) > 0;
    return true;
  });
  keyspace.report(EventClass::kStream, "xadd", args[1]);
  if (is_trimmed) keyspace.report(EventClass::kStream, "xtrim", args[1]);
  return stream_id_reply(*id);
}

Reply do_xlen(const Keyspace& keyspace, Args args) {
  return count_reply(keyspace, args[1], Type::kStream);
}

// XRANGE and XREVRANGE, which have the ends in a different order.
Reply range(const Keyspace& keyspace, Args args, Direction direction) {
  const bool is_forward = direction == Direction::kForward;
  const auto ids = parse_id_range(args[is_forward ? 2 : 3], args[is_forward ? 3 : 2]);
  if (!ids) return ids.error();
  std::int64_t count = INT64_MAX;
  OptionReader in(args.subspan(4));
  while (in.take("count", 1)) count = in.integer();
  if (auto error = in.finish()) return std::move(*error);
  const auto stream = find_typed<Stream>(keyspace, args[1]);
  if (!stream) return stream.error();
  if (*stream == nullptr) return Reply::array({});
  if (count <= 0) return Reply::null_array();
  Range range = find_entries(**stream, *ids);
  const std::size_t left_out = range.count - std::min(range.count, static_cast<std::size_t>(count));
  if (!is_forward) range.first += left_out;
  range.count -= left_out;
  return entries_reply(**stream, range, direction);
}

Reply do_xrange(const Keyspace& keyspace, Args args) {
  return range(keyspace, args, Direction::kForward);
}
Reply do_xrevrange(const Keyspace& keyspace, Args args) {
  return range(keyspace, args, Direction::kBackward);
}

// XTRIM key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]
Reply do_xtrim(Execution& execution, Args args) {
  Trimming trimming(execution.rules);
  OptionReader in(args.subspan(2));
  while (in.has_more() && trimming.read_option(in)) {
  }
  if (auto error = in.finish()) return std::move(*error);
  if (auto error = trimming.refuse(true)) return std::move(*error);
  Keyspace& keyspace = execution.keyspace();
  const auto stream = find_typed<Stream>(keyspace, args[1]);
  if (!stream) return stream.error();
  if (*stream == nullptr) return Reply::integer(0);
  std::uint64_t removed = 0;
  edit_typed<Stream>(keyspace, args[1], [&, &garbage = keyspace.garbage()](Stream& changed) {
    removed = trimming.trim(changed, garbage);
    return removed > 0;
  });
  if (removed > 0) keyspace.report(EventClass::kStream, "xtrim", args[1]);
  return size_reply(removed);
}

// XSETID key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]
Reply do_xsetid(Execution& execution, Args args) {
  const auto last_id = parse_stream_id(args[2]);
  if (!last_id) return invalid_stream_id();
  std::optional<std::uint64_t> entries_added;
  StreamId max_deleted_id;
  OptionReader in(args.subspan(3));
  while (in.has_more()) {
    if (in.take("entriesadded", 1)) {
      entries_added = in.integer("ERR entries_added must be positive", 0);
    } else if (in.take("maxdeletedid", 1)) {
      max_deleted_id = in.checked(parse_stream_id(in.word()), invalid_stream_id);
      if (max_deleted_id <= *last_id) continue;
      in.fail("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
    } else {
      in.fail();
    }
  }
  if (in.error) return std::move(*in.error);
  const auto found = find_typed<Stream>(execution.keyspace(), args[1]);
  if (!found) return found.error();
  if (*found == nullptr) return no_such_key();
  const Stream& stream = **found;
  if (*last_id < stream.max_deleted_id) {
    return Reply::error(
        "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  if (stream.count() > 0 && *last_id < stream.id_at(stream.count() - 1)) {
    return Reply::error(
        "ERR The ID specified in XSETID is smaller than the target stream top item");
  }
  if (entries_added && *entries_added < stream.count()) {
    return Reply::error(
        "ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  edit_typed<Stream>(execution.keyspace(), args[1], [&](Stream& changed) {
    changed.last_id = *last_id;
    if (entries_added) changed.entries_added = *entries_added;
    if (max_deleted_id != StreamId()) changed.max_deleted_id = max_deleted_id;
    return true;
  });
  execution.keyspace().report(EventClass::kStream, "xsetid", args[1]);
  return Reply::ok();
}

std::uint64_t count_in_ids(const EstimatedCall& call, std::uint64_t /*size*/) {
  const Args args = call.args;
  const bool is_forward = same_word(args[0], "xrange");
  const auto ids = parse_id_range(args[is_forward ? 2 : 3], args[is_forward ? 3 : 2]);
  const Stream* stream = find_typed<Stream>(call.keyspace, args[1]).value_or(nullptr);
  if (!ids || stream == nullptr) return 0;
  const auto count = args.size() > 4 ? parse_unsigned<std::uint64_t>(args.back()) : UINT64_MAX;
  return std::min(entries_near(*stream, *ids).count, count.value_or(0));
}

// The entries at both ends of the range are looked up, even if COUNT leaves one of them out.
void needs_entry_range(CellNeeds& needs) {
  const Args args = needs.args;
  const bool is_forward = same_word(args[0], "xrange");
  const auto ids = parse_id_range(args[is_forward ? 2 : 3], args[is_forward ? 3 : 2]);
  const auto count = args.size() > 4 ? parse_unsigned<std::uint64_t>(args.back()) : UINT64_MAX;
  if (!ids || !count) return;
  const collection::CellRange first = needs.stream->cells().bounds_of(ids->first);
  const collection::CellRange end = needs.stream->bounds_after(ids->last);
  const std::uint64_t most = minus_or_zero(end.end, first.begin);
  if (const collection::CellRange far = is_forward ? end : first; !far.empty())
    needs.add_forward(far.begin, 1);
  const std::uint64_t cells =
      std::min(most, std::min(most, *count) + (is_forward ? first : end).size());
  if (is_forward) {
    needs.add_forward(first.begin, cells);
  } else {
    needs.add_backward(end.end, cells);
  }
}

void needs_trimmed_entries(CellNeeds& needs) {
  Args words = needs.args.subspan(2);
  Trimming trimming(needs.rules);
  if (words[0] != "*" && parse_xadd_options(words, trimming)) trimming.add_needs(needs);
}

// With DELREF or ACKED, trimming looks for each entry among the pending ones.
std::uint64_t work_of_trimming(const EstimatedCall& call) {
  const Args args = call.args;
  if (std::ranges::none_of(args, [](auto word) { return parse_pending(word).has_value(); }))
    return 0;
  Args words = args.subspan(2);
  Trimming trimming(call.rules);
  const Stream* stream = find_typed<Stream>(call.keyspace, args[1]).value_or(nullptr);
  if (stream == nullptr || !parse_xadd_options(words, trimming)) return 0;
  return kInsertWork * trimming.count_lookups(*stream);
}

}  // namespace

// clang-format off
constexpr Command kStreamCommands[] = {
    {.name = "xadd", .arity = -5, .flags = kGrows | kFast, .keys = one_key(Use::kUpdate),
     .run = do_xadd, .work = {work_of_trimming},
     .needs_cells = needs_trimmed_entries, .since = "5.0.0",
     .syntax = "key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [<MAXLEN | MINID> [= | ~] threshold "
         "[LIMIT count]] <* | id> field value [field value ...]",
     .summary = "Puts an entry at the end of a stream, and replies with its id."},
    {.name = "xlen", .arity = 2, .flags = kFast | kOnlySize, .keys = one_key(Use::kLook),
     .run = do_xlen,
     .since = "5.0.0", .syntax = "key", .summary = "Counts the entries of a stream."},
    {.name = "xrange", .arity = -4, .keys = one_key(Use::kRead), .run = do_xrange,
     .work = {.replied = count_in_ids},
     .needs_cells = needs_entry_range, .since = "5.0.0", .syntax = "key start end [COUNT count]",
     .summary = "Reads the entries between two ids."},
    {.name = "xrevrange", .arity = -4, .keys = one_key(Use::kRead), .run = do_xrevrange,
     .work = {.replied = count_in_ids},
     .needs_cells = needs_entry_range, .since = "5.0.0", .syntax = "key end start [COUNT count]",
     .summary = "Like XRANGE, newest first."},
    {.name = "xsetid", .arity = -3, .flags = kGrows | kFast, .keys = one_key(Use::kUpdate),
     .run = do_xsetid, .needs_cells = needs_no_cells, .since = "5.0.0",
     .syntax = "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]",
     .summary = "Overwrites the last id and the counters of a stream."},
    {.name = "xtrim", .arity = -4, .flags = kFrees, .keys = one_key(Use::kRemove), .run = do_xtrim,
     .work = {work_of_trimming}, .needs_cells = needs_trimmed_entries, .since = "5.0.0",
     .syntax = "key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]",
     .summary = "Drops the oldest entries, down to a length or an id."},
};
// clang-format on
extern constexpr Rows kStreamRows{group::kStream, feature::kCollections, kStreamCommands};

}  // namespace holdfast::kv
