#include "frontend/shards/dispatcher.hpp"

#include <algorithm>
#include <ranges>

#include "config/outage_time.hpp"
#include "frontend/replies/reply_writer.hpp"
#include "frontend/shards/whole_store.hpp"
#include "kv/core/text.hpp"
#include "kv/request/rights.hpp"
#include "kv/request/routed_request.hpp"
#include "kv/request/slot_guard.hpp"
#include "kv/state/scripts.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

constexpr Duration kDispatchPauseMin = std::chrono::milliseconds(2);
constexpr Duration kDispatchPauseMax = std::chrono::milliseconds(200);
// A request's first few refusals, up to this many, are retried even after its timeout. A shard may
// hold a request for the whole timeout, and only then redirect it.
constexpr int kRefusalsAfterTimeout = 3;
constexpr std::string_view kNoScript = "NOSCRIPT No matching script. Please use EVAL.";

bool is_try(const Dispatch& dispatch) {
  return dispatch.how.kind != FarRequest::Kind::kRead &&
         dispatch.how.kind != FarRequest::Kind::kLog;
}

// Whether the reply says that the shard lacks the script of an EVALSHA. A request that goes through
// the log reports this by a kv::Refusal, and a read by the ordinary NOSCRIPT error.
bool lacks_script(const Dispatch& dispatch, const kv::Reply& reply) {
  if (!dispatch.has_scripts || !reply.is_error()) return false;
  if (dispatch.how.kind == FarRequest::Kind::kRead)
    return reply == kv::Reply::error(std::string(kNoScript));
  return reply.refusal().kind == kv::Refusal::Kind::kScriptMissing;
}

std::vector<std::string_view> known_scripts_of(const ConnectionContext& c,
                                               const Dispatch& dispatch) {
  const auto words = kv::decoded_command(dispatch.command);
  std::vector<std::string_view> sources;
  for (const std::string_view hash : kv::needed_scripts(kv::parse_logged_call(words))) {
    const std::string* source = find_script(c, hash);
    if (source != nullptr && std::ranges::count(sources, *source) == 0)
      sources.emplace_back(*source);
  }
  return sources;
}

}  // namespace

const std::string* find_script(const ConnectionContext& c, std::string_view hash) {
  ScriptSources& sources = c.services.shared.script_sources;
  sources.note_flushes(c.services.machine.shards().script_flushes);
  const std::string* source = sources.find(kv::lower_case(hash));
  return source != nullptr ? source : c.services.machine.kept_scripts().find_source(hash);
}

Dispatcher::~Dispatcher() {
  for (Dispatch& dispatch : open_ | std::views::values) count_bytes(dispatch, 0);
}

bool Dispatcher::may_add(const Route& route) const {
  if (open_.empty()) return true;
  const bool is_alone = route.ordering == Route::Ordering::kAlone ||
                        open_.begin()->second.route.ordering == Route::Ordering::kAlone;
  return !is_alone && unsent_.empty() && !must_follow(route);
}

bool Dispatcher::must_follow(const Route& route) const {
  if (under_way_ == 0) return false;
  if (has_refusal_ || version_ != router().owners_version()) return true;
  const ShardId shard = shard_for(c_, route.slot);
  const auto line = lines_.find(shard);
  const bool is_used = line != lines_.end() && line->second.requests > 0;
  if (is_used && line->second.epochs_opened != router().epochs_opened(shard)) return true;
  if (route.ordering != Route::Ordering::kAfterWrites) return false;
  return writes_ > (is_used ? line->second.writes : 0);
}

bool Dispatcher::follows_doubt(const Route& route) const {
  return route.ordering != Route::Ordering::kBySlot &&
         std::ranges::any_of(unknown_at_, [&](ShardId shard) {
           return shard != shard_for(c_, route.slot) && router().is_in_doubt(shard);
         });
}

void Dispatcher::end_pipeline() {
  unknown_at_.clear();
  for (Line& line : lines_ | std::views::values) line.down_since.reset();
}

bool Dispatcher::has_room(ShardId shard) const {
  const SharedState& shared = c_.services.shared;
  const std::size_t limit = c_.settings.replica.pending_bytes_max;
  return shared.forwarded_bytes < limit || is_own(shard) ||
         shared.forwarded_bytes_by_shard[shard.value()] <
             limit / c_.services.machine.shards().groups.size();
}

void Dispatcher::count_bytes(Dispatch& dispatch, std::size_t bytes) {
  const std::size_t growth = bytes - std::exchange(dispatch.bytes, bytes);
  c_.services.shared.forwarded_bytes += growth;
  c_.services.shared.forwarded_bytes_by_shard[dispatch.shard.value()] += growth;
}

