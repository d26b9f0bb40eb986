#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/integer.hpp"
#include "base/work_meter.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/stream/stream_arguments.hpp"
#include "kv/commands/stream/stream_groups.hpp"
#include "kv/commands/stream/stream_replies.hpp"
#include "kv/store/typed.hpp"

// XPENDING, and the commands that give pending entries to another consumer.

namespace holdfast::kv {
namespace {

using collection::ConsumerGroup;
using collection::Stream;
using collection::StreamId;

constexpr std::uint64_t kClaimedByDefault = 100;  // by XAUTOCLAIM
constexpr std::uint64_t kVisitedPerClaim = 10;    // so that one call does not take too long

// REQUIRES: index < group.pending().
Reply pending_id_at(const ConsumerGroup& group, std::uint64_t index) {
  StreamId id;
  group.visit_pending(index, 1, [&](const ConsumerGroup::Pending& pending) { id = pending.id; });
  return stream_id_reply(id);
}

// [number of pending entries, lowest id, highest id, [[consumer, number], …]]
Reply pending_summary(const ConsumerGroup& group) {
  if (group.pending() == 0) {
    return Reply::array({Reply::integer(0), Reply::null(), Reply::null(), Reply::null_array()});
  }
  Reply::Array consumers;
  for (const ConsumerGroup::Consumer& consumer : sorted_consumers(group)) {
    const std::uint64_t count = group.pending_of(consumer.name);
    if (count == 0) continue;
    consumers.push_back(
        Reply::array({Reply::bulk_of(consumer.name), Reply::bulk(std::to_string(count))}));
  }
  return Reply::array({size_reply(group.pending()), pending_id_at(group, 0),
                       pending_id_at(group, group.pending() - 1),
                       Reply::array(std::move(consumers))});
}

// [[IDLE min-idle-time] start end count [consumer]]
struct PendingQuery {
  std::int64_t idle_min_ms = 0;
  IdRange ids;
  std::int64_t count = 0;
  std::optional<std::string_view> consumer;
};

std::expected<PendingQuery, Reply> parse_pending_query(Args words) {
  PendingQuery query;
  if (words.size() < 3 || words.size() > 6) return std::unexpected(syntax_error());
  if (same_word(words[0], "idle")) {
    const auto idle_ms = parse_integer(words[1]);
    if (!idle_ms) return std::unexpected(not_an_integer());
    if (words.size() < 5) return std::unexpected(syntax_error());
    query.idle_min_ms = *idle_ms;
    words = words.subspan(2);
  }
  const auto count = parse_integer(words[2]);
  if (!count) return std::unexpected(not_an_integer());
  query.count = *count;
  const auto ids = parse_id_range(words[0], words[1]);
  if (!ids) return std::unexpected(ids.error());
  query.ids = *ids;
  if (words.size() > 3) query.consumer = words[3];
  return query;
}

bool is_idle(std::uint64_t delivered_ms, std::uint64_t now_ms, std::int64_t min_ms) {
  return min_ms <= 0 || ms_since(delivered_ms, now_ms) >= static_cast<std::uint64_t>(min_ms);
}

// How XCLAIM and XAUTOCLAIM change pending entries.
struct Claim {
  std::string_view consumer;  // the new one
  std::int64_t idle_min_ms = 0;
  std::uint64_t now_ms = 0;
  std::uint64_t delivered_ms = 0;
  TimeShift from_unix = {};
  std::optional<std::uint64_t> deliveries = {};  // nullopt: one more than before
  bool only_ids = false;  // replies with ids only, and does not count as a delivery
  bool force = false;     // also claims entries that are not pending
  StreamId last_id = {};  // the last id that the group has got, at least
};

// The entries that a command claims, and its reply. They are collected first, since a reply that is
// too long must not change anything.
class Claimed {
 public:
  Claimed(const Execution& execution, const Stream& stream, const Claim& claim)
      : entries_(execution.replied_bytes_max), stream_(stream), claim_(claim) {}

