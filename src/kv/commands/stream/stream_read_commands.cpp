#include <algorithm>
#include <boost/unordered/unordered_flat_set.hpp>
#include <utility>
#include <vector>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/stream/stream_arguments.hpp"
#include "kv/commands/stream/stream_groups.hpp"
#include "kv/commands/stream/stream_reading.hpp"
#include "kv/commands/stream/stream_replies.hpp"
#include "kv/commands/waiting.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

using collection::ConsumerGroup;
using collection::Direction;
using collection::Stream;
using collection::StreamId;

std::expected<std::uint64_t, Reply> parse_block(std::string_view text) {
  const auto ms = parse_integer(text);
  if (!ms) {
    return std::unexpected(Reply::error("ERR timeout is not an integer or out of range"));
  }
  if (*ms < 0) return std::unexpected(Reply::error("ERR timeout is negative"));
  return static_cast<std::uint64_t>(*ms);
}

Reply only_for_groups(std::string_view option) {
  return Reply::error("ERR The " + std::string(option) +
                      " option is only supported by XREADGROUP. You called XREAD instead.");
}

Reply meaningless_id() {
  return Reply::error(
      "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of "
      "this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID "
      "would just return an empty result set.");
}

// At most `count` entries with higher ids than this one, by their indexes.
Range entries_after(const Stream& stream, StreamId id, std::uint64_t count) {
  if (id >= stream.last_id) return {};
  const Range range = find_entries(stream, {id_after(id)});
  return {range.first, std::min(range.count, count)};
}

// The entries that XREADGROUP delivers from one stream.
struct Delivery {
  std::string_view key;
  Range new_entries = {};
  std::vector<StreamId> repeated = {};  // those that the consumer has got before
};

// Replies with entries that are pending for the consumer, and adds them to `repeated`. If an entry
// was deleted from the stream, the consumer only gets its id.
Reply pending_entries(const Stream& stream, const ConsumerGroup& group,
                      const StreamReading& reading, StreamId after, ReplyItems items,
                      std::vector<StreamId>& repeated) {
  if (after == collection::kHighestId) return Reply::array({});
  const std::uint64_t first = group.pending_below(reading.consumer, id_after(after));
  const std::uint64_t count = group.pending_of(reading.consumer) - first;
  group.visit_pending_of(reading.consumer, first, std::min(count, reading.count), [&](StreamId id) {
    const auto entry = stream.find_entry(id);
    if (!entry) return items.add(Reply::array({stream_id_reply(id), Reply::null_array()}));
    repeated.push_back(id);
    return items.add(entry_reply(*entry));
  });
  return items.take(Reply::array);
}

// Updates the group and its pending entries.
void deliver(const Delivery& delivery, const StreamReading& reading, const Keyspace& keyspace,
             std::uint32_t rules, Stream& stream) {
  const std::string_view consumer = reading.consumer;
  const std::uint64_t now_ms = keyspace.now_ms();
  ConsumerGroup& group = stream.groups[*reading.group];
  const bool gets_pending = !reading.no_ack && delivery.new_entries.count > 0;
  if (note_consumer(group, consumer, now_ms, gets_pending)) {
    keyspace.report(EventClass::kStream, "xgroup-createconsumer", delivery.key);
  }
  stream.visit(delivery.new_entries.first, delivery.new_entries.count, Direction::kForward,
               [&](const Stream::Entry& entry) {
                 advance_group(stream, group, entry.id, rules);
                 if (!reading.no_ack) group.set_pending({entry.id, consumer, now_ms, 1});
               });
  for (const StreamId id : delivery.repeated) {
    const std::uint64_t deliveries = group.find_pending(id)->deliveries;
    group.set_pending({id, consumer, now_ms, deliveries + 1});
  }
}

// XREAD [COUNT count] [BLOCK milliseconds] STREAMS key [key …] id [id …]
Reply do_xread(const Keyspace& keyspace, Args args) {
  const auto reading = parse_stream_reading(args);
  if (!reading) return reading.error();
  ReplyItems streams;
  for (std::size_t i = 0; i < reading->keys.size(); ++i) {
    const auto stream = find_typed<Stream>(keyspace, reading->keys[i]);
    if (!stream) return stream.error();
    if (reading->ids[i] == ">") {
      return Reply::error(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
          "<consumer> option.");
    }
    const auto after = parse_read_start(*stream, reading->ids[i]);
    if (!after) return invalid_stream_id();
    if (*stream == nullptr) continue;
    const Range range = entries_after(**stream, *after, reading->count);
    if (range.count == 0) continue;
    Reply entries = entries_reply(**stream, range, Direction::kForward);
    if (entries.is_error()) return entries;
    streams.add(reading->keys[i]);
    if (!streams.add(std::move(entries))) return streams.error();
  }
  return streams.is_empty() ? Reply::null_array() : streams.take(Reply::streams);
}

