#include "frontend/relay.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/planted.hpp"
#include "frontend/blocked_command.hpp"
#include "frontend/shard_checks.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/request/slot_guard.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {

namespace {

constexpr Duration kMirrorPatience = std::chrono::seconds(2);
constexpr Duration kRelayPauseMin = std::chrono::milliseconds(2);
constexpr Duration kRelayPauseMax = std::chrono::milliseconds(200);

}  // namespace

Relay* Relay::of(ConnectionContext& c) {
  if (!c.relay && is_relayed(c)) c.relay = std::make_shared<Relay>(c);
  return c.relay.get();
}

std::size_t Relay::unanswered() const {
  return c_.out.replies.waiting(ReplyQueue::Path::kRead) +
         c_.out.replies.waiting(ReplyQueue::Path::kLog);
}

bool Relay::must_wait(Route::Company company) {
  using enum Route::Company;
  if (unanswered() == 0) {
    version_ = tunnels().owners_version();
    is_alone_ = company == kNone;
    is_half_done_ = false;
    refused_since_ = {};
    return false;
  }
  if (planted(Bug::kRelayOvertakes) && company == kAny && !whole_ && mirrored_ == 0) return false;
  if (is_alone_ || company == kNone || version_ != tunnels().owners_version()) return true;
  return company == kLocal &&
         !std::ranges::all_of(lines_ | std::views::values, &RelayLine::is_idle);
}

bool Relay::take(std::uint64_t request, const kv::Call& call, const Route& route, bool may_write) {
  if (!route.is_for_all && shard_for(c_, route.slot) == c_.services.machine.shards().own)
    return false;
  kv::Call logged = call;
  if (route.is_for_all)
    logged.database = 0;  // FLUSHALL is the same in all, but only 0 is everywhere
  logged.sender = sender_of(c_.client, c_.services.machine.rules());
  Errand errand{.request = request,
                .command = kv::encoded_command(kv::LoggedWords(logged).words()),
                .slot = route.slot,
                .since = c_.now,
                .may_write = may_write,
                .is_slot_guessed = route.slot == kHomeSlot};
  if (BlockedCommand::may_wait(call)) set_blocked(request);
  std::size_t& all_bytes = c_.services.shared.relayed_bytes;
  const bool is_full = all_bytes >= c_.settings.replica.pending_bytes_max;
  errand.bytes = errand.command.size() + replica::kRequestOverheadBytes;
  bytes_ += errand.bytes;
  all_bytes += errand.bytes;
  if (is_full) {
    finish(std::move(errand),
           kv::Reply::error(
               resp::ErrorCode::kTryAgain,
               {"too many requests wait for other shards; the command was not executed"}));
    wake_in({});
  } else if (!send(errand)) {
    put_off(std::move(errand));
  }
  return true;
}

// A command for all keys is executed here only if it began before this node knew of a second shard.
void Relay::refuse_if_partial(replica::Completion& completion) const {
  const kv::Command& row = c_.out.replies.row_of(completion.key.request);
  if (row.reach != kv::Reach::kAllKeys || completion.reply.is_error() || !is_relayed(c_)) return;
  const auto words = kv::decoded_command(completion.timings.command);
  const kv::Call call = words.empty() ? kv::Call() : kv::parse_logged_call(words);
  if (call.row == nullptr || !covers_all_shards(call, call.database) ||
      c_.services.machine.shards().hidden_slots().empty())
    return;
  completion.reply = kv::Reply::error(
      row.is_write() ? resp::ErrorCode::kUnknownOutcome : resp::ErrorCode::kClusterDown,
      {"slots have moved to a new shard during the command; send it again"});
}

bool Relay::take_back(replica::Completion& completion) {
  refuse_if_partial(completion);
  const bool is_refusal = completion.reply.is_error() && kv::moved_slot(completion.reply) &&
                          !c_.client.takes_one_shard();
  if (!is_refusal && (put_off_.empty() || completion.reply.is_error())) return false;
  const auto words = kv::decoded_command(completion.timings.command);
  if (words.empty()) return false;
  const kv::Call call = kv::parse_logged_call(words);
  const auto slot = route_of(c_, call).slot;
  const bool may_write = call.outer() != nullptr && call.outer()->is_write();
  if (!is_refusal) return note_executed(completion.key.request, slot, may_write), false;
  if (BlockedCommand::may_wait(call)) set_blocked(completion.key.request);
  const Instant asked = completion.timings.asked;
  note_refusal({.request = completion.key.request,
                .command = std::move(completion.timings.command),
                .slot = slot,
                .since = asked > Instant() ? asked : c_.now,
                .may_write = may_write,
                .is_slot_guessed = slot.value_or(kHomeSlot) == kHomeSlot},
               completion.reply);
  return true;
}