  // Claims an entry if it may be claimed. `pending` is null if it is not pending.
  void add(StreamId id, const ConsumerGroup::Pending* pending) {
    const auto entry = stream_.find_entry(id);
    if (!entry && pending != nullptr) deleted_.push_back(id);
    if (!entry || (pending == nullptr && !claim_.force)) return;
    if (pending != nullptr && !is_idle(pending->delivered_ms, claim_.now_ms, claim_.idle_min_ms)) {
      return;
    }
    ids_.push_back(id);
    entries_.add(claim_.only_ids ? stream_id_reply(id) : entry_reply(*entry));
  }
  std::size_t count() const { return ids_.size() + deleted_.size(); }
  bool is_too_long() const { return entries_.is_too_long(); }
  const std::vector<StreamId>& deleted() const { return deleted_; }

  // Changes the group and returns the reply, or an error.
  Reply apply(Execution& execution, std::string_view key, std::string_view group_name) {
    if (entries_.is_too_long()) return entries_.error();
    if (auto error = refuse_pending(execution, claim_.consumer, ids_.size()))
      return std::move(*error);
    Keyspace& keyspace = execution.keyspace();
    edit_typed<Stream>(keyspace, key, [&](Stream& stream) {
      ConsumerGroup& group = stream.groups[group_name];
      group.last_delivered = std::max(group.last_delivered, claim_.last_id);
      if (note_consumer(group, claim_.consumer, claim_.now_ms, !ids_.empty())) {
        keyspace.report(EventClass::kStream, "xgroup-createconsumer", key);
      }
      for (const StreamId id : deleted_) group.erase_pending(id);
      for (const StreamId id : ids_) claim(group, id);
      return true;
    });
    return entries_.take(Reply::array);
  }

 private:
  void claim(ConsumerGroup& group, StreamId id) const {
    const auto old = group.find_pending(id);
    const std::uint64_t counted = (old ? old->deliveries : 1) + (claim_.only_ids ? 0 : 1);
    group.set_pending(
        {id, claim_.consumer, claim_.delivered_ms, claim_.deliveries.value_or(counted)});
  }

