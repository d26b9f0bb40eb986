#include "frontend/compat/relay.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/patience.hpp"
#include "base/planted.hpp"
#include "frontend/requests/blocked_command.hpp"
#include "frontend/requests/shard_checks.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/request/slot_guard.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {

namespace {

constexpr Duration kMirrorPatience = std::chrono::seconds(2);
constexpr Duration kRelayPauseMin = std::chrono::milliseconds(2);
constexpr Duration kRelayPauseMax = std::chrono::milliseconds(200);

bool may_have_effect(const kv::Reply& reply) {
  return !reply.is_error() || reply.is_error(resp::ErrorCode::kUnknownOutcome);
}

}  // namespace

void Relay::retire() {
  for (const RelayLine& line : lines_ | std::views::values) tunnels().close(line.tunnel());
}

bool Relay::admits(const ClientCall& call) {
  if (lines_.empty() && !is_routed(c_)) return true;
  if (call.is(LocalCommand::Kind::kExec) || call.is_exec_in_once())
    return !must_wait(route_of(c_, c_.client.transaction));
  if (call.is_on_data()) return !must_wait(route_of(c_, call));
  const LocalCommand& command = *call.local;
  if (!command.is_mirrored && command.spec.channels == kv::Channels::kNone) return true;
  if (must_wait({.ordering = Route::Ordering::kAlone})) return false;
  mirrored_ = c_.out.replies.expect(ReplyQueue::Path::kRead, {.silent = true}, 0, command.spec);
  mirror_due_ = c_.now + stretched(kMirrorPatience);
  return true;
}

// Notes the source in an EVAL, and turns an EVALSHA into an EVAL if its shard may lack the script.
// A session would take the two forms for different requests.
void Relay::rewrite(kv::Call& call, std::vector<std::string_view>& words) {
  if (!call.has(kv::flag::kRunsScript) || !is_routed(c_)) return;
  ScriptSources& sources = c_.services.shared.script_sources;
  sources.note_flushes(c_.services.machine.shards().script_flushes);
  const ShardId shard = shard_for(c_, route_of(c_, call).slot);
  if (call.row->name == "eval") sources.remember(call.args[1], shard, c_.settings.maxmemory);
  if (call.row->name != "evalsha" || call.once) return;
  std::vector<std::string_view> eval(call.args.begin(), call.args.end());
  eval[0] = "eval";
  const kv::User* user = c_.services.machine.users().find(c_.client.user);
  if (c_.client.is_restricted && (user == nullptr || user->check(kv::parse_call(eval)))) return;
  const std::string* source = sources.take_for(call.args[1], shard);
  if (source == nullptr) return;
  eval[1] = *source;
  words = std::move(eval);
  call.words = call.args = words;
  call.row = kv::parse_call(words).row;
}

bool Relay::must_wait(const Route& route) {
  const bool is_alone = route.ordering == Route::Ordering::kAlone;
  if (unanswered() == 0) {
    version_ = router().owners_version();
    is_alone_ = is_alone;
    is_half_done_ = false;
    refused_since_ = {};
    return false;
  }
  if (is_alone_ || is_alone || version_ != router().owners_version()) return true;
  return !route.slot && !std::ranges::all_of(lines_ | std::views::values, &RelayLine::is_idle);
}

bool Relay::take(std::uint64_t request, kv::Call& call, bool may_write) {
  if (may_write) rewrite(call, with_script_);
  const Route route = route_of(c_, call);
  const bool is_for_all = route.parts == Route::Parts::kByShard;
  if (!is_for_all && shard_for(c_, route.slot) == c_.services.machine.shards().own) return false;
  kv::Call logged = call;
  if (is_for_all) logged.database = 0;  // FLUSHALL is the same in all, but only 0 is everywhere
  logged.sender = sender_of(c_.client, c_.services.machine.rules());
  ForwardedRequest forwarded{.request = request,
                             .command = kv::encoded_command(kv::LoggedWords(logged).words()),
                             .slot = route.slot,
                             .since = c_.now,
                             .may_write = may_write,
                             .is_slot_guessed = route.slot == kHomeSlot};
  if (BlockedCommand::may_wait(call)) set_blocked(request);
  std::size_t& all_bytes = c_.services.shared.forwarded_bytes;
  const bool is_full = all_bytes >= c_.settings.replica.pending_bytes_max;
  forwarded.bytes = forwarded.command.size() + replica::kRequestOverheadBytes;
  bytes_ += forwarded.bytes;
  all_bytes += forwarded.bytes;
  if (is_full) {
    finish(std::move(forwarded),
           kv::Reply::error(
               resp::ErrorCode::kTryAgain,
               {"too many requests wait for other shards; the command was not executed"}));
    wake_in({});
  } else if (!send(forwarded)) {
    put_off(std::move(forwarded));
  }
  return true;
}

