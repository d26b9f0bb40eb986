#include "kv/commands/stream/stream_groups.hpp"

#include "base/work_meter.hpp"

// Redis counts the entries that a group has read, and estimates this number if it has lost count.
// Clients see the result in XINFO GROUPS, so these functions do the same as Redis, although a
// Stream could count its entries exactly.

namespace holdfast::kv {
namespace {

using collection::ConsumerGroup;
using collection::Stream;
using collection::StreamId;

bool has_gap_from(const Stream& stream, StreamId id) {
  return has_gap(stream) && stream.max_deleted_id >= id;
}

// Whether entries that the group has not got may have been trimmed. REQUIRES: there is an entry.
bool is_before_first(const Stream& stream, const ConsumerGroup& group) {
  return group.last_delivered < stream.id_at(0);
}

}  // namespace

std::vector<ConsumerGroup::Consumer> sorted_consumers(const ConsumerGroup& group) {
  std::vector<ConsumerGroup::Consumer> consumers;
  group.visit_consumers(0, group.consumers(), [&](const ConsumerGroup::Consumer& consumer) {
    consumers.push_back(consumer);
  });
  count_sorting(consumers.size());
  std::ranges::sort(consumers, {}, &ConsumerGroup::Consumer::name);
  return consumers;
}

void advance_group(const Stream& stream, ConsumerGroup& group, StreamId id, std::uint32_t rules) {
  if (id <= group.last_delivered) return;
  const bool skips_entries =
      has(rules, feature::kRedis8Replies)
          ? is_before_first(stream, group) || has_gap_from(stream, group.last_delivered)
          : has_gap_from(stream, id);
  if (group.entries_read && !skips_entries) {
    ++*group.entries_read;
  } else {
    group.entries_read = added_up_to(stream, id, rules);
  }
  group.last_delivered = id;
}

std::optional<std::int64_t> lag_of(const Stream& stream, const ConsumerGroup& group,
                                   std::uint32_t rules) {
  if (stream.entries_added == 0) return 0;
  if (has(rules, feature::kRedis8Replies)) {
    if (stream.count() == 0) return 0;
    if (is_before_first(stream, group) && !has_gap(stream)) {
      return static_cast<std::int64_t>(stream.count());
    }
  }
  const bool is_counted = group.entries_read && !has_gap_from(stream, group.last_delivered);
  const auto read =
      is_counted ? group.entries_read : added_up_to(stream, group.last_delivered, rules);
  if (!read) return std::nullopt;
  return static_cast<std::int64_t>(stream.entries_added) - static_cast<std::int64_t>(*read);
}

}  // namespace holdfast::kv
