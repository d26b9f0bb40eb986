#include <optional>
#include <utility>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/stream/stream_arguments.hpp"
#include "kv/commands/stream/stream_groups.hpp"
#include "kv/commands/stream/stream_replies.hpp"
#include "kv/store/typed.hpp"

// XGROUP and XACK. The commands of XGROUP have the key at position 2 and the group at position 3.

namespace holdfast::kv {
namespace {

using collection::ConsumerGroup;
using collection::Stream;
using collection::StreamId;

Reply key_must_exist() {
  return Reply::error(
      "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
      "use the MKSTREAM option to create an empty stream automatically.");
}

// The options [MKSTREAM] [ENTRIESREAD entries-read] of XGROUP CREATE and SETID.
struct GroupOptions {
  bool may_create = false;
  std::optional<std::uint64_t> entries_read;  // nullopt: unknown
};

std::expected<GroupOptions, Reply> parse_group_options(Args args) {
  const bool is_create = same_word(args[1], "create");
  GroupOptions options;
  OptionReader in(args.subspan(5));
  while (in.has_more()) {
    if (in.take("entriesread", 1)) {
      const auto entries = in.integer("ERR value for ENTRIESREAD must be positive or -1", -1);
      options.entries_read =
          entries < 0 ? std::nullopt : std::optional(static_cast<std::uint64_t>(entries));
    } else if (!is_create || !in.set("mkstream", options.may_create)) {
      in.fail(wrong_subcommand("XGROUP", args[1]));
    }
  }
  return in.result(options);
}

// Returns the id that a group has as its last delivered one.
std::optional<StreamId> parse_group_id(std::string_view text, const Stream* stream) {
  if (text == "$") return stream == nullptr ? StreamId() : stream->last_id;
  return parse_stream_id(text);
}

// Finds the stream and checks that it has the group.
std::expected<const Stream*, Reply> find_stream_of_group(const Keyspace& keyspace, Args args) {
  const auto stream = find_typed<Stream>(keyspace, args[2]);
  if (!stream) return stream;
  if (*stream == nullptr) return std::unexpected(key_must_exist());
  if (find_group(*stream, args[3]) == nullptr) {
    return std::unexpected(no_such_group_of_key(args[2], args[3]));
  }
  return stream;
}

// `change` gets the group, which must exist.
template <class Change>
void edit_group(Keyspace& keyspace, std::string_view key, std::string_view group,
                const Change& change) {
  edit_typed<Stream>(keyspace, key, [&](Stream& stream) { return change(stream.groups[group]); });
}

void report(Keyspace& keyspace, std::string_view event, Args args) {
  keyspace.report(EventClass::kStream, event, args[2]);
}

// XGROUP CREATE key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]
Reply do_xgroup_create(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  const auto options = parse_group_options(args);
  if (!options) return options.error();
  const auto stream = find_typed<Stream>(keyspace, args[2]);
  if (!stream) return stream.error();
  if (*stream == nullptr && !options->may_create) return key_must_exist();
  const auto id = parse_group_id(args[4], *stream);
  if (!id) return invalid_stream_id();
  if (find_group(*stream, args[3]) != nullptr) {
    return Reply::error("BUSYGROUP Consumer Group name already exists");
  }
  edit_typed<Stream>(keyspace, args[2], [&](Stream& changed) {
    ConsumerGroup& group = changed.groups[args[3]];
    group.last_delivered = *id;
    group.entries_read = options->entries_read;
    return true;
  });
  report(keyspace, "xgroup-create", args);
  return Reply::ok();
}

// XGROUP SETID key group <id | $> [ENTRIESREAD entries-read]
Reply do_xgroup_setid(Execution& execution, Args args) {
  const auto options = parse_group_options(args);
  if (!options) return options.error();
  const auto stream = find_stream_of_group(execution.keyspace(), args);
  if (!stream) return stream.error();
  const auto id = args[4] == "-"   ? std::optional(StreamId())
                  : args[4] == "+" ? std::optional(collection::kHighestId)
                                   : parse_group_id(args[4], *stream);
  if (!id) return invalid_stream_id();
  edit_group(execution.keyspace(), args[2], args[3], [&](ConsumerGroup& group) {
    group.last_delivered = *id;
    group.entries_read = options->entries_read;
    return true;
  });
  report(execution.keyspace(), "xgroup-setid", args);
  return Reply::ok();
}

// XGROUP DESTROY key group
Reply do_xgroup_destroy(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  const auto stream = find_typed<Stream>(keyspace, args[2]);
  if (!stream) return stream.error();
  if (*stream == nullptr) return key_must_exist();
  if (find_group(*stream, args[3]) == nullptr) return Reply::integer(0);
  edit_typed<Stream>(keyspace, args[2], [&, &garbage = keyspace.garbage()](Stream& changed) {
    changed.groups[args[3]].discard(garbage);
    changed.groups.erase(args[3]);
    return true;
  });
  report(keyspace, "xgroup-destroy", args);
  return Reply::integer(1);
}

// XGROUP CREATECONSUMER key group consumer
Reply do_xgroup_createconsumer(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  const auto stream = find_stream_of_group(keyspace, args);
  if (!stream) return stream.error();
  if (find_group(*stream, args[3])->find_consumer(args[4])) return Reply::integer(0);
  edit_group(keyspace, args[2], args[3], [&](ConsumerGroup& group) {
    return note_consumer(group, args[4], keyspace.now_ms(), false);
  });
  report(keyspace, "xgroup-createconsumer", args);
  return Reply::integer(1);
}

// XGROUP DELCONSUMER key group consumer. Replies with the number of entries that were pending.
Reply do_xgroup_delconsumer(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  const auto stream = find_stream_of_group(keyspace, args);
  if (!stream) return stream.error();
  std::optional<std::uint64_t> pending;
  edit_group(keyspace, args[2], args[3], [&](ConsumerGroup& group) {
    pending = group.erase_consumer(args[4], keyspace.garbage());
    return pending.has_value();
  });
  if (pending) report(keyspace, "xgroup-delconsumer", args);
  return size_reply(pending.value_or(0));
}

// XACK key group id [id …]
Reply do_xack(Execution& execution, Args args) {
  const auto stream = find_typed<Stream>(execution.keyspace(), args[1]);
  if (!stream) return stream.error();
  if (find_group(*stream, args[2]) == nullptr) return Reply::integer(0);
  const auto ids = parse_stream_ids(args.subspan(3));
  if (!ids) return invalid_stream_id();
  std::int64_t acknowledged = 0;
  edit_group(execution.keyspace(), args[1], args[2], [&](ConsumerGroup& group) {
    for (const StreamId id : *ids) acknowledged += group.erase_pending(id) ? 1 : 0;
    return acknowledged > 0;
  });
  return Reply::integer(acknowledged);
}

}  // namespace

// clang-format off
constexpr Command kStreamGroupCommands[] = {
    {.name = "xack", .arity = -4, .flags = kFast, .keys = one_key(Use::kRemove), .run = do_xack,
     .needs_cells = needs_no_cells, .since = "5.0.0", .syntax = "key group id [id ...]",
     .summary = "Marks entries as done, so that they are no longer pending in a group."},
    {.name = "xgroup|create", .arity = -5, .flags = kGrows, .keys = second_key(Use::kInsert),
     .run = do_xgroup_create, .needs_cells = needs_no_cells, .since = "5.0.0",
     .syntax = "key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]",
     .summary = "Starts a group that shares the entries after an id."},
    {.name = "xgroup|createconsumer", .arity = 5, .flags = kGrows, .keys = second_key(Use::kInsert),
     .run = do_xgroup_createconsumer,
     .needs_cells = needs_no_cells, .since = "6.2.0", .syntax = "key group consumer",
     .summary = "Adds a consumer before its first read."},
    {.name = "xgroup|delconsumer", .arity = 5, .keys = second_key(Use::kRemove),
     .run = do_xgroup_delconsumer,
     .needs_cells = needs_no_cells, .since = "5.0.0", .syntax = "key group consumer",
     .summary = "Removes a consumer, and forgets what is pending for it."},
    {.name = "xgroup|destroy", .arity = 4, .keys = second_key(Use::kRemove),
     .run = do_xgroup_destroy,
     .needs_cells = needs_no_cells, .since = "5.0.0", .syntax = "key group",
     .summary = "Removes a group with its consumers."},
    {.name = "xgroup|setid", .arity = -5, .keys = second_key(Use::kUpdate), .run = do_xgroup_setid,
     .needs_cells = needs_no_cells,
     .since = "5.0.0", .syntax = "key group <id | $> [ENTRIESREAD entries-read]",
     .summary = "Chooses the entry after which a group goes on."},
};
// clang-format on
extern constexpr Rows kStreamGroupRows{group::kStream, feature::kCollections, kStreamGroupCommands};

}  // namespace holdfast::kv