// A request for this node's own shard goes through a tunnel, too, if the relay has taken it.
bool Relay::send(Errand& errand) {
  if (!errand.slot) return send_to_all(errand);
  RelayLine& line = line_to(shard_for(c_, errand.slot));
  if (!line.prepare()) return false;
  line.send(std::move(errand));
  return true;
}

bool Relay::send_to_all(Errand& errand) {
  WholeStoreRequest whole(errand.command, tunnels().owners());
  const auto is_ready = [this](ShardId shard) { return line_to(shard).prepare(); };
  if (!std::ranges::all_of(whole.shards(), is_ready)) return false;
  for (const ShardId shard : whole.shards()) line_to(shard).send(errand, whole.slots_of(shard));
  whole_ = std::move(whole);
  return true;
}

void Relay::put_off(Errand errand) {
  is_alone_ = true;
  if (refused_since_ == Instant()) refused_since_ = c_.now;
  wake_in(std::clamp<Duration>((c_.now - refused_since_) / 4, kRelayPauseMin, kRelayPauseMax));
  const std::uint64_t request = errand.request;
  put_off_.emplace(request, std::move(errand));
}

// The requests behind one that has waited for a shard in vain don't wait again.
void Relay::send_again() {
  const Duration patience = c_.settings.replica.request_timeout;
  const bool has_news =
      std::exchange(version_, tunnels().owners_version()) != tunnels().owners_version();
  if (has_news) refused_since_ = c_.now;
  may_retry_ = false;
  for (auto& [request, errand] : std::exchange(put_off_, {})) {
    const ShardId shard = shard_for(c_, errand.slot);
    if (errand.is_overtaken) {
      give_up(std::move(errand), "the slot has changed its shard twice");
    } else if (c_.now - refused_since_ >= patience) {
      give_up(std::move(errand), "a shard is down, or has not got its slots in time");
    } else if (send(errand)) {
      continue;
    } else if (errand.slot && line_to(shard).down_time() >= patience) {
      give_up(std::move(errand), "shard " + std::to_string(shard.value()) + " is down");
    } else {
      put_off(std::move(errand));
    }
  }
}

void Relay::go_on() {
  for (RelayLine& line : lines_ | std::views::values) line.confirm(!put_off_.empty());
  const bool are_all_back = !put_off_.empty() && unanswered() == put_off_.size();
  if (are_all_back && (may_retry_ || version_ != tunnels().owners_version())) send_again();
  if (mirrored_ == 0 || unanswered() > 1) return;
  for (RelayLine& line : lines_ | std::views::values) {
    if (line.is_idle()) continue;
    if (c_.now < mirror_due_) return wake_in(mirror_due_ - c_.now);
    line.begin_gap();
  }
  c_.out.replies.complete(std::exchange(mirrored_, 0), kv::Reply::null());
  c_.write_replies();
}

void Relay::handle(const TunnelEvent& event) {
  if (event.kind == TunnelEvent::Kind::kWake) {
    may_retry_ = true;
    wakes_at_ = {};
    return open_mirrors(true);
  }
  for (RelayLine& line : lines_ | std::views::values) {
    if (line.tunnel() != event.tunnel) continue;
    reading_ = &line;
    if (event.kind == TunnelEvent::Kind::kBytes) return line.receive(event.bytes);
    for (RelayLine::Answer& answer : line.end(event.kind)) note_answer(std::move(answer));
    if (mirror::is_needed(c_)) wake_in(kRelayPauseMax);
    return;
  }
}

std::optional<replica::Completion> Relay::next_reply() {
  while (finished_.empty() && reading_ != nullptr) {
    auto answer = reading_->next_answer();
    if (answer) note_answer(std::move(*answer));
    if (!answer) reading_ = nullptr;
  }
  if (finished_.empty()) return std::nullopt;
  replica::Completion completion = std::move(finished_.front());
  finished_.pop_front();
  if (completion.key.request == blocked_) set_blocked(0);
  return completion;
}

