#include <algorithm>
#include <optional>
#include <utility>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/stream/stream_arguments.hpp"
#include "kv/commands/stream/stream_handlers.hpp"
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
  while (!words.empty()) {
    if (same_word(words[0], "nomkstream")) {
      may_create = false;
      words = words.subspan(1);
      continue;
    }
    const auto is_option = trimming.parse_option(words);
    if (!is_option) return is_option;
    if (!*is_option) break;
  }
  return may_create;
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
  const auto id = new_id->after(last, keyspace.now_ms());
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
  const auto stream = find_typed<Stream>(keyspace, args[1]);
  if (!stream) return stream.error();
  return size_reply(*stream == nullptr ? 0 : (*stream)->count());
}

// XRANGE and XREVRANGE, which have the ends in a different order.
Reply range(const Keyspace& keyspace, Args args, Direction direction) {
  const bool is_forward = direction == Direction::kForward;
  const auto ids = parse_id_range(args[is_forward ? 2 : 3], args[is_forward ? 3 : 2]);
  if (!ids) return ids.error();
  std::int64_t count = INT64_MAX;
  for (std::size_t i = 4; i < args.size(); i += 2) {
    if (!same_word(args[i], "count") || i + 1 == args.size()) return syntax_error();
    const auto number = parse_integer(args[i + 1]);
    if (!number) return not_an_integer();
    count = *number;
  }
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
  Args words = args.subspan(2);
  Trimming trimming(execution.rules);
  while (!words.empty()) {
    const auto is_option = trimming.parse_option(words);
    if (!is_option) return is_option.error();
    if (!*is_option) return syntax_error();
  }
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
  for (std::size_t i = 3; i < args.size(); i += 2) {
    const bool has_argument = i + 1 < args.size();
    if (same_word(args[i], "entriesadded") && has_argument) {
      const auto number = parse_integer(args[i + 1]);
      if (!number) return not_an_integer();
      if (*number < 0) return Reply::error("ERR entries_added must be positive");
      entries_added = static_cast<std::uint64_t>(*number);
    } else if (same_word(args[i], "maxdeletedid") && has_argument) {
      const auto id = parse_stream_id(args[i + 1]);
      if (!id) return invalid_stream_id();
      if (*last_id < *id) {
        return Reply::error(
            "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      }
      max_deleted_id = *id;
    } else {
      return syntax_error();
    }
  }
  const auto found = find_typed<Stream>(execution.keyspace(), args[1]);
  if (!found) return found.error();
  if (*found == nullptr) return no_such_key();
  const Stream& stream = **found;
  if (*last_id < stream.max_deleted_id) {
    return Reply::error(
        "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  if (stream.count() > 0 && *last_id < stream.at(stream.count() - 1).id) {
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

// The keys after STREAMS. The word is not among the first arguments of XREADGROUP, which may have a
// group with this name.
constexpr Keys streams_from(int first) {
  return {.use = "RO access", .after = "streams", .after_from = first};
}

constexpr std::array kStreamRows = with_types(std::array{
    writes("xack", -4, kFast, one_key("RW delete"), do_xack, "stream", "5.0.0",
           "key group id [id ...]",
           "Returns the number of messages that were successfully acknowledged by the consumer "
           "group member of a stream."),
    writes("xackdel", -6, kFast, one_key("RW access delete"), do_xackdel, "stream", "8.2.0",
           "key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
           "Acknowledges and conditionally deletes one or multiple entries for a stream consumer "
           "group."),
    writes("xadd", -5, kGrows | kFast, one_key("RW update"), do_xadd, "stream", "5.0.0",
           "key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [<MAXLEN | MINID> [= | ~] threshold [LIMIT "
           "count]] <* | id> field value [field value ...]",
           "Appends a new message to a stream. Creates the key if it doesn't exist.",
           Work::kTrimming),
    writes("xautoclaim", -6, kFast, one_key("RW access delete"), do_xautoclaim, "stream", "6.2.0",
           "key group consumer min-idle-time start [COUNT count] [JUSTID]",
           "Changes, or acquires, ownership of messages in a consumer group, as if the messages "
           "were delivered to as consumer group member."),
    writes("xclaim", -6, kFast, one_key("RW update"), do_xclaim, "stream", "5.0.0",
           "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] "
           "[RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]",
           "Changes, or acquires, ownership of a message in a consumer group, as if the message "
           "was delivered a consumer group member."),
    writes("xdel", -3, kFrees | kFast, one_key("RW delete"), do_xdel, "stream", "5.0.0",
           "key id [id ...]", "Returns the number of messages after removing them from a stream."),
    writes("xdelex", -5, kFrees | kFast, one_key("RW delete"), do_xdelex, "stream", "8.2.0",
           "key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
           "Deletes one or multiple entries from the stream."),
    writes("xgroup|create", -5, kGrows, second_key("RW insert"), do_xgroup_create, "stream",
           "5.0.0", "key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]",
           "Creates a consumer group."),
    writes("xgroup|createconsumer", 5, kGrows, second_key("RW insert"), do_xgroup_createconsumer,
           "stream", "6.2.0", "key group consumer", "Creates a consumer in a consumer group."),
    writes("xgroup|delconsumer", 5, kNone, second_key("RW delete"), do_xgroup_delconsumer, "stream",
           "5.0.0", "key group consumer", "Deletes a consumer from a consumer group."),
    writes("xgroup|destroy", 4, kNone, second_key("RW delete"), do_xgroup_destroy, "stream",
           "5.0.0", "key group", "Destroys a consumer group."),
    writes("xgroup|setid", -5, kNone, second_key("RW update"), do_xgroup_setid, "stream", "5.0.0",
           "key group <id | $> [ENTRIESREAD entries-read]",
           "Sets the last-delivered ID of a consumer group."),
    reads("xinfo|consumers", 4, kNone, second_key("RO access"), do_xinfo_consumers, "stream",
          "5.0.0", "key group", "Returns a list of the consumers in a consumer group."),
    reads("xinfo|groups", 3, kNone, second_key("RO access"), do_xinfo_groups, "stream", "5.0.0",
          "key", "Returns a list of the consumer groups of a stream."),
    reads("xinfo|stream", -3, kNone, second_key("RO access"), do_xinfo_stream, "stream", "5.0.0",
          "key [FULL [COUNT count]]", "Returns information about a stream.", Work::kStreamInfo),
    reads("xlen", 2, kFast, one_key("RO"), do_xlen, "stream", "5.0.0", "key",
          "Return the number of messages in a stream."),
    reads("xpending", -3, kNone, one_key("RO access"), do_xpending, "stream", "5.0.0",
          "key group [[IDLE min-idle-time] start end count [consumer]]",
          "Returns the information and entries from a stream consumer group's pending entries "
          "list.",
          Work::kIdleEntries),
    reads("xrange", -4, kNone, one_key("RO access"), do_xrange, "stream", "5.0.0",
          "key start end [COUNT count]",
          "Returns the messages from a stream within a range of IDs.", Work::kStreamRange),
    reads("xread", -4, kBlocks | kMovable, streams_from(1), do_xread, "stream", "5.0.0",
          "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
          "Returns messages from multiple streams with IDs greater than the ones requested. Blocks "
          "until a message is available otherwise.",
          Work::kNewEntries),
    writes("xreadgroup", -7, kBlocks | kMovable, streams_from(4), do_xreadgroup, "stream", "5.0.0",
           "GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] "
           "id [id ...]",
           "Returns new or historical messages from a stream for a consumer in a group. Blocks "
           "until a message is available otherwise."),
    reads("xrevrange", -4, kNone, one_key("RO access"), do_xrevrange, "stream", "5.0.0",
          "key end start [COUNT count]",
          "Returns the messages from a stream within a range of IDs in reverse order.",
          Work::kStreamRange),
    writes("xsetid", -3, kGrows | kFast, one_key("RW update"), do_xsetid, "stream", "5.0.0",
           "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]",
           "An internal command for replicating stream values."),
    writes("xtrim", -4, kFrees, one_key("RW delete"), do_xtrim, "stream", "5.0.0",
           "key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]",
           "Deletes messages from the beginning of a stream.", Work::kTrimming),
});

}  // namespace

std::uint64_t count_for_xrange(const Keyspace& keyspace, Args args) {
  const bool is_forward = same_word(args[0], "xrange");
  const auto ids = parse_id_range(args[is_forward ? 2 : 3], args[is_forward ? 3 : 2]);
  const Stream* stream = find_typed<Stream>(keyspace, args[1]).value_or(nullptr);
  if (!ids || stream == nullptr) return 0;
  const auto count = args.size() > 4 ? parse_unsigned<std::uint64_t>(args.back()) : UINT64_MAX;
  return std::min(find_entries(*stream, *ids).count, count.value_or(0));
}

std::uint64_t count_for_trimming(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  if (std::ranges::none_of(args, [](auto word) { return parse_pending(word).has_value(); }))
    return 0;
  Args words = args.subspan(2);
  Trimming trimming(rules);
  const Stream* stream = find_typed<Stream>(keyspace, args[1]).value_or(nullptr);
  if (stream == nullptr || !parse_xadd_options(words, trimming)) return 0;
  return trimming.count_lookups(*stream);
}

constinit const std::span<const Command> kStreamCommands = kStreamRows;

}  // namespace holdfast::kv
