#include <algorithm>
#include <utility>
#include <vector>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/stream/stream_arguments.hpp"
#include "kv/commands/stream/stream_groups.hpp"
#include "kv/commands/stream/stream_replies.hpp"
#include "kv/store/typed.hpp"

// XINFO. The key is at position 2.

namespace holdfast::kv {
namespace {

using collection::ConsumerGroup;
using collection::Direction;
using collection::Stream;
using collection::StreamId;

std::expected<const Stream*, Reply> find_existing(const Keyspace& keyspace, Args args) {
  const auto stream = find_typed<Stream>(keyspace, args[2]);
  if (stream && *stream == nullptr) return std::unexpected(no_such_key());
  return stream;
}

// The pairs of a map in a reply.
class MapItems {
 public:
  MapItems& add(const char* name, Reply value) {
    items_.push_back(Reply::bulk(name));
    items_.push_back(std::move(value));
    return *this;
  }
  Reply take() { return Reply::map(std::move(items_)); }

 private:
  std::vector<Reply> items_;
};

template <class T>
Reply number_or_null(const std::optional<T>& number) {
  return number ? Reply::integer(static_cast<std::int64_t>(*number)) : Reply::null();
}

Reply time_reply(std::uint64_t ms) {
  return ms == 0 ? Reply::integer(-1) : size_reply(ms);
}

// The part of the reply to XINFO STREAM that is the same with and without FULL.
MapItems describe(const Stream& stream) {
  // Redis stores up to 100 entries in each node of a radix tree.
  const std::uint64_t nodes = (stream.count() + 99) / 100;
  MapItems items;
  items.add("length", size_reply(stream.count()))
      .add("radix-tree-keys", size_reply(nodes))
      .add("radix-tree-nodes", size_reply(nodes + 1))
      .add("last-generated-id", stream_id_reply(stream.last_id))
      .add("max-deleted-entry-id", stream_id_reply(stream.max_deleted_id))
      .add("entries-added", size_reply(stream.entries_added))
      .add("recorded-first-entry-id",
           stream_id_reply(stream.count() == 0 ? StreamId() : stream.id_at(0)));
  return items;
}

// Replies with everything about a stream, but with at most `count` elements of each list.
class FullReply {
 public:
  FullReply(const Stream& stream, std::uint64_t count, std::uint32_t rules, TimeShift to_unix)
      : stream_(stream), count_(count), rules_(rules), to_unix_(to_unix) {}

  Reply reply() const {
    const Range first_entries{0, std::min(stream_.count(), count_)};
    Reply entries = entries_reply(stream_, first_entries, Direction::kForward);
    if (entries.is_error()) return entries;
    ReplyItems groups;
    for (const auto& [name, group] : stream_.groups) {
      Reply described = describe_group(name, group);
      if (described.is_error()) return described;
      if (!groups.add(std::move(described))) break;
    }
    if (groups.is_too_long()) return groups.error();
    return describe(stream_)
        .add("entries", std::move(entries))
        .add("groups", groups.take(Reply::array))
        .take();
  }

 private:
  Reply describe_group(std::string_view name, const ConsumerGroup& group) const {
    ReplyItems pending;
    group.visit_pending(
        0, std::min(group.pending(), count_), [&](const ConsumerGroup::Pending& entry) {
          return pending.add(Reply::array(
              {stream_id_reply(entry.id), Reply::bulk_of(entry.consumer),
               size_reply(to_unix_(entry.delivered_ms)), size_reply(entry.deliveries)}));
        });
    ReplyItems consumers;
    for (const ConsumerGroup::Consumer& consumer : sorted_consumers(group)) {
      if (!consumers.add(describe_consumer(group, consumer))) break;
    }
    if (pending.is_too_long() || consumers.is_too_long()) return reply_too_long();
    return MapItems()
        .add("name", Reply::bulk_of(name))
        .add("last-delivered-id", stream_id_reply(group.last_delivered))
        .add("entries-read", number_or_null(group.entries_read))
        .add("lag", number_or_null(lag_of(stream_, group, rules_)))
        .add("pel-count", size_reply(group.pending()))
        .add("pending", pending.take(Reply::array))
        .add("consumers", consumers.take(Reply::array))
        .take();
  }

  Reply describe_consumer(const ConsumerGroup& group,
                          const ConsumerGroup::Consumer& consumer) const {
    const std::uint64_t count = group.pending_of(consumer.name);
    Reply::Array pending;
    group.visit_pending_of(consumer.name, 0, std::min(count, count_), [&](StreamId id) {
      const auto entry = group.find_pending(id);
      pending.push_back(
          Reply::array({stream_id_reply(id), size_reply(to_unix_(entry->delivered_ms)),
                        size_reply(entry->deliveries)}));
    });
    return MapItems()
        .add("name", Reply::bulk_of(consumer.name))
        .add("seen-time", size_reply(to_unix_(consumer.seen_ms)))
        .add("active-time", time_reply(to_unix_(consumer.active_ms)))
        .add("pel-count", size_reply(count))
        .add("pending", Reply::array(std::move(pending)))
        .take();
  }