  ReplyItems entries_;
  const Stream& stream_;
  const Claim& claim_;
  std::vector<StreamId> ids_;
  std::vector<StreamId> deleted_;  // pending, but no longer in the stream
};

// Reads the options of XCLAIM, which follow the ids.
std::optional<Reply> parse_claim_options(Args words, Claim& claim) {
  OptionReader in(words);
  const auto number_of = [&](const std::string& option) {
    return in.checked(parse_integer(in.word()), [&] {
      return Reply::error("ERR Invalid " + option + " option argument for XCLAIM");
    });
  };
  const std::uint64_t unix_ms = claim.from_unix.reversed()(claim.now_ms);
  // Returns `otherwise` for a time in the future or before 1970.
  const auto valid_time = [&](std::int64_t ms, std::uint64_t otherwise) {
    const bool is_valid = ms >= 0 && static_cast<std::uint64_t>(ms) <= unix_ms;
    return is_valid ? static_cast<std::uint64_t>(ms) : otherwise;
  };
  while (in.has_more()) {
    if (in.take("idle", 1)) {
      claim.delivered_ms = claim.now_ms - valid_time(number_of("IDLE"), 0);
    } else if (in.take("time", 1)) {
      claim.delivered_ms = claim.from_unix(valid_time(number_of("TIME"), unix_ms));
    } else if (in.take("retrycount", 1)) {
      if (const std::int64_t count = number_of("RETRYCOUNT"); count >= 0) claim.deliveries = count;
    } else if (in.take("lastid", 1)) {
      claim.last_id = in.checked(parse_stream_id(in.word()), invalid_stream_id);
    } else if (!in.set("force", claim.force) && !in.set("justid", claim.only_ids)) {
      return Reply::error("ERR Unrecognized XCLAIM option '" + printable(in.word(), SIZE_MAX) +
                          "'");
    }
  }
  return in.error;
}

// Reads the minimum idle time, which is the fifth word of both commands.
std::expected<Claim, Reply> begin_claim(const Execution& execution, Args args, const char* name) {
  const auto idle_ms = parse_integer(args[4]);
  if (!idle_ms) {
    return std::unexpected(
        Reply::error(std::string("ERR Invalid min-idle-time argument for ") + name));
  }
  const std::uint64_t now_ms = execution.keyspace().now_ms();
  return Claim{.consumer = args[3],
               .idle_min_ms = *idle_ms,
               .now_ms = now_ms,
               .delivered_ms = now_ms,
               .from_unix = execution.keyspace().from_unix()};
}

// XPENDING key group [[IDLE min-idle-time] start end count [consumer]]
Reply do_xpending(const Keyspace& keyspace, const ReadContext& context, Args args) {
  const bool is_summary = args.size() == 3;
  const auto query = is_summary ? PendingQuery() : parse_pending_query(args.subspan(3));
  if (!query) return query.error();
  const auto stream = find_typed<Stream>(keyspace, args[1]);
  if (!stream) return stream.error();
  const ConsumerGroup* group = find_group(*stream, args[2]);
  if (group == nullptr) return no_such_group(args[1], args[2]);
  if (is_summary) return pending_summary(*group);
  if (query->count <= 0) return Reply::array({});

  const std::uint64_t now_ms = std::max(keyspace.now_ms(), context.now_ms);
  ReplyItems entries;
  std::int64_t left = query->count;
  const auto add = [&](const ConsumerGroup::Pending& pending) {
    if (pending.id > query->ids.last) return false;
    if (!is_idle(pending.delivered_ms, now_ms, query->idle_min_ms)) return true;
    return entries.add(Reply::array({stream_id_reply(pending.id), Reply::bulk_of(pending.consumer),
                                     size_reply(ms_since(pending.delivered_ms, now_ms)),
                                     size_reply(pending.deliveries)})) &&
           --left > 0;
  };
  const StreamId start = query->ids.first;
  if (query->consumer) {
    const std::uint64_t first = group->pending_below(*query->consumer, start);
    group->visit_pending_of(*query->consumer, first, group->pending_of(*query->consumer) - first,
                            [&](StreamId id) { return add(*group->find_pending(id)); });
  } else {
    const std::uint64_t first = group->pending_below(start);
    group->visit_pending(first, group->pending() - first, add);
  }
  return entries.take(Reply::array);
}

// XCLAIM key group consumer min-idle-time id [id …] [IDLE ms] [TIME unix-time-milliseconds]
// [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]
Reply do_xclaim(Execution& execution, Args args) {
  if (auto error = refuse_consumer_name(args[3])) return std::move(*error);
  Keyspace& keyspace = execution.keyspace();
  const auto stream = find_typed<Stream>(keyspace, args[1]);
  if (!stream) return stream.error();
  const ConsumerGroup* group = find_group(*stream, args[2]);
  if (group == nullptr) return no_such_group(args[1], args[2]);
  auto claim = begin_claim(execution, args, "XCLAIM");
  if (!claim) return claim.error();
  std::vector<StreamId> ids;
  Args words = args.subspan(5);
  for (; !words.empty(); words = words.subspan(1)) {
    const auto id = parse_stream_id(words[0]);
    if (!id) break;
    ids.push_back(*id);
  }
  if (auto error = parse_claim_options(words, *claim)) return std::move(*error);
  Claimed claimed(execution, **stream, *claim);
  // If an id is given twice, the entry is claimed again only if it is idle after the first claim.
  const bool may_repeat = is_idle(claim->delivered_ms, claim->now_ms, claim->idle_min_ms);
  if (!may_repeat) count_sorting(4 * ids.size());
  std::set<StreamId> seen;
  for (const StreamId id : ids) {
    if (!may_repeat && !seen.insert(id).second) continue;
    const auto pending = group->find_pending(id);
    claimed.add(id, pending ? &*pending : nullptr);
    if (claimed.is_too_long()) break;
  }
  return claimed.apply(execution, args[1], args[2]);
}

// XAUTOCLAIM key group consumer min-idle-time start [COUNT count] [JUSTID]. Replies with the id at
// which the next call should start, the claimed entries, and the ids of pending entries that were
// deleted from the stream.
Reply do_xautoclaim(Execution& execution, Args args) {
  if (auto error = refuse_consumer_name(args[3])) return std::move(*error);
  constexpr std::int64_t kCountMax = INT64_MAX / 16;
  auto claim = begin_claim(execution, args, "XAUTOCLAIM");
  if (!claim) return claim.error();
  const auto start = parse_range_start(args[5]);
  if (!start) return start.error();
  std::uint64_t count = kClaimedByDefault;
  OptionReader in(args.subspan(6));
  while (in.has_more()) {
    if (in.take("count", 1)) {
      count = in.count("ERR COUNT must be > 0", 1, kCountMax);
    } else if (!in.set("justid", claim->only_ids)) {
      in.fail();
    }
  }
  if (in.error) return std::move(*in.error);
  const auto stream = find_typed<Stream>(execution.keyspace(), args[1]);
  if (!stream) return stream.error();
  const ConsumerGroup* group = find_group(*stream, args[2]);
  if (group == nullptr) return no_such_group(args[1], args[2]);

  Claimed claimed(execution, **stream, *claim);
  std::uint64_t next = group->pending_below(*start);
  group->visit_pending(next, std::min(group->pending() - next, count * kVisitedPerClaim),
                       [&](const ConsumerGroup::Pending& pending) {
                         ++next;
                         claimed.add(pending.id, &pending);
                         return claimed.count() < count && !claimed.is_too_long();
                       });
  Reply next_id =
      next < group->pending() ? pending_id_at(*group, next) : stream_id_reply(StreamId());
  Reply entries = claimed.apply(execution, args[1], args[2]);
  if (entries.is_error()) return entries;
  Reply::Array deleted;
  for (const StreamId id : claimed.deleted()) deleted.push_back(stream_id_reply(id));
  return Reply::array({std::move(next_id), std::move(entries), Reply::array(std::move(deleted))});
}

// XAUTOCLAIM looks each pending entry up, until it has found enough idle ones.
void needs_idle_entries(CellNeeds& needs) {
  const ConsumerGroup* group = find_group(needs.stream, needs.args[2]);
  const auto start = parse_range_start(needs.args[5]);
  if (group == nullptr || !start) return;
  std::uint64_t count = kClaimedByDefault;
  for (OptionReader in(needs.args.subspan(6)); in.has_more();) {
    if (in.take("count", 1)) {
      count = parse_unsigned<std::uint32_t>(in.word()).value_or(UINT32_MAX);
    } else {
      in.word();
    }
  }
  const std::uint64_t first = group->pending_below(*start);
  const std::uint64_t visited = std::min(group->pending() - first, count * kVisitedPerClaim);
  group->visit_pending(
      first, std::min(visited, CellNeeds::kRangesMax),
      [&](const ConsumerGroup::Pending& pending) { add_entry(needs, pending.id); });
}

// With the option IDLE, XPENDING may look at all pending entries of the group.
std::uint64_t work_to_find_idle(const EstimatedCall& call) {
  if (call.args.size() < 4 || !same_word(call.args[3], "idle")) return 0;
  const auto stream = find_typed<collection::Stream>(call.keyspace, call.args[1]);
  const auto* group = find_group(stream.value_or(nullptr), call.args[2]);
  return group == nullptr ? 0 : kCompareWork * group->pending();
}

std::uint64_t count_pending(const EstimatedCall& call, std::uint64_t size) {
  return limited_by(call.args, call.args.size() > 7 ? 7 : 5, size);
}

}  // namespace

// clang-format off
constexpr Command kStreamPendingCommands[] = {
    {.name = "xautoclaim", .arity = -6, .flags = kFast, .keys = one_key(Use::kTake),
     .run = do_xautoclaim, .needs_cells = needs_idle_entries, .since = "6.2.0",
     .syntax = "key group consumer min-idle-time start [COUNT count] [JUSTID]",
     .summary = "Finds pending entries that are idle, and hands them to a consumer."},
    {.name = "xclaim", .arity = -6, .flags = kFast, .keys = one_key(Use::kUpdate), .run = do_xclaim,
     .needs_cells = needs_named_entries,
     .since = "5.0.0", .syntax = "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME "
         "unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]",
     .summary = "Hands the named pending entries to another consumer."},
    {.name = "xpending", .arity = -3, .keys = one_key(Use::kRead), .run = do_xpending,
     .work = {work_to_find_idle, count_pending}, .needs_cells = needs_no_cells, .since = "5.0.0",
     .syntax = "key group [[IDLE min-idle-time] start end count [consumer]]",
     .summary = "Shows what a group was given and has not acknowledged."},
};
// clang-format on
extern constexpr Rows kStreamPendingRows{group::kStream, feature::kCollections,
                                         kStreamPendingCommands};

}  // namespace holdfast::kv
