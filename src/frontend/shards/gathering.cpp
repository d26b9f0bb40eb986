#include "frontend/shards/gathering.hpp"

#include <algorithm>

#include "base/checksum.hpp"
#include "config/memory_limit.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/reply_limit.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {

bool Gathering::begin(Dispatch whole, const kv::Call& call) {
  using Parts = decltype(Open::request);
  const std::uint64_t request = whole.id.request;
  const bool is_split = whole.route.parts == Route::Parts::kBySlot;
  std::string command = std::exchange(whole.command, {});
  whole.how.long_read_protocol.reset();
  if (!is_split && whole.how.may_write)
    whole.flush_id = checksum(c_.client.address, c_.services.process.unix_time_us() + request) | 1U;
  Parts gathered = is_split ? Parts(SplitRequest(call))
                            : Parts(WholeStoreRequest(command, c_.services.router->owners()));
  Open open{std::move(whole), std::move(command), std::move(gathered)};

  std::vector<Dispatch> parts = parts_of(open);
  if (!std::ranges::all_of(parts,
                           [&](const Dispatch& part) { return dispatcher_.has_room(part.shard); }))
    return false;
  for (Dispatch& part : parts) dispatcher_.add(std::move(part));
  open_.emplace(request, std::move(open));
  return true;
}

// Builds the parts of a request, one per slot or per shard. The first part lists all involved
// shards in `needs`, so nothing is sent until all are up. That makes partial writes rare.
std::vector<Dispatch> Gathering::parts_of(Open& open) const {
  std::vector<Dispatch> parts;
  const auto add_part = [&](ShardId shard, std::string command) -> Dispatch& {
    Dispatch& part = parts.emplace_back(open.pattern);
    part.id.part = parts.size();
    part.shard = shard;
    part.command = std::move(command);
    parts.front().needs.set(shard.value());
    return part;
  };
  if (auto* split = std::get_if<SplitRequest>(&open.request)) {
    for (SplitRequest::Part& part : split->parts())
      add_part(shard_for(c_, part.slot), std::move(part.command)).route.slot = part.slot;
  } else {
    const auto& whole = std::get<WholeStoreRequest>(open.request);
    for (const ShardId shard : whole.shards())
      add_part(shard, open.command).how.slots = whole.slots_of(shard);
  }
  return parts;
}

std::optional<Gathering::Whole> Gathering::add(Dispatcher::Done part) {
  const Dispatch::Id id = part.dispatch.id;
  Open& open = open_.at(id.request);
  open.shards.set(part.dispatch.shard.value());
  std::optional<kv::Reply> reply;
  if (auto* split = std::get_if<SplitRequest>(&open.request)) {
    if (split->add(id.part - 1, std::move(part.completion.reply))) reply = split->outcome();
  } else {
    reply = add_of_shard(open, part.dispatch, std::move(part.completion.reply));
  }
  if (!reply) return std::nullopt;
  replica::Timings timings{.asked = open.pattern.since,
                           .execution = part.completion.timings.execution,
                           .command = replica::CommandBytes(std::move(open.command)),
                           .was_relayed = open.pattern.how.may_write && !reply->is_error()};
  Whole whole{{part.completion.key, std::move(*reply), std::move(timings)}, open.shards};
  if (auto* by_shard = std::get_if<WholeStoreRequest>(&open.request))
    whole.long_merge = by_shard->take_long_merge();
  open_.erase(id.request);
  return whole;
}

// Takes one shard's reply to a command on all keys. Returns the merged reply once all shards have
// replied. A refusal does not prove that nothing was written: a shard also refuses if it has
// executed the command and then finds that its slots have changed.
std::optional<kv::Reply> Gathering::add_of_shard(Open& open, const Dispatch& part,
                                                 kv::Reply reply) {
  auto& whole = std::get<WholeStoreRequest>(open.request);
  open.may_have_written |=
      open.pattern.how.may_write &&
      (!reply.is_error() || reply.refusal() || reply.is_error(resp::ErrorCode::kUnknownOutcome));
  if (!whole.add(part.shard, std::move(reply))) return std::nullopt;
  const kv::ReplyLimit reply_limit(
      kv::MemoryBudget{.request_bytes_max = config::memory_limits(c_.settings).request_bytes_max});
  reply = whole.outcome(c_, part.id.request);
  if (reply.refusal()) {
    whole = WholeStoreRequest(open.command, c_.services.router->owners());
    ++open.pattern.refusals;
    for (Dispatch& again : parts_of(open)) dispatcher_.add(std::move(again));
    dispatcher_.pause(open.pattern.since);
    return std::nullopt;
  }
  if (!open.may_have_written || !reply.is_error() || reply == kv::syntax_error()) return reply;
  return kv::Reply::error(resp::ErrorCode::kUnknownOutcome,
                          {"only some shards have executed the command: " +
                           std::get<kv::Reply::Error>(reply.value).text});
}

}  // namespace holdfast::frontend
