#include "kv/commands/stream/stream_trimming.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/integer.hpp"
#include "kv/commands/stream/stream_arguments.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {
namespace {

using collection::ConsumerGroup;
using collection::Garbage;
using collection::Stream;
using collection::StreamId;

// Redis stores a stream in nodes of at most this many entries and bytes. Approximate trimming (the
// option "~") removes only whole nodes, and by default at most a hundred of them.
constexpr std::uint64_t kNodeEntries = 100;
constexpr std::uint64_t kNodeBytes = 4096;
constexpr std::uint64_t kDefaultLimit = 100 * kNodeEntries;

// Returns how many of the `count` oldest entries would fill whole nodes in Redis.
//
// Clients and their tests expect approximate trimming ("~") to leave as many entries as in Redis,
// so this function imitates Redis's nodes, although exact trimming would be just as fast. Redis
// starts a node at every hundredth entry added, or earlier if the entries are large. The rest of a
// partly trimmed first node counts as a whole node.
//
// The leaves of our own tree can't serve as the nodes, because their boundaries differ on a replica
// that has loaded a snapshot.
std::uint64_t in_whole_nodes(const Stream& stream, std::uint64_t count, std::uint32_t rules) {
  if (count == stream.count()) return count;
  const std::uint64_t removed = stream.entries_added - stream.count();
  const std::uint64_t rest = std::min(count, (removed + count) % kNodeEntries);
  const bool fills_node =
      has(rules, feature::kRedis8Replies) && stream.bytes_of(count - rest, rest) >= kNodeBytes;
  return fills_node ? count : count - rest;
}

// Returns the range of the group's pending list whose ids fall within the stream's `count` oldest
// entries. The range may include ids of deleted entries. REQUIRES: count > 0.
Range pending_among(const Stream& stream, const ConsumerGroup& group, std::uint64_t count) {
  const std::uint64_t first = group.pending_below(stream.id_at(0));
  const StreamId last = stream.id_at(count - 1);
  return {first, group.pending_below(last) + (group.find_pending(last) ? 1 : 0) - first};
}

std::uint64_t count_pending_among(const Stream& stream, std::uint64_t count) {
  std::uint64_t sum = 0;
  for (const auto& [name, group] : stream.groups) sum += pending_among(stream, group, count).count;
  return sum;
}

// Erases the `count` oldest entries from all groups in which they are pending.
void forget_pending(Stream& stream, std::uint64_t count) {
  std::vector<StreamId> ids;
  stream.groups.change_all([&](ConsumerGroup& group) {
    const Range range = pending_among(stream, group, count);
    ids.clear();
    group.visit_pending(range.first, range.count, [&](const ConsumerGroup::Pending& pending) {
      if (stream.find_entry(pending.id)) ids.push_back(pending.id);
    });
    for (const StreamId id : ids) group.erase_pending(id);
  });
}

// Looks at the `candidates` oldest entries, and removes up to `count` of them that are not pending
// in any consumer group. Returns the number removed.
std::uint64_t trim_acknowledged(Stream& stream, std::uint64_t candidates, std::uint64_t count,
                                Garbage& garbage) {
  count = std::min(count, candidates);
  if (count == 0) return 0;
  if (count_pending_among(stream, count) == 0) {
    stream.trim(0, count, garbage);
    return count;
  }
  std::vector<StreamId> pending_ids;
  for (const auto& [name, group] : stream.groups) {
    const Range range = pending_among(stream, group, candidates);
    const auto merged = static_cast<std::ptrdiff_t>(pending_ids.size());
    group.visit_pending(range.first, range.count, [&](const ConsumerGroup::Pending& pending) {
      pending_ids.push_back(pending.id);
    });
    std::ranges::inplace_merge(pending_ids, pending_ids.begin() + merged);
  }
  std::vector<Range> runs;
  std::uint64_t index = 0, found = 0;
  auto next_pending = pending_ids.begin();
  stream.visit(0, candidates, collection::Direction::kForward, [&](const Stream::Entry& entry) {
    while (next_pending != pending_ids.end() && *next_pending < entry.id) ++next_pending;
    if (next_pending == pending_ids.end() || *next_pending != entry.id) {
      if (runs.empty() || runs.back().first + runs.back().count < index) runs.push_back({index, 0});
      ++runs.back().count;
      ++found;
    }
    ++index;
    return found < count;
  });
  for (; !runs.empty(); runs.pop_back()) stream.trim(runs.back().first, runs.back().count, garbage);
  return found;
}

}  // namespace

std::optional<Pending> parse_pending(std::string_view word) {
  if (same_word(word, "keepref")) return Pending::kKeep;
  if (same_word(word, "delref")) return Pending::kDelete;
  if (same_word(word, "acked")) return Pending::kPrevent;
  return std::nullopt;
}