bool Relay::take_back(replica::Completion& completion) {
  refuse_if_partial(c_, completion);
  const bool is_refusal = completion.reply.is_error() && kv::moved_slot(completion.reply) &&
                          !c_.client.takes_one_shard();
  if (!is_refusal && (put_off_.empty() || !may_have_effect(completion.reply))) return false;
  const auto words = kv::decoded_command(completion.timings.command.view());
  if (words.empty()) return false;
  const kv::Call call = kv::parse_logged_call(words);
  const auto slot = route_of(c_, call).slot;
  const bool may_write = call.outer() != nullptr && call.outer()->is_write();
  if (!is_refusal) return note_executed(completion.key.request, slot, may_write), false;
  if (BlockedCommand::may_wait(call)) set_blocked(completion.key.request);
  const Instant asked = completion.timings.asked;
  note_refusal({.request = completion.key.request,
                .command = std::string(completion.timings.command.view()),
                .slot = slot,
                .since = asked > Instant() ? asked : c_.now,
                .may_write = may_write,
                .is_slot_guessed = slot.value_or(kHomeSlot) == kHomeSlot},
               completion.reply);
  return true;
}

// A request for this node's own shard goes through a tunnel, too, if the relay has taken it.
bool Relay::send(ForwardedRequest& forwarded) {
  if (!forwarded.slot) return send_to_all(forwarded);
  RelayLine& line = line_to(shard_for(c_, forwarded.slot));
  if (!line.prepare()) return false;
  line.send(std::move(forwarded));
  return true;
}

bool Relay::send_to_all(ForwardedRequest& forwarded) {
  WholeStoreRequest whole(forwarded.command, router().owners());
  const auto is_ready = [this](ShardId shard) { return line_to(shard).prepare(); };
  if (!std::ranges::all_of(whole.shards(), is_ready)) return false;
  for (const ShardId shard : whole.shards()) line_to(shard).send(forwarded, whole.slots_of(shard));
  whole_ = std::move(whole);
  return true;
}

void Relay::put_off(ForwardedRequest forwarded) {
  is_alone_ = true;
  if (refused_since_ == Instant()) refused_since_ = c_.now;
  wake_in(std::clamp<Duration>((c_.now - refused_since_) / 4, kRelayPauseMin, kRelayPauseMax));
  const std::uint64_t request = forwarded.request;
  put_off_.emplace(request, std::move(forwarded));
}

// The requests behind one that has waited for a shard in vain don't wait again.
void Relay::send_again() {
  const Duration patience = c_.settings.replica.request_timeout;
  const bool has_news =
      std::exchange(version_, router().owners_version()) != router().owners_version();
  if (has_news) refused_since_ = c_.now;
  may_retry_ = false;
  for (auto& [request, forwarded] : std::exchange(put_off_, {})) {
    const ShardId shard = shard_for(c_, forwarded.slot);
    if (forwarded.is_overtaken) {
      give_up(std::move(forwarded), "a later command for its slot may have come first");
    } else if (c_.now - refused_since_ >= patience) {
      give_up(std::move(forwarded), "a shard is down, or has not got its slots in time");
    } else if (send(forwarded)) {
      continue;
    } else if (forwarded.slot && line_to(shard).down_time() >= patience) {
      give_up(std::move(forwarded), "shard " + std::to_string(shard.value()) + " is down");
    } else {
      put_off(std::move(forwarded));
    }
  }
}

void Relay::go_on() {
  for (RelayLine& line : lines_ | std::views::values) line.confirm(!put_off_.empty());
  const bool are_all_back = !put_off_.empty() && unanswered() == put_off_.size();
  if (are_all_back && (may_retry_ || version_ != router().owners_version())) send_again();
  if (mirrored_ == 0 || unanswered() > 1) return;
  for (RelayLine& line : lines_ | std::views::values) {
    if (line.is_idle()) continue;
    if (c_.now < mirror_due_) return wake_in(mirror_due_ - c_.now);
    line.begin_gap();
  }
  c_.out.replies.complete(std::exchange(mirrored_, 0), kv::Reply::null());
  c_.write_replies();
}

