#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/integer.hpp"
#include "kv/commands/estimates.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/stream/stream_arguments.hpp"
#include "kv/commands/stream/stream_groups.hpp"
#include "kv/commands/stream/stream_replies.hpp"
#include "kv/commands/stream/stream_trimming.hpp"
#include "kv/store/typed.hpp"

// XDEL, and the commands that also look at the consumer groups.

namespace holdfast::kv {
namespace {

using collection::ConsumerGroup;
using collection::Stream;
using collection::StreamId;

// The replies of XDELEX and XACKDEL for each id.
enum class Outcome : std::int8_t { kNotFound = -1, kDeleted = 1, kStillNeeded = 2 };

// [KEEPREF | DELREF | ACKED] IDS numids id [id …]
struct Deletion {
  Pending pending = Pending::kKeep;
  std::vector<StreamId> ids = {};
};

Reply wrong_number_of_ids() {
  return Reply::error("ERR The `numids` parameter must match the number of arguments");
}

// The options may have any order. If IDS is repeated, the last one counts.
std::expected<Deletion, Reply> parse_in_any_order(Args words) {
  std::optional<Pending> pending;
  Args id_words;
  OptionReader in(words);
  while (in.has_more()) {
    if (!pending && (pending = parse_pending(in.rest()[0]))) {
      in.word();
    } else if (in.take("ids", 1)) {
      const std::uint64_t count = in.count("ERR Number of IDs must be a positive integer", 1);
      if (count > in.rest().size()) in.fail(wrong_number_of_ids());
      if (!in.error) id_words = in.words(count);
    } else {
      in.fail();
    }
  }
  if (id_words.empty()) in.fail("ERR IDS option is required");
  if (in.error) return std::unexpected(std::move(*in.error));
  auto ids = parse_stream_ids(id_words);
  if (!ids) return std::unexpected(invalid_stream_id());
  return Deletion{pending.value_or(Pending::kKeep), std::move(*ids)};
}

std::expected<Deletion, Reply> parse_deletion(Args words, std::uint32_t rules) {
  if (has(rules, feature::kRedis8Replies)) return parse_in_any_order(words);
  Deletion deletion;
  while (!words.empty() && !same_word(words[0], "ids")) {
    const auto pending = parse_pending(words[0]);
    if (!pending) return std::unexpected(syntax_error());
    deletion.pending = *pending;
    words = words.subspan(1);
  }
  if (words.size() < 3) return std::unexpected(syntax_error());
  const auto count = parse_unsigned<std::size_t>(words[1]);
  if (count != words.size() - 2) return std::unexpected(wrong_number_of_ids());
  auto ids = parse_stream_ids(words.subspan(2));
  if (!ids) return std::unexpected(invalid_stream_id());
  deletion.ids = std::move(*ids);
  return deletion;
}

// Whether a group has the entry pending, or has not got it yet.
bool is_needed(const Stream& stream, StreamId id) {
  return std::ranges::any_of(stream.groups, [&](const auto& named) {
    const ConsumerGroup& group = named.second;
    return id > group.last_delivered || group.find_pending(id);
  });
}

Outcome erase(Stream& stream, StreamId id, Pending pending, std::uint32_t rules) {
  if (pending == Pending::kDelete) {
    stream.groups.change_all([&](ConsumerGroup& group) { group.erase_pending(id); });
  }
  if (pending == Pending::kPrevent &&
      (has(rules, feature::kRedis8Replies) || stream.find_entry(id)) && is_needed(stream, id)) {
    return Outcome::kStillNeeded;
  }
  return stream.erase(id) ? Outcome::kDeleted : Outcome::kNotFound;
}

// Calls erase(stream, id) for each id, and replies with the outcomes.
template <class Erase>
Reply erase_all(Keyspace& keyspace, std::string_view key, const std::vector<StreamId>& ids,
                const Erase& erase) {
  std::vector<Outcome> outcomes;
  edit_typed<Stream>(keyspace, key, [&](Stream& stream) {
    for (const StreamId id : ids) outcomes.push_back(erase(stream, id));
    return true;
  });
  if (std::ranges::find(outcomes, Outcome::kDeleted) != outcomes.end()) {
    keyspace.report(EventClass::kStream, "xdel", key);
  }
  Reply::Array replies;
  for (const Outcome outcome : outcomes) {
    replies.push_back(Reply::integer(static_cast<std::int64_t>(outcome)));
  }
  return Reply::array(std::move(replies));
}

Reply none_found(const Deletion& deletion) {
  return Reply::array(Reply::Array(deletion.ids.size(), Reply::integer(-1)));
}

// XDEL key id [id …]
Reply do_xdel(Execution& execution, Args args) {
  const auto stream = find_typed<Stream>(execution.keyspace(), args[1]);
  if (!stream) return stream.error();
  if (*stream == nullptr) return Reply::integer(0);
  const auto ids = parse_stream_ids(args.subspan(2));
  if (!ids) return invalid_stream_id();
  std::int64_t deleted = 0;
  edit_typed<Stream>(execution.keyspace(), args[1], [&](Stream& changed) {
    for (const StreamId id : *ids) deleted += changed.erase(id) ? 1 : 0;
    return deleted > 0;
  });
  if (deleted > 0) execution.keyspace().report(EventClass::kStream, "xdel", args[1]);
  return Reply::integer(deleted);
}

// XDELEX key [KEEPREF | DELREF | ACKED] IDS numids id [id …]
Reply do_xdelex(Execution& execution, Args args) {
  const auto deletion = parse_deletion(args.subspan(2), execution.rules);
  if (!deletion) return deletion.error();
  const auto stream = find_typed<Stream>(execution.keyspace(), args[1]);
  if (!stream) return stream.error();
  if (*stream == nullptr) return none_found(*deletion);
  return erase_all(execution.keyspace(), args[1], deletion->ids, [&](Stream& changed, StreamId id) {
    return erase(changed, id, deletion->pending, execution.rules);
  });
}

// XACKDEL key group [KEEPREF | DELREF | ACKED] IDS numids id [id …]
Reply do_xackdel(Execution& execution, Args args) {
  const auto deletion = parse_deletion(args.subspan(3), execution.rules);
  if (!deletion) return deletion.error();
  const auto stream = find_typed<Stream>(execution.keyspace(), args[1]);
  if (!stream) return stream.error();
  if (find_group(*stream, args[2]) == nullptr) return none_found(*deletion);
  return erase_all(execution.keyspace(), args[1], deletion->ids, [&](Stream& changed, StreamId id) {
    ConsumerGroup& group = changed.groups[args[2]];
    if (!group.erase_pending(id)) return Outcome::kNotFound;
    const Outcome outcome = erase(changed, id, deletion->pending, execution.rules);
    return outcome == Outcome::kNotFound ? Outcome::kDeleted : outcome;
  });
}

// DELREF changes each group for each id, so a single command can take minutes.
template <std::size_t kOptionsAt>
std::uint64_t work_in_groups(const EstimatedCall& call) {
  if (!has(call.rules, feature::kVisitedWork)) return 0;
  const Stream* stream = find_typed<Stream>(call.keyspace, call.args[1]).value_or(nullptr);
  if (stream == nullptr || stream->groups.size() <= 1) return 0;
  const auto deletion = parse_deletion(call.args.subspan(kOptionsAt), call.rules);
  if (!deletion || deletion->pending != Pending::kDelete) return 0;
  std::uint64_t ids = deletion->ids.size();
  if (kOptionsAt == 3) {  // XACKDEL skips the ids that are not pending in its group
    const ConsumerGroup* group = find_group(stream, call.args[2]);
    ids = group == nullptr ? 0 : std::min(ids, group->pending());
  }
  return kVisitWork * ids * stream->groups.size();
}

}  // namespace

// clang-format off
constexpr Command kStreamDeletionCommands[] = {
    {.name = "xackdel", .arity = -6, .flags = kFast, .keys = one_key(Use::kTake), .run = do_xackdel,
     .work = {work_in_groups<3>},
     .needs_cells = needs_named_entries,
     .since = "8.2.0", .syntax = "key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
     .summary = "Like XACK and XDELEX in one step."},
    {.name = "xdel", .arity = -3, .flags = kFrees | kFast, .keys = one_key(Use::kRemove),
     .run = do_xdel,
     .needs_cells = needs_named_entries, .since = "5.0.0", .syntax = "key id [id ...]",
     .summary = "Removes entries by their ids."},
    {.name = "xdelex", .arity = -5, .flags = kFrees | kFast, .keys = one_key(Use::kRemove),
     .run = do_xdelex, .work = {work_in_groups<2>},
     .needs_cells = needs_named_entries, .since = "8.2.0",
     .syntax = "key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
     .summary = "Like XDEL, with a choice for entries that are pending."},
};
// clang-format on
extern constexpr Rows kStreamDeletionRows{group::kStream, feature::kCollections,
                                          kStreamDeletionCommands};

}  // namespace holdfast::kv