// XREADGROUP GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key …]
// id [id …]. First builds the reply, since an error must not change anything.
Reply do_xreadgroup(Execution& execution, Args args) {
  const auto reading = parse_stream_reading(args);
  if (!reading) return reading.error();
  if (auto error = refuse_consumer_name(reading->consumer)) return std::move(*error);
  Keyspace& keyspace = execution.keyspace();
  ReplyItems streams(execution.replied_bytes_max);
  std::vector<Delivery> deliveries;
  boost::unordered_flat_set<std::string_view> read;  // streams whose new entries are delivered
  for (std::size_t i = 0; i < reading->keys.size(); ++i) {
    const std::string_view key = reading->keys[i];
    const auto stream = find_typed<Stream>(keyspace, key);
    if (!stream) return stream.error();
    const ConsumerGroup* group = find_group(*stream, *reading->group);
    if (group == nullptr) {
      return no_such_group(key, *reading->group, " in XREADGROUP with GROUP option");
    }
    Delivery& delivery = deliveries.emplace_back(key);
    Reply entries;
    if (reading->ids[i] == ">") {
      if (!read.insert(key).second) continue;
      delivery.new_entries = entries_after(**stream, group->last_delivered, reading->count);
      if (delivery.new_entries.count == 0) continue;
      entries = entries_reply(**stream, delivery.new_entries, Direction::kForward,
                              ReplyItems(execution.replied_bytes_max));
    } else {
      if (reading->ids[i] == "$") return meaningless_id();
      const auto after = parse_stream_id(reading->ids[i]);
      if (!after) return invalid_stream_id();
      entries = pending_entries(**stream, *group, *reading, *after,
                                ReplyItems(execution.replied_bytes_max), delivery.repeated);
    }
    if (entries.is_error()) return entries;
    streams.add(key);
    if (!streams.add(std::move(entries))) return streams.error();
  }
  std::uint64_t pending = 0;
  for (const Delivery& delivery : deliveries)
    pending += reading->no_ack ? 0 : delivery.new_entries.count;
  if (auto error = refuse_pending(execution, reading->consumer, pending)) return std::move(*error);
  for (const Delivery& delivery : deliveries) {
    edit_typed<Stream>(keyspace, delivery.key, [&](Stream& stream) {
      deliver(delivery, *reading, keyspace, execution.rules, stream);
      return true;
    });
  }
  return streams.is_empty() ? Reply::null_array() : streams.take(Reply::streams);
}

// An XREADGROUP without new entries only notes the time at which its consumer was seen. That may
// lag by some seconds, so that idle consumers rarely write.
std::uint64_t futile_until_ms(const Keyspace& keyspace, const StreamReading& reading,
                              std::size_t i) {
  constexpr std::uint64_t kSeenLagMaxMs = 10'000;
  const Stream* stream = find_typed<Stream>(keyspace, reading.keys[i]).value_or(nullptr);
  const ConsumerGroup* group = find_group(stream, *reading.group);
  if (group == nullptr || reading.ids[i] != ">") return 0;
  const auto consumer = group->find_consumer(reading.consumer);
  const bool has_news = stream->bounds_after(group->last_delivered).begin < stream->count();
  return consumer && !has_news ? keyspace.to_unix()(consumer->seen_ms) + kSeenLagMaxMs : 0;
}

std::optional<Waiting> waits_for_entries(const Keyspace& keyspace, Args args,
                                         std::span<std::string> words) {
  const auto reading = parse_stream_reading(args);
  if (!reading || !reading->block_ms) return std::nullopt;
  Waiting waiting{*reading->block_ms, {}, reading->group ? UINT64_MAX : 0};
  for (std::size_t i = 0; i < reading->keys.size(); ++i) {
    const std::string_view key = reading->keys[i], id = reading->ids[i];
    Awaited& awaited = waiting.awaited.emplace_back(std::string(key), 0, Type::kStream);
    if (reading->group) {
      awaited.group = std::string(*reading->group);
      waiting.futile_until_ms =
          std::min(waiting.futile_until_ms, futile_until_ms(keyspace, *reading, i));
      continue;
    }
    const auto after = parse_read_start(find_typed<Stream>(keyspace, key).value_or(nullptr), id);
    if (!after) return std::nullopt;
    awaited.after = *after;
    if (id == "$") words[words.size() - reading->ids.size() + i] = stream_id_text(*after);
  }
  return waiting;
}