void Relay::wake() {
  may_retry_ = true;
  wakes_at_ = {};
  open_mirrors(true);
}

void Relay::handle(const TunnelEvent& event) {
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
  auto& [forwarded, outcome] = answer;
  if (!forwarded.slot) {
    is_half_done_ |= forwarded.may_write && !outcome.reply.is_error();
    if (outcome.is_refusal) outcome.reply = kv::Reply::refused({kv::Refusal::Kind::kOutOfOrder});
    if (!whole_->add(std::move(outcome.reply))) return;
    outcome = {std::exchange(whole_, {})->outcome(c_.services.process.unix_time_us())};
    if (outcome.reply.refusal()) outcome = {kv::Reply::null(), true};
    // A shard whose slots have changed may have executed the command, unless it is malformed.
    if (is_half_done_ && outcome.reply.is_error() && outcome.reply != kv::syntax_error())
      return give_up(std::move(forwarded), std::get<kv::Reply::Error>(outcome.reply.value).text);
  }
  if (outcome.is_refusal) {
    // A command that has waited long was at the right shard until now.
    if (forwarded.request == blocked_ &&
        c_.now - refused_since_ > c_.settings.replica.request_timeout)
      refused_since_ = {};
    if (!outcome.command.empty()) forwarded.command = std::move(outcome.command);
    return note_refusal(std::move(forwarded), outcome.reply);
  }
  if (may_have_effect(outcome.reply))
    note_executed(forwarded.request, forwarded.slot, forwarded.may_write);
  finish(std::move(forwarded), std::move(outcome.reply));
}

// MOVED names a slot of the home shard for the other databases, unless that shard has none.
void Relay::note_refusal(ForwardedRequest forwarded, const kv::Reply& refusal) {
  if (const auto moved = kv::moved_slot(refusal); moved && forwarded.is_slot_guessed) {
    forwarded.slot = moved->owner == kHomeShard ? kHomeSlot : moved->slot;
    may_retry_ |= refused_since_ == Instant();
  }
  put_off(std::move(forwarded));
  if (c_.client.closing) client_is_gone();
}

void Relay::note_executed(std::uint64_t request, std::optional<std::uint16_t> slot,
                          bool may_write) {
  for (ForwardedRequest& earlier : put_off_ | std::views::values) {
    earlier.is_overtaken |=
        earlier.request < request && earlier.slot == slot && (may_write || earlier.may_write);
  }
}

void Relay::finish(ForwardedRequest forwarded, kv::Reply reply) {
  bytes_ -= forwarded.bytes;
  c_.services.shared.forwarded_bytes -= forwarded.bytes;
  replica::Timings timings{.asked = forwarded.since,
                           .command = replica::CommandBytes(std::move(forwarded.command)),
                           .was_relayed = forwarded.may_write && !reply.is_error()};
  finished_.push_back({{c_.client.id, forwarded.request}, std::move(reply), std::move(timings)});
}

void Relay::give_up(ForwardedRequest forwarded, const std::string& reason) {
  finish(std::move(forwarded),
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

void Relay::end_wait(const kv::Reply& reply) {
  if (auto waiting = put_off_.extract(blocked_)) {
    finish(std::move(waiting.mapped()), reply);
    return wake_in({});
  }
  for (const RelayLine& line : lines_ | std::views::values) {
    if (line.ends_with(blocked_)) tunnels().end_wait(line.tunnel(), reply);
  }
}

// The guest replies if it has just found something. Otherwise it ends, which counts as a refusal.
void Relay::client_is_gone() {
  if (blocked_ == 0) return;
  c_.client.closing = true;
  for (const RelayLine& line : lines_ | std::views::values) {
    if (line.ends_with(blocked_)) tunnels().end_of_input(line.tunnel());
  }
  if (put_off_.erase(blocked_) == 0) return;
  c_.out.replies.drop_last();
  set_blocked(0);
}

void Relay::listening_changed(const LocalCommand& command, kv::Args words, kv::Args /*names*/) {
  const kv::Command& row = command.spec;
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
  router().wake_at(c_.client.id, wakes_at_);
}

}  // namespace holdfast::frontend