std::string Dispatcher::add_submitted(Dispatch dispatch) {
  const Dispatch::Id id = dispatch.id;
  dispatch.shard = c_.services.machine.shards().own;
  return note_sent(open_.emplace_hint(open_.end(), id, std::move(dispatch))->second).encoded();
}

void Dispatcher::add(Dispatch dispatch) {
  const Dispatch::Id id = dispatch.id;
  open_.emplace_hint(open_.end(), id, std::move(dispatch));
  unsent_.insert(unsent_.end(), id);
}

void Dispatcher::pause(Instant since) {
  if (retry_at_ > c_.now) return;
  retry_at_ =
      c_.now + std::clamp<Duration>((c_.now - since) / 4, kDispatchPauseMin, kDispatchPauseMax);
  router().wake_at(c_.client.id, retry_at_);
}

void Dispatcher::send_due() {
  while (!unsent_.empty() && c_.now >= retry_at_) {
    Dispatch& next = open_.at(*unsent_.begin());
    // A read waits while the client's output buffer is full, and its timeout restarts afterwards.
    const bool is_unread =
        next.how.kind == FarRequest::Kind::kRead && c_.out.bytes.size() >= c_.output_bytes_max();
    if (std::exchange(next.awaits_client, is_unread)) next.since = c_.now;
    if (is_unread || must_follow(next.route) || !try_send(next)) return;
  }
}

// Returns false if the request is still unsent.
bool Dispatcher::try_send(Dispatch& dispatch) {
  const Duration timeout = c_.settings.replica.request_timeout;
  const Dispatch::Id id = dispatch.id;
  count_bytes(dispatch, 0);
  withdraw_after_outage(dispatch);  // the slot may have left the shard at which it has waited
  if (dispatch.how.slots == 0) dispatch.shard = shard_for(c_, dispatch.route.slot);
  count_bytes(dispatch, dispatch.command.size() + replica::kRequestOverheadBytes);
  const bool is_local = is_own(dispatch.shard);
  withdraw_after_outage(dispatch);
  // A request is still unsent after so long only if a shard has had an outage, such as in a move.
  if (c_.client.has_hung_up && c_.now - dispatch.since > config::far_outage_time(c_.settings))
    c_.withdraw_writes();

  if (dispatch.how.may_write && c_.client.has_hung_up && c_.client.are_writes_withdrawn) {
    give_up(id.request, "the client has closed its connection, and a node has stalled or is down");
  } else if (dispatch.is_overtaken) {
    give_up(id.request, "its shard has changed, and a later command for its slot came first");
  } else if (dispatch.refusals > kRefusalsAfterTimeout && c_.now - dispatch.since >= timeout) {
    give_up(id.request, "a shard is down, or has not got its slots in time");
  } else if (follows_doubt(dispatch.route)) {
    give_up(id.request, "an earlier write of this pipeline may still be executed");
  } else if (is_local && is_try(dispatch)) {
    finish(id, {{}, kv::moved_to({0, dispatch.shard})});
  } else if (dispatch.how.slots != 0 &&
             dispatch.how.slots != router().owners().digest_of(dispatch.shard)) {
    finish(id, {{}, kv::Reply::refused({kv::Refusal::Kind::kOutOfOrder})});
  } else if (auto refusal = is_local
                                ? refuse_for_slots(c_.services.machine.shards(), dispatch.how.slots)
                                : std::nullopt) {
    finish(id, {{}, std::move(*refusal)});
  } else if (const ShardId down = find_unready(dispatch)) {
    // The timeout starts with the first request that had to wait for the shard `down`. Otherwise
    // each request of a pipeline would wait for a full timeout of its own.
    std::optional<Instant>& down_since = lines_[down].down_since;
    down_since = down_since.value_or(dispatch.since);
    if (c_.now - *down_since < timeout) {
      pause(dispatch.since);
      return false;
    }
    give_up(id.request, "shard " + std::to_string(down.value()) + " is down");
  } else {
    unsent_.erase(id);
    submit(dispatch, note_sent(dispatch));
  }
  return true;
}

// While this request waited for a shard in outage, the client of a closed connection may have
// repeated its writes at another node. A read counts too, because writes may wait behind it.
void Dispatcher::withdraw_after_outage(const Dispatch& dispatch) {
  const ClientState& client = c_.client;
  if (!client.has_hung_up) return;
  for (const ShardId shard : c_.services.machine.shards().groups | std::views::keys) {
    const bool is_needed = shard == dispatch.shard || dispatch.needs[shard.value()];
    if (is_needed && !is_own(shard) && router().had_outage_since(shard, client.waits_since))
      return c_.withdraw_writes();
  }
}