  const Stream& stream_;
  std::uint64_t count_;
  std::uint32_t rules_;
  TimeShift to_unix_;
};

constexpr std::int64_t kDescribedByDefault = 10;  // entries, with FULL

// The first or the last entry.
Reply entry_or_null(const Stream& stream, bool is_first) {
  if (stream.count() == 0) return Reply::null();
  return entry_reply(stream.at(is_first ? 0 : stream.count() - 1));
}

// XINFO STREAM key [FULL [COUNT count]]
Reply do_xinfo_stream(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  const auto stream = find_existing(keyspace, args);
  if (!stream) return stream.error();
  const Args options = args.subspan(3);
  if (options.empty()) {
    return describe(**stream)
        .add("groups", size_reply((*stream)->groups.size()))
        .add("first-entry", entry_or_null(**stream, true))
        .add("last-entry", entry_or_null(**stream, false))
        .take();
  }
  const bool has_count = options.size() == 3 && same_word(options[1], "count");
  if (!same_word(options[0], "full") || !(options.size() == 1 || has_count)) {
    return wrong_subcommand("XINFO", args[1]);
  }
  const auto count = has_count ? parse_integer(options[2]) : std::optional(kDescribedByDefault);
  if (!count) return not_an_integer();
  const auto count_max = static_cast<std::uint64_t>(*count < 0 ? kDescribedByDefault : *count);
  return FullReply(**stream, count_max == 0 ? UINT64_MAX : count_max, rules, keyspace.to_unix())
      .reply();
}

// XINFO GROUPS key
Reply do_xinfo_groups(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  const auto stream = find_existing(keyspace, args);
  if (!stream) return stream.error();
  Reply::Array groups;
  for (const auto& [name, group] : (*stream)->groups) {
    groups.push_back(MapItems()
                         .add("name", Reply::bulk(name))
                         .add("consumers", size_reply(group.consumers()))
                         .add("pending", size_reply(group.pending()))
                         .add("last-delivered-id", stream_id_reply(group.last_delivered))
                         .add("entries-read", number_or_null(group.entries_read))
                         .add("lag", number_or_null(lag_of(**stream, group, rules)))
                         .take());
  }
  return Reply::array(std::move(groups));
}

// XINFO CONSUMERS key group
Reply do_xinfo_consumers(const Keyspace& keyspace, const ReadContext& context, Args args) {
  const auto stream = find_existing(keyspace, args);
  if (!stream) return stream.error();
  const ConsumerGroup* group = find_group(*stream, args[3]);
  if (group == nullptr) return no_such_group_of_key(args[2], args[3]);
  const std::uint64_t now_ms = std::max(keyspace.now_ms(), context.now_ms);
  Reply::Array consumers;
  for (const ConsumerGroup::Consumer& consumer : sorted_consumers(*group)) {
    const bool was_active = consumer.active_ms != 0;
    consumers.push_back(MapItems()
                            .add("name", Reply::bulk_of(consumer.name))
                            .add("pending", size_reply(group->pending_of(consumer.name)))
                            .add("idle", size_reply(ms_since(consumer.seen_ms, now_ms)))
                            .add("inactive", was_active
                                                 ? size_reply(ms_since(consumer.active_ms, now_ms))
                                                 : Reply::integer(-1))
                            .take());
  }
  return Reply::array(std::move(consumers));
}

void needs_described_entries(CellNeeds& needs) {
  const bool is_full = needs.args.size() > 3;
  needs.add_forward(0, is_full ? kDescribedByDefault : 1);
  if (!is_full) needs.add_forward(minus_or_zero(needs.count, 1), 1);
}

constexpr Work kOnFullInfo{.replied = [](const EstimatedCall& call, std::uint64_t size) {
  return limited_by(call.args, 5, size);
}};

}  // namespace

// clang-format off
constexpr Command kStreamInfoCommands[] = {
    {.name = "xinfo|consumers", .arity = 4, .keys = second_key(Use::kRead),
     .run = do_xinfo_consumers,
     .needs_cells = needs_no_cells, .since = "5.0.0", .syntax = "key group",
     .summary = "Tells who reads in a group, and how much is pending for each."},
    {.name = "xinfo|groups", .arity = 3, .keys = second_key(Use::kRead), .run = do_xinfo_groups,
     .needs_cells = needs_no_cells, .since = "5.0.0", .syntax = "key",
     .summary = "Tells how far each group of a stream has read."},
    {.name = "xinfo|stream", .arity = -3, .keys = second_key(Use::kRead), .run = do_xinfo_stream,
     .work = kOnFullInfo,
     .needs_cells = needs_described_entries, .since = "5.0.0", .syntax = "key [FULL [COUNT count]]",
     .summary = "Describes a stream; with FULL, its entries and groups too."},
};
// clang-format on
extern constexpr Rows kStreamInfoRows{group::kStream, feature::kCollections, kStreamInfoCommands};

}  // namespace holdfast::kv