bool Trimming::read_option(OptionReader& in) {
  if (const auto pending = parse_pending(in.rest()[0]);
      pending && has(rules_, feature::kRedis8Options)) {
    if (pending_) return false;
    pending_ = pending;
    in.word();
  } else if (in.take("maxlen", 1)) {
    read_threshold(in, By::kLength);
  } else if (in.take("minid", 1)) {
    read_threshold(in, By::kId);
  } else if (in.take("limit", 1)) {
    limit_ = in.integer("ERR The LIMIT argument must be >= 0.", 0);
  } else {
    return false;
  }
  return true;
}

void Trimming::read_threshold(OptionReader& in, By by) {
  if (std::exchange(by_, by) != By::kNothing) {
    in.fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  }
  is_approximate_ = in.take("~", 1);
  if (!is_approximate_) in.take("=", 1);
  if (by == By::kLength) {
    length_max_ =
        static_cast<std::uint64_t>(in.integer("ERR The MAXLEN argument must be >= 0.", 0));
  } else {
    first_id_ = in.checked(parse_stream_id(in.word()), invalid_stream_id);
  }
}

std::optional<Reply> Trimming::refuse(bool is_required) const {
  if (by_ == By::kNothing && limit_.value_or(0) > 0) {
    return Reply::error(
        "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
  }
  if (by_ == By::kNothing && is_required) {
    return Reply::error("ERR syntax error, XTRIM must be called with a trimming strategy");
  }
  if (limit_ && !is_approximate_) {
    return Reply::error("ERR syntax error, LIMIT cannot be used without the special ~ option");
  }
  return std::nullopt;
}

std::uint64_t Trimming::count(const Stream& stream) const {
  std::uint64_t surplus = 0;
  if (by_ == By::kLength) surplus = stream.count() - std::min(stream.count(), length_max_);
  if (by_ == By::kId) surplus = stream.count_below(first_id_);
  if (!is_approximate_) return surplus;
  const std::uint64_t limit = limit_.value_or(kDefaultLimit);
  const std::uint64_t allowed = limit == 0 ? stream.count() : std::min(stream.count(), limit);
  // With DELREF or ACKED, Redis can remove part of a node even when trimming approximately. So
  // round only `allowed` (the LIMIT) down to whole nodes, and not `surplus`.
  if (pending_.value_or(Pending::kKeep) != Pending::kKeep) {
    return std::min(surplus, in_whole_nodes(stream, allowed, rules_));
  }
  return in_whole_nodes(stream, std::min(surplus, allowed), rules_);
}

std::uint64_t Trimming::count_candidates(const Stream& stream) const {
  std::uint64_t candidates = by_ == By::kId ? stream.count_below(first_id_) : stream.count();
  for (const auto& [name, group] : stream.groups) {
    const Range delivered = find_entries(stream, {StreamId(), group.last_delivered});
    candidates = std::min<std::uint64_t>(candidates, delivered.count);
  }
  return candidates;
}

std::uint64_t Trimming::trim(Stream& stream, Garbage& garbage) const {
  const std::uint64_t surplus = count(stream);
  if (surplus == 0) return 0;
  if (pending_ == Pending::kPrevent) {
    return trim_acknowledged(stream, count_candidates(stream), surplus, garbage);
  }
  if (pending_ == Pending::kDelete) forget_pending(stream, surplus);
  stream.trim(0, surplus, garbage);
  return surplus;
}

// The entries before the new first one are needed too; see in_whole_nodes().
void Trimming::add_needs(CellNeeds& needs) const {
  if (by_ == By::kNothing) return;
  needs.is_unbounded = pending_.value_or(Pending::kKeep) != Pending::kKeep;
  const std::uint64_t surplus = minus_or_zero(needs.count, length_max_);
  if (by_ == By::kLength && needs.count < length_max_) return;
  const std::uint64_t edge =
      by_ == By::kId ? needs.stream->cells().bounds_of(first_id_).begin : surplus;
  const std::uint64_t limit = is_approximate_ ? limit_.value_or(kDefaultLimit) : 0;
  const std::uint64_t before = is_approximate_ ? kNodeEntries : 0;
  if (limit != 0 && limit < edge) {
    if (by_ == By::kId) needs.add_forward(edge, 1);
    return needs.add_forward(minus_or_zero(limit, before), std::min(limit, before) + 1);
  }
  needs.add_forward(minus_or_zero(edge, before), std::min(edge, before) + 1);
}

std::uint64_t Trimming::count_lookups(const Stream& stream) const {
  if (pending_.value_or(Pending::kKeep) == Pending::kKeep || stream.count() == 0) return 0;
  // Add one, because XADD appends an entry before it trims.
  const std::uint64_t surplus = std::min(count(stream) + 1, stream.count());
  const std::uint64_t pending = count_pending_among(stream, surplus);
  if (pending_ == Pending::kDelete || pending == 0) return stream.groups.size() + pending;
  // Trimming with ACKED visits entries in order, which is much faster than looking each one up. So
  // this many visits count as one lookup.
  constexpr std::uint64_t kVisitsInLookup = 8;
  return stream.groups.size() + std::min(pending, surplus) +
         (surplus + count_pending_among(stream, stream.count())) / kVisitsInLookup;
}

}  // namespace holdfast::kv