// Returns a shard that the request needs, but that is not ready. Returns zero if all are ready.
ShardId Dispatcher::find_unready(const Dispatch& dispatch) {
  const ShardId own = c_.services.machine.shards().own;
  if (!doubtful_.empty() && !router().is_in_doubt(own)) doubtful_ = {};
  if (dispatch.shard != own && dispatch.route.slot && doubtful_.contains(*dispatch.route.slot))
    return own;
  const bool is_stale_read =
      dispatch.how.kind == FarRequest::Kind::kRead && dispatch.how.max_stale > Duration();
  const auto is_ready = [&](ShardId shard) {
    return shard == own || router().prepare(c_.client.id, shard, is_stale_read);
  };
  ShardId unready = is_ready(dispatch.shard) ? ShardId() : dispatch.shard;
  for (std::size_t number = 1; dispatch.needs.any() && number <= kShardsMax; ++number) {
    if (dispatch.needs[number] && !is_ready(ShardId(number))) unready = ShardId(number);
  }
  return unready;
}

kv::Routing Dispatcher::note_sent(Dispatch& dispatch) {
  if (under_way_++ == 0) {
    version_ = router().owners_version();
    has_refusal_ = false;
  }
  Line& line = lines_[dispatch.shard];
  const bool is_first = line.requests == 0;
  if (is_first) {
    line = {.refusals = router().refusals(dispatch.shard),
            .epochs_opened = router().epochs_opened(dispatch.shard),
            .down_since = {}};
  }
  ++line.requests;
  line.writes += dispatch.how.may_write ? 1 : 0;
  writes_ += dispatch.how.may_write ? 1 : 0;
  if (dispatch.how.kind != FarRequest::Kind::kLog) return {};

  kv::Routing routing{.flush_id = dispatch.flush_id, .checks_scripts = dispatch.has_scripts};
  if (!is_first && (line.is_ordered || dispatch.route.ordering == Route::Ordering::kAfterWrites))
    routing.refusals_max = line.refusals;
  line.is_ordered |= routing.refusals_max.has_value() || routing.checks_scripts;
  if (dispatch.brings_scripts) {
    routing.scripts = known_scripts_of(c_, dispatch);
    routing.script_flushes = c_.services.machine.shards().script_flushes;
  }
  return routing;
}

void Dispatcher::note_back(const Dispatch& dispatch) {
  Line& line = lines_[dispatch.shard];
  --under_way_;
  --line.requests;
  line.writes -= dispatch.how.may_write ? 1 : 0;
  writes_ -= dispatch.how.may_write ? 1 : 0;
}

void Dispatcher::submit(const Dispatch& dispatch, const kv::Routing& routing) {
  const replica::RequestKey key{c_.client.id, dispatch.id.packed()};
  FarRequest how = dispatch.how;
  how.command = dispatch.command;
  if (!is_own(dispatch.shard)) {
    if (how.may_write) c_.client.note_write_at(dispatch.shard);
    return router().forward(dispatch.shard, key, how, routing);
  }

  const auto words = kv::decoded_command(dispatch.command);
  const std::string marker = routing.encoded();
  kv::Call call = kv::parse_logged_call(words);
  call.routing = marker;
  call.is_no_touch = how.is_no_touch;
  if (how.kind == FarRequest::Kind::kLog) return c_.services.replica.submit(key, Write{call});
  const auto encode = how.long_read_protocol ? encoder_for(*how.long_read_protocol) : nullptr;
  c_.services.replica.submit(key, Read{call, how.max_stale, encode});
}

bool Dispatcher::withdraw(Dispatch::Id id) {
  std::erase_if(done_, [&](const Done& done) { return done.dispatch.id == id; });
  const auto found = open_.find(id);
  if (found == open_.end()) return true;
  if (unsent_.erase(id) == 0) {
    if (found->second.how.may_write) return false;
    note_back(found->second);
  }
  count_bytes(found->second, 0);
  open_.erase(found);
  return true;
}

bool Dispatcher::receive(replica::Completion& completion) {
  const auto found = open_.find(Dispatch::Id::unpack(completion.key.request));
  if (found == open_.end() || unsent_.contains(found->first)) return false;
  Dispatch& dispatch = found->second;
  kv::Reply& reply = completion.reply;
  note_back(dispatch);
  withdraw_after_outage(dispatch);
  if (is_own(dispatch.shard)) {
    if (auto refusal = refuse_for_slots(c_.services.machine.shards(), dispatch.how.slots))
      reply = std::move(*refusal);
  }
  if ((reply.refusal() && dispatch.how.slots == 0) || lacks_script(dispatch, reply) ||
      is_early_read(dispatch)) {
    note_refusal(dispatch, completion);
  } else {
    note_executed(dispatch, reply);
    finish(dispatch.id, std::move(completion));
  }
  return true;
}

