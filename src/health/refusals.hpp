#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "health/facts.hpp"

// Answers the question "which requests do running nodes refuse now, and why?". The summary of a
// store and the events of the status page both use this answer.
namespace holdfast::health {

// Turns a node's OOM errors for one limit into a Shortage. The sizes alone don't tell whether
// writes fail: a write that would end above the limit is undone, so the data may stay just below
// it.
class ShortageMeter {
 public:
  void add_refusal(Instant now) { refused_at_ = now; }
  // `room_bytes` is what writes may still add. A `limit_bytes` of zero means that there is no
  // limit.
  Shortage update(Instant now, std::uint64_t room_bytes, std::uint64_t limit_bytes);

 private:
  std::optional<Instant> refused_at_;  // the last refusal, for as long as it matters
};

// Whether the node refuses writes because its memory is full, or because the data has reached the
// limit that the disks set with data tiering.
bool is_memory_full(const Facts& facts);
bool is_disk_room_full(const Facts& facts);

// Returns a clause such as "nodes 1 and 2 refuse writes with OOM, because the room in memory is
// full", or
// "" if no member refuses anything. The lack of a majority is not reported here; see survival().
std::string refusals_in(const View& view);
// Returns a sentence about the refusals of a store's shards, or "" if there are none.
std::string refusals_of_shards(const std::vector<ShardHealth>& shards);

}  // namespace holdfast::health