void Relay::note_answer(RelayLine::Answer answer) {
  auto& [errand, outcome] = answer;
  if (!errand.slot) {
    is_half_done_ |= errand.may_write && !outcome.reply.is_error();
    if (!whole_->add(std::move(outcome))) return;
    outcome = std::exchange(whole_, {})->outcome(c_.services.process.unix_time_us());
    // A shard whose slots have changed may have executed the command, unless it is malformed.
    if (is_half_done_ && outcome.reply.is_error() && outcome.reply != kv::syntax_error())
      return give_up(std::move(errand), std::get<kv::Reply::Error>(outcome.reply.value).text);
  }
  if (outcome.is_refusal) {
    // A command that has waited long was at the right shard until now.
    if (errand.request == blocked_ && c_.now - refused_since_ > c_.settings.replica.request_timeout)
      refused_since_ = {};
    if (!outcome.command.empty()) errand.command = std::move(outcome.command);
    return note_refusal(std::move(errand), outcome.reply);
  }
  if (!outcome.reply.is_error()) note_executed(errand.request, errand.slot, errand.may_write);
  finish(std::move(errand), std::move(outcome.reply));
}

// MOVED names a slot of the home shard for the other databases, unless that shard has none.
void Relay::note_refusal(Errand errand, const kv::Reply& refusal) {
  if (const auto moved = kv::moved_slot(refusal); moved && errand.is_slot_guessed) {
    errand.slot = moved->owner == kHomeShard ? kHomeSlot : moved->slot;
    may_retry_ |= refused_since_ == Instant();
  }
  put_off(std::move(errand));
  if (c_.client.closing) client_is_gone();
}

void Relay::note_executed(std::uint64_t request, std::optional<std::uint16_t> slot,
                          bool may_write) {
  for (Errand& earlier : put_off_ | std::views::values) {
    earlier.is_overtaken |= earlier.request < request && earlier.slot == slot &&
                            (may_write || earlier.may_write) && !planted(Bug::kRelayOvertakes);
  }
}

void Relay::finish(Errand errand, kv::Reply reply) {
  bytes_ -= errand.bytes;
  c_.services.shared.relayed_bytes -= errand.bytes;
  replica::Timings timings{.asked = errand.since,
                           .command = std::move(errand.command),
                           .was_relayed = errand.may_write && !reply.is_error()};
  finished_.push_back({{c_.client.id, errand.request}, std::move(reply), std::move(timings)});
}

void Relay::give_up(Errand errand, const std::string& reason) {
  finish(std::move(errand),
         is_half_done_ ? kv::Reply::error(resp::ErrorCode::kUnknownOutcome,
                                          {"only some shards have executed the command: " + reason})
                       : kv::Reply::error(resp::ErrorCode::kClusterDown,
                                          {reason + "; the command was not executed"}));
  wake_in({});
}

void Relay::set_blocked(std::uint64_t request) {
  blocked_ = request;
  c_.is_blocked = request != 0;
}

void Relay::end_wait(kv::Reply reply) {
  if (auto waiting = put_off_.extract(blocked_)) {
    finish(std::move(waiting.mapped()), std::move(reply));
    return wake_in({});
  }
  for (const RelayLine& line : lines_ | std::views::values) {
    if (line.ends_with(blocked_)) tunnels().end_wait(line.tunnel(), reply);
  }
}

// The guest replies if it has just found something. Otherwise it ends, which counts as a refusal.
void Relay::client_is_gone() {
  if (!is_blocked()) return;
  c_.client.closing = true;
  for (const RelayLine& line : lines_ | std::views::values) {
    if (line.ends_with(blocked_)) tunnels().end_of_input(line.tunnel());
  }
  if (put_off_.erase(blocked_) == 0) return;
  c_.out.replies.drop_last();
  set_blocked(0);
}

void Relay::await_mirror(const kv::Command& row) {
  mirrored_ = c_.out.replies.expect(ReplyQueue::Path::kRead, {.silent = true}, 0, row);
  mirror_due_ = c_.now + kMirrorPatience;
}

void Relay::mirror(const kv::Command& row, kv::Args words) {
  for (auto& [shard, line] : lines_) {
    if (row.name == "reset") {
      line.send_mirror(mirror::of_reset());
    } else if (row.name == "client|tracking") {
      line.send_mirror(mirror::of_tracking(c_, shard));
    } else if (shard != c_.services.machine.shards().own) {
      line.send_mirror({kv::encoded_command(words)});
    }
  }
  open_mirrors(false);
}

void Relay::open_mirrors(bool is_late) {
  if (!mirror::is_needed(c_) || c_.client.takes_one_shard()) return;
  const kv::ShardState& state = c_.services.machine.shards();
  for (const ShardId shard : state.groups | std::views::keys) {
    if (shard == state.own || line_to(shard).tunnel() != 0) continue;
    if (is_late) line_to(shard).begin_gap();
    line_to(shard).prepare();
  }
}

void Relay::wake_in(Duration time) {
  if (wakes_at_ != Instant() && wakes_at_ <= c_.now + time) return;
  wakes_at_ = c_.now + time;
  tunnels().wake_at(c_.client.id, wakes_at_);
}

}  // namespace holdfast::frontend