// Whether this read was executed while an earlier request for the same slot still waits for its
// retry. Such a read must be repeated after the retry, so that it does not show an older value than
// the request before it.
bool Dispatcher::is_early_read(const Dispatch& dispatch) const {
  if (dispatch.how.kind != FarRequest::Kind::kRead || !dispatch.route.slot ||
      dispatch.command.empty())
    return false;
  return std::any_of(
      unsent_.begin(), unsent_.lower_bound({dispatch.id.request}),
      [&](Dispatch::Id earlier) { return open_.at(earlier).route.slot == dispatch.route.slot; });
}

void Dispatcher::note_refusal(Dispatch& dispatch, replica::Completion& completion) {
  if (dispatch.command.empty()) dispatch.command = completion.timings.command.view();
  has_refusal_ = true;
  if (is_try(dispatch) && c_.client.closing) return finish(dispatch.id, {{}, kv::Reply::null()});
  if (lacks_script(dispatch, completion.reply)) {
    if (std::exchange(dispatch.brings_scripts, true) || known_scripts_of(c_, dispatch).empty()) {
      const std::string error(kNoScript);
      const bool is_exec = c_.out.replies.row_of(dispatch.id.request).has(kv::flag::kTransaction);
      return finish(dispatch.id,
                    {{}, is_exec ? kv::discarded_because_of(error) : kv::Reply::error(error)});
    }
    dispatch.how.kind = FarRequest::Kind::kLog;
  }
  // Choose the slot for the retry of a request that has none, such as a script without keys:
  // - Normally, use the slot that MOVED names.
  // - If MOVED points to the home shard, use kHomeSlot, which never moves.
  // In the second case MOVED may name an arbitrary slot, as it does for databases other than 0.
  const auto moved = kv::moved_slot(completion.reply);
  if (moved && dispatch.route.slot.value_or(kHomeSlot) == kHomeSlot)
    dispatch.route.slot = moved->owner == kHomeShard ? kHomeSlot : moved->slot;
  unsent_.insert(dispatch.id);
  // Back off after repeated refusals. Only the oldest request's refusals count, because a shard may
  // refuse later requests merely to keep them in order.
  if (dispatch.id == open_.begin()->first && ++dispatch.refusals > 2) pause(dispatch.since);
}

void Dispatcher::note_executed(const Dispatch& dispatch, const kv::Reply& reply) {
  const bool is_unknown = reply.is_error(resp::ErrorCode::kUnknownOutcome);
  const auto slot = dispatch.route.slot;
  if (is_unknown) unknown_at_.insert(dispatch.shard);
  if (!slot || (reply.is_error() && !is_unknown)) return;
  if (is_unknown && is_own(dispatch.shard)) doubtful_.add(SlotSpan{*slot, *slot});
  note_overtaking(dispatch.id.request, *slot, dispatch.how.may_write);
}

// Called when `request` was executed. An earlier request for the same slot may still wait for its
// retry, and would now run out of order. If either of the two writes, this sets `is_overtaken`, so
// that try_send() fails the earlier request. In a split request, the first unsent part gets the
// flag, so that all remaining parts fail.
void Dispatcher::note_overtaking(std::uint64_t request, std::uint16_t slot, bool may_write) {
  for (auto at = unsent_.begin(); at != unsent_.end() && at->request < request; ++at) {
    const Dispatch& earlier = open_.at(*at);
    if (earlier.route.slot == slot && (may_write || earlier.how.may_write))
      open_.at(*unsent_.lower_bound({at->request})).is_overtaken = true;
  }
}

void Dispatcher::finish(Dispatch::Id id, replica::Completion completion) {
  unsent_.erase(id);
  Dispatch dispatch = std::move(open_.extract(id).mapped());
  count_bytes(dispatch, 0);
  completion.key = {c_.client.id, id.request};
  if (!dispatch.command.empty()) {
    completion.timings.asked = dispatch.since;
    completion.timings.command = replica::CommandBytes(std::move(dispatch.command));
    completion.timings.was_relayed = dispatch.how.may_write && !completion.reply.is_error();
  }
  done_.push_back({std::move(dispatch), std::move(completion)});
}

// Fails all unsent parts of the request with CLUSTERDOWN. REQUIRES: no earlier request is unsent.
void Dispatcher::give_up(std::uint64_t request, const std::string& reason) {
  const auto error =
      kv::Reply::error(resp::ErrorCode::kClusterDown, {reason + "; the command was not executed"});
  while (!unsent_.empty() && unsent_.begin()->request == request)
    finish(*unsent_.begin(), {{}, error});
}

std::optional<Dispatcher::Done> Dispatcher::take_done() {
  if (done_.empty()) return std::nullopt;
  std::optional<Done> done = std::move(done_.front());
  done_.pop_front();
  return done;
}

}  // namespace holdfast::frontend
