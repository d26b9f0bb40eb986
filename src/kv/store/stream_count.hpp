#pragma once

#include <optional>

#include "collection/stream.hpp"
#include "kv/core/batch.hpp"

namespace holdfast::kv {

// Whether a deletion has left a gap somewhere after the stream's oldest remaining entry.
inline bool has_gap(const collection::Stream& stream) {
  return stream.count() > 0 && stream.max_deleted_id != collection::StreamId() &&
         stream.max_deleted_id >= stream.id_at(0);
}

// Returns how many entries were ever added to the stream up to this id. Returns nullopt in the
// cases in which Redis can't compute that number either.
inline std::optional<std::uint64_t> added_up_to(const collection::Stream& stream,
                                                collection::StreamId id, std::uint32_t rules) {
  if (stream.entries_added == 0) return 0;
  if (id == stream.last_id) return stream.entries_added;
  if (id > stream.last_id) return std::nullopt;
  if (stream.count() == 0) return stream.entries_added;
  if (has(rules, feature::kRedis8Replies) && id != collection::StreamId() &&
      id < stream.max_deleted_id) {
    return std::nullopt;
  }
  const collection::StreamId first = stream.id_at(0);
  if (has_gap(stream) || id > first) return std::nullopt;
  return stream.entries_added - stream.count() + (id == first ? 1 : 0);
}

}  // namespace holdfast::kv
