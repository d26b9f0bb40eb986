#include "node/moves/held_requests.hpp"

#include <algorithm>

#include "config/outage_time.hpp"
#include "kv/request/slot_guard.hpp"
#include "kv/shards/move_entries.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

namespace {

kv::Reply still_moving() {
  return kv::Reply::error(
      resp::ErrorCode::kClusterDown,
      {"the slot has not reached its shard in time; the command was not executed"});
}

}  // namespace

HeldRequests::HeldRequests(Context& node, Clients& clients)
    : node_(node), clients_(clients), topic_(node.own_writes.add()) {}

// Holds a new write if it could overtake a held request with the same slot or the same client. A
// script or transaction without declared keys is always held, because it may use any slot. Returns
// whether the write is held.
bool HeldRequests::take_while_resuming(replica::RequestKey key, const kv::Call& call) {
  kv::SlotGuard guard(state());
  guard.admits(call);
  const auto is_earlier = [&](const Held& held) { return held.key.client == key.client; };
  const bool waits = guard.slot() ? resuming_.contains(*guard.slot())
                                  : call.has(kv::flag::kRunsScript | kv::flag::kTransaction);
  if (!waits && std::ranges::none_of(queued_, is_earlier)) return false;
  queued_.push_back(
      {key, kv::encoded_command(kv::LoggedWords(call).words()), kHomeSlot, true, Instant::max()});
  return true;
}

bool HeldRequests::cancel_write(replica::RequestKey key) {
  for (std::deque<Held>* all : {&refused_, &queued_}) {
    const auto found = std::ranges::find(*all, key, &Held::key);
    if (found == all->end()) continue;
    found->reply = kv::Reply::null();
    return node_.has_work = true;
  }
  return false;
}

void HeldRequests::take_completions(std::span<replica::Completion> completions) {
  for (replica::Completion& completion : completions) {
    const auto slot =
        completion.reply.is_error() ? kv::moving_slot(completion.reply) : std::nullopt;
    if (!slot) continue;
    const bool is_for_log = completion.timings.was_in_log;
    if (is_for_log && !state().moves.is_fenced(node_.options.id, *slot) &&
        !resuming_.contains(*slot))
      continue;
    refused_.push_back({completion.key, std::string(completion.timings.command.view()), *slot,
                        is_for_log, node_.now() + node_.options.replica.request_timeout});
    completion = {{}, kv::Reply::null()};
  }
}

void HeldRequests::end_turn(Instant now) {
  std::vector<replica::Completion> answers;
  const auto release_all = [&](std::deque<Held>& all) {
    for (Held& held : std::exchange(all, {})) {
      if (!release(now, held, answers)) all.push_back(std::move(held));
    }
  };
  if (!refused_.empty()) release_all(refused_);
  if (has_resumed_) {
    release_all(queued_);
    resuming_ = {};
    has_resumed_.reset();
  }
  if (resuming_.empty()) resume();
  // Reply last, because complete() may re-enter this class with the client's next request.
  for (replica::Completion& answer : answers) clients_.complete(now, std::move(answer));
}

void HeldRequests::resume() {
  const kv::Moves& moves = state().moves;
  const auto fence = moves.fences.find(node_.options.id);
  if (fence == moves.fences.end() || !node_.replica.is_current()) return;
  resuming_ = fence->second;
  if (moves.outgoing && moves.is_unsettled(moves.outgoing->span.first, true))
    resuming_.remove(moves.outgoing->span);
  if (moves.incoming && moves.incoming->is_sealed) resuming_.remove(moves.incoming->span);
  if (resuming_.empty()) return;
  node_.own_writes.submit(topic_, kv::move_words(kv::ResumeSlots{resuming_}),
                          [this](const kv::Reply& reply) {
                            has_resumed_ = !reply.is_error();
                            node_.has_work = true;
                          });
}

bool HeldRequests::release(Instant now, Held& held, std::vector<replica::Completion>& answers) {
  if (!clients_.has_client(held.key.client)) return true;
  const bool is_settled = !state().moves.is_unsettled(held.slot, held.is_for_log);
  const bool is_due =
      held.is_for_log ? has_resumed_ && (held.slot == kHomeSlot || resuming_.contains(held.slot))
                      : is_settled;
  if (!held.reply && is_settled && held.slot != kHomeSlot)
    held.reply = kv::redirection(state(), held.slot);
  if (!held.reply && (now >= held.deadline || (is_due && held.is_for_log && !*has_resumed_)))
    held.reply = still_moving();
  if (held.reply) {
    answers.push_back({held.key,
                       std::move(*held.reply),
                       {.command = replica::CommandBytes(std::move(held.command))}});
    return true;
  }
  if (!is_due) return false;
  // A move holds a request for so long only if one of its shards has had an outage.
  const std::uint64_t client = held.key.client;
  const Instant held_since = held.deadline - node_.options.replica.request_timeout;
  if (held_since < now - config::far_outage_time(node_.options) &&
      !frontend::is_far_client(client) && clients_.state_of(client).has_hung_up)
    node_.replica.writes().withdraw(client);
  const auto words = kv::decoded_command(held.command);
  const kv::Call call = kv::parse_logged_call(words);
  held.is_for_log ? node_.replica.submit_write(node_.submission_time(), held.key, call)
                  : node_.replica.submit_read(node_.submission_time(), held.key, call);
  return node_.has_work = true;
}

Instant HeldRequests::next_deadline() const {
  return refused_.empty() ? Instant::max() : refused_.front().deadline;
}

}  // namespace holdfast::node