std::uint64_t count_new_entries(const EstimatedCall& call, std::uint64_t /*size*/) {
  const auto reading = parse_stream_reading(call.args);
  std::uint64_t count = 0;
  for (std::size_t i = 0; reading && i < reading->keys.size(); ++i) {
    const Stream* stream = find_typed<Stream>(call.keyspace, reading->keys[i]).value_or(nullptr);
    const auto after = parse_read_start(stream, reading->ids[i]);
    if (stream == nullptr || !after) continue;
    count += std::min(reading->count, stream->count() - stream->bounds_after(*after).begin);
  }
  return count;
}

void needs_read_entries(CellNeeds& needs) {
  const auto reading = parse_stream_reading(needs.args);
  if (!reading) return;
  const std::string_view id = needs.args[needs.at + reading->keys.size()];
  const ConsumerGroup* group = find_group(needs.stream, reading->group.value_or(""));
  if (reading->group && group == nullptr) return;
  const auto after =
      reading->group && id == ">" ? group->last_delivered : parse_read_start(needs.stream, id);
  if (!after || *after == collection::kHighestId) return;
  if (reading->group && id != ">") {
    const std::uint64_t first = group->pending_below(reading->consumer, id_after(*after));
    const std::uint64_t count = group->pending_of(reading->consumer) - first;
    return group->visit_pending_of(reading->consumer, first,
                                   std::min({count, reading->count, CellNeeds::kRangesMax}),
                                   [&](StreamId pending) { add_entry(needs, pending); });
  }
  const collection::CellRange start = needs.stream->bounds_after(*after);
  needs.add_forward(start.begin, start.size() + std::min(reading->count, needs.count),
                    reading->group ? CellNeeds::Reader::kConsumer : CellNeeds::Reader::kAny);
}

constexpr Keys streams_from(int first) {
  return {.use = Use::kRead, .after = "streams", .after_from = first};
}

}  // namespace

std::expected<StreamReading, Reply> parse_stream_reading(Args args) {
  const bool may_have_group = same_word(args[0], "xreadgroup");
  StreamReading reading;
  OptionReader in(args.subspan(1));
  while (in.has_more()) {
    if (in.set("noack", reading.no_ack)) {
      if (!may_have_group) in.fail(only_for_groups("NOACK"));
    } else if (in.take("streams", 1)) {
      reading.keys = in.words(in.rest().size() / 2);
      reading.ids = in.words(in.rest().size());
      if (reading.keys.size() == reading.ids.size()) break;
      in.fail(Reply::error("ERR Unbalanced '" + lower_case(args[0]) +
                           "' list of streams: for each stream key an ID or '" +
                           (may_have_group ? ">" : "$") + "' must be specified."));
    } else if (in.take("block", 1)) {
      reading.block_ms = in.checked(parse_block(in.word()));
    } else if (in.take("count", 1)) {
      const std::int64_t count = in.integer();
      reading.count = count <= 0 ? UINT64_MAX : static_cast<std::uint64_t>(count);
    } else if (in.take("group", 2)) {
      if (!may_have_group) in.fail(only_for_groups("GROUP"));
      reading.group = in.word();
      reading.consumer = in.word();
    } else {
      in.fail();
    }
  }
  if (reading.keys.empty()) in.fail();
  if (may_have_group && !reading.group) in.fail("ERR Missing GROUP option for XREADGROUP");
  return in.result(reading);
}

std::optional<StreamId> parse_read_start(const Stream* stream, std::string_view text) {
  if (text == "$") return stream == nullptr ? StreamId() : stream->last_id;
  if (text == "+") {
    const bool is_empty = stream == nullptr || stream->count() == 0;
    return is_empty ? StreamId() : id_before(stream->id_at(stream->count() - 1));
  }
  return parse_stream_id(text);
}

// clang-format off
constexpr Command kStreamReadCommands[] = {
    {.name = "xread", .arity = -4, .flags = flag::kWaitsIfAsked, .keys = streams_from(1),
     .run = do_xread, .work = {.replied = count_new_entries},
     .needs_cells = needs_read_entries, .waits = waits_for_entries,
     .since = "5.0.0",
     .syntax = "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
     .summary = "Reads streams after given ids; with BLOCK, waits for entries."},
    {.name = "xreadgroup", .arity = -7, .flags = flag::kWaitsIfAsked, .keys = streams_from(4),
     .run = do_xreadgroup,
     .needs_cells = needs_read_entries, .waits = waits_for_entries, .since = "5.0.0",
     .syntax = "GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key "
         "...] id [id ...]",
     .summary = "Gives a consumer its share of entries; with BLOCK, waits for them."},
};
// clang-format on
extern constexpr Rows kStreamReadRows{group::kStream, feature::kCollections, kStreamReadCommands};

}  // namespace holdfast::kv
