#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "collection/stream.hpp"
#include "kv/commands/execution.hpp"
#include "kv/store/stream_count.hpp"
#include "resp/errors.hpp"

// Consumer groups, as several commands use them.

namespace holdfast::kv {

// Returns null if there is no such stream or group.
inline const collection::ConsumerGroup* find_group(const collection::Stream* stream,
                                                   std::string_view name) {
  return stream == nullptr ? nullptr : stream->groups.find(name);
}

// All consumers in the order of their names, as Redis replies with them. They are valid until the
// group changes.
std::vector<collection::ConsumerGroup::Consumer> sorted_consumers(
    const collection::ConsumerGroup& group);

// Notes that a consumer has asked for entries at this time, and whether it has got some. Adds the
// consumer if it is new, and returns true then.
inline bool note_consumer(collection::ConsumerGroup& group, std::string_view name,
                          std::uint64_t now_ms, bool got_entries) {
  const auto old = group.find_consumer(name);
  const std::uint64_t active_ms = got_entries ? now_ms : old ? old->active_ms : 0;
  return group.set_consumer({name, now_ms, active_ms});
}

// Zero if the time is in the future, as it may be in a stream that another server has made.
inline std::uint64_t ms_since(std::uint64_t past_ms, std::uint64_t now_ms) {
  return now_ms - std::min(now_ms, past_ms);
}

// Each pending entry contains the name of its consumer, so a long name would multiply.
inline std::optional<Reply> refuse_consumer_name(std::string_view name) {
  if (name.size() <= 1024) return std::nullopt;
  return Reply::error(resp::ErrorCode::kConsumerNameTooLong, {"1024"});
}

// Refuses a command in which those names alone would exceed the memory for a request.
inline std::optional<Reply> refuse_pending(Execution& execution, std::string_view consumer,
                                           std::uint64_t entries) {
  const std::uint64_t bytes = 2 * consumer.size() * entries;
  if (bytes == execution.memory.limited(bytes) || !has(execution.rules, feature::kStateMemory))
    return std::nullopt;
  if (execution.budget != nullptr) execution.budget->stop(Limit::kMemory);
  return Reply::error(
      "ERR so many pending entries need more memory than a request may take. Ask for fewer, or "
      "raise --memory-limit");
}

// Moves the group on to an entry that is delivered, if it is a new one.
void advance_group(const collection::Stream& stream, collection::ConsumerGroup& group,
                   collection::StreamId id, std::uint32_t rules);

// The number of entries that the group has not got yet. nullopt if deleted entries make it unknown.
std::optional<std::int64_t> lag_of(const collection::Stream& stream,
                                   const collection::ConsumerGroup& group, std::uint32_t rules);

}  // namespace holdfast::kv
