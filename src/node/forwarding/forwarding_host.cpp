#include "node/forwarding/forwarding_host.hpp"

#include <ranges>

#include "base/overload.hpp"
#include "base/patience.hpp"
#include "base/version.hpp"
#include "frontend/requests/reporting.hpp"
#include "kv/request/rights.hpp"
#include "kv/request/transaction.hpp"
#include "replica/writes/write_queue.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {
namespace {

constexpr Duration kStreamProgressInterval = std::chrono::milliseconds(200);
// The replica pauses while too many results are unsent, so one peer could stall the whole shard.
// During such a pause, a stream with unsent results is dropped if its peer has been silent for
// kCongestedSilenceMax, or has taken no results for kCongestedPauseMax.
constexpr Duration kCongestedSilenceMax = std::chrono::seconds(1);
constexpr Duration kCongestedPauseMax = MoveOrder::kPatience + std::chrono::seconds(1);

// Whether HostedWaits has submitted this command itself, to check the keys of a blocked client.
bool is_look(std::uint64_t request, const kv::Call& call) {
  return (request & HostedWaits::kRequestBit) != 0 && !call.has(kv::flag::kBlocking);
}

// Replaces a read's reply with an error if the user lacks the ACL permission. The client's node has
// checked that already, but may have missed a recent ACL change, whereas this node is up to date
// after the read. Writes need no such check, because they are checked when they are applied.
void withhold_forbidden_read(const kv::Users& users, replica::Completion& completion) {
  if (!users.changed_at() || completion.reply.is_error()) return;
  const auto words = kv::decoded_command(completion.timings.command.view());
  if (words.empty()) return;
  const kv::Call call = kv::parse_logged_call(words);
  if (!call.is_valid() || call.row->writes(call.args) || is_look(completion.key.request, call))
    return;
  if (auto user = kv::check_rights(users, call); !user) {
    completion.reply = std::move(user.error());
    completion.encoded.reset();
  }
}

kv::Reply needs_new_epoch() {
  return kv::Reply::refused({kv::Refusal::Kind::kEpochClosed});
}

bool names_epoch(std::string_view routing) {
  return kv::Routing::decode(routing).value_or(kv::Routing()).source.has_value();
}

}  // namespace

// Registers a handler that also gets the sender's stream id. Messages of ended streams are ignored.
template <class M>
void ForwardingHost::on(auto handler) {
  channels_.on<M>([this, handler](NodeId from, const M& message) {
    if (const auto id = ids_.find(from); id != ids_.end()) handler(id->second, message);
  });
}

ForwardingHost::ForwardingHost(Context& node, Channels& channels, Clients& clients,
                               frontend::SharedState& shared, ShardResults& results)
    : node_(node),
      channels_(channels),
      clients_(clients),
      results_(results),
      listeners_(node, streams_, shared.subscriptions) {
  clients.set_far_clients(*this);
  channels.on_reset([this](NodeId peer) { forget(peer); });
  channels.on<forwarded::Attach>(std::bind_front(&ForwardingHost::attach, this));
  channels.on<forwarded::Detach>([this](NodeId from, forwarded::Detach) { forget(from); });
  on<forwarded::Request>(std::bind_front(&ForwardingHost::receive, this));
  const auto change = [this](std::uint64_t id, const auto& message) {
    listeners_.change(id, message);
  };
  on<forwarded::SubscriptionChange>(change);
  on<forwarded::Prefixes>(change);
  on<forwarded::EndWait>([this](std::uint64_t id, forwarded::EndWait end) {
    const std::uint64_t client = id + Downstream::number_of(end.client);
    waits_.end(client);
    if ((end.client & forwarded::EndWait::kIsGone) != 0) node_.replica.cancel_searches(client);
  });
  on<forwarded::Barrier>([this](std::uint64_t id, forwarded::Barrier barrier) {
    read_for_barrier(node_, id, barrier.number);
  });
  on<forwarded::ResultsTaken>([this](std::uint64_t id, forwarded::ResultsTaken taken) {
    streams_.at(id).note_taken(taken.bytes);
  });
}

void ForwardingHost::attach(NodeId peer, const forwarded::Attach& attach) {
  constexpr std::uint64_t kIds = frontend::kFirstFarClient / Downstream::kClientsMax - 1;
  forget(peer);
  const std::uint64_t id =
      frontend::kFirstFarClient + (attached_++ % kIds + 1) * Downstream::kClientsMax;
  if (!shard_of(peer) || !node_.serves_other_shards() || !node_.accepts_clients ||
      streams_.contains(id) || !are_served(node_.rules()))
    return channels_.send(peer, forwarded::Dropped{attach.stream});
  ids_[peer] = id;
  Downstream& stream = streams_.try_emplace(id, peer, attach).first->second;
  stream.add(forwarded::NewSlots{begun_, false});
  listeners_.attach(id, attach);
  stream.add(forwarded::NewSlots{passed_, true});
  progress_due_ = {};
  if (has_outage_) interrupt(stream);
}

void ForwardingHost::begin_outage() {
  has_outage_ = true;
  if (!state().is_sharded()) return;
  for (Downstream& stream : streams_ | std::views::values) interrupt(stream);
  // A node's own request only opens an epoch, which does no harm at any time.
  node_.replica.writes().withdraw_if([](std::uint64_t client) {
    return frontend::is_far_client(client) && Downstream::number_of(client) != 0;
  });
  requests_.refuse_held(needs_new_epoch());
}

void ForwardingHost::note_silence(NodeId peer) {
  if (const auto id = ids_.find(peer); id != ids_.end()) interrupt(streams_.at(id->second));
}

void ForwardingHost::interrupt(Downstream& stream) {
  stream.set_interrupted(true);
  channels_.send(stream.peer(), forwarded::Interrupted{stream.stream()});
}

void ForwardingHost::receive(std::uint64_t stream, const forwarded::Request& request) {
  using enum frontend::FarRequest::Kind;
  const std::uint64_t client = stream + Downstream::number_of(request.client);
  const auto answer = [&](kv::Reply reply) {
    send_to(streams_, stream, forwarded::Answer{request.id, std::move(reply)});
  };
  if (!node_.accepts_clients) return answer(kv::Reply::refused({kv::Refusal::Kind::kOutOfOrder}));
  Reader in(request.how.command);
  kv::get_command(in, words_);
  if (!in.finished() || words_.empty()) return channels_.reset(streams_.at(stream).peer());
  kv::Call call = kv::parse_logged_call(words_);
  call.routing = request.routing;
  if (!kv::is_executable(call)) return answer(kv::not_in_force(call.words[0]));
  // The peer sends no write between its request for an epoch and the answer. So the writes behind
  // that request in the stream were sent after the interruption.
  if (Downstream& from = streams_.at(stream); from.is_interrupted()) {
    if (names_epoch(request.routing)) return answer(needs_new_epoch());
    if (call.words[0] == kv::kOpenForwarding) from.set_interrupted(false);
  }

  if (request.how.is_cached) listeners_.expect_reader(client);
  // If a push is in flight, let the blocked clients submit their pops first. Otherwise this request
  // could take the element that they have been waiting for.
  if (clients_.services().shared.waiters.expects_elements()) clients_.let_waiters_try(node_.now());
  if (request.how.kind == kRead || request.how.kind == kLog) {
    requests_.receive({client, request.id}, request.how, call);
  } else {
    waits_.receive(client, request, call);
  }
}

void ForwardingHost::complete(replica::Completion&& completion) {
  const auto [client, request] = completion.key;
  const std::uint64_t id = Downstream::id_of(client);
  if (Downstream::number_of(client) == kBarrierClient) {
    if (completion.reply.is_error()) return;
    if (id == frontend::kFirstFarClient) results_.note_own_barrier(request);
    if (has_client(id)) streams_.at(id).note_barrier(request);
    return;
  }
  if (completion.reply.is_error(resp::ErrorCode::kClusterDown) &&
      completion.reply == replica::withdrawn_reply())
    completion.reply = needs_new_epoch();
  if (client != id) withhold_forbidden_read(node_.replica.machine().users(), completion);
  if ((request & HostedWaits::kRequestBit) != 0) {
    if (!completion.reply.is_null()) count(completion);
    waits_.complete(std::move(completion));
  } else {
    count(completion);
    requests_.complete(std::move(completion));
  }
}

// Tells this node's slow log of a forwarded request. The client's node counts its command.
void ForwardingHost::count(const replica::Completion& completion) {
  const auto [client, request] = completion.key;
  const auto stream = streams_.find(Downstream::id_of(client));
  if (stream == streams_.end() || client == stream->first || completion.reply.refusal()) return;
  Reader in(completion.timings.command.view());
  kv::get_command(in, words_);
  if (!in.finished() || words_.empty()) return;
  const kv::Call call = kv::parse_logged_call(words_);
  if (is_look(request, call) || call.outer() == nullptr) return;
  if (std::exchange(counted_.client.id, stream->first) != stream->first) {
    const auto known = node_.far_peers.find(stream->second.peer());
    counted_.client.address =
        known == node_.far_peers.end() ? "" : known->second.front().to_string();
  }
  frontend::note_hosted_request(counted_, call, completion.timings);
}

void ForwardingHost::note(const replica::Notice& notice) {
  if (!state().is_sharded()) return;
  std::visit(Overload{
                 [&](const replica::Notice::Skipped&) {
                   listeners_.note_snapshot();
                   while (!streams_.empty()) drop(streams_.begin()->first);
                 },
                 [&](const auto& other) { listeners_.note(other); },
             },
             notice.what);
}

void ForwardingHost::add_interest(kv::ApplyEvents::Interest& interest) const {
  interest.changes |= listeners_.has_caches();
  interest.expiries |= listeners_.has_caches();
}

void ForwardingHost::begin_results() {
  if (!streams_.empty()) counted_.now = node_.now();
  if (begun_ == state().slots) return;
  begun_ = state().slots;
  for (Downstream& stream : streams_ | std::views::values)
    stream.add(forwarded::NewSlots{begun_, false});
}

void ForwardingHost::end_results(Instant now) {
  const bool has_new_slots = passed_ != begun_;
  if (has_new_slots) passed_ = begun_;
  const bool is_due = now >= progress_due_;
  if (is_due) progress_due_ = now + kStreamProgressInterval;
  for (Downstream& stream : streams_ | std::views::values) {
    if (has_new_slots) stream.add(forwarded::NewSlots{passed_, true});
    stream.note_progress(listeners_.position(), is_due);
  }
  results_.end_own_results(passed_);
}

void ForwardingHost::flush(Instant now) {
  if (!node_.raft().is_leader()) requests_.resume_all();  // only a leader paces indexed writes
  waits_.end_turn(now);
  listeners_.end_turn(now);
  for (auto at = streams_.begin(); at != streams_.end();) {
    auto& [id, stream] = *at++;
    stream.flush(now, channels_, state().forwarders);
    if (!node_.serves_other_shards() || is_hopeless(now, id, stream)) drop(id);
  }
}

// Whether the stream should be dropped. Normally that happens once its peer has been silent long
// enough to count as down. If requests or results are pending, the silence must also exceed
// request-timeout, because dropping the stream loses their replies. While the replica is paused by
// unsent results, kCongestedSilenceMax and kCongestedPauseMax apply as well.
bool ForwardingHost::is_hopeless(Instant now, std::uint64_t id, const Downstream& stream) const {
  const Duration silence = channels_.silence(stream.peer());
  const bool has_unsent = stream.unsent_bytes() > 0;
  if (has_unsent &&
      (silence > stretched(kCongestedSilenceMax) ||
       stream.stuck_for(now) > stretched(kCongestedPauseMax)) &&
      is_congested())
    return true;
  if (silence <= config::down_after(node_.options)) return false;
  return silence > node_.options.replica.request_timeout ||
         !(has_unsent || requests_.has_requests(id));
}

void ForwardingHost::drop(std::uint64_t stream) {
  const Downstream& ended = streams_.at(stream);
  channels_.send(ended.peer(), forwarded::Dropped{ended.stream()});
  forget(ended.peer());
}

void ForwardingHost::forget(NodeId peer) {
  const auto id = ids_.extract(peer);
  if (!id) return;
  streams_.erase(id.mapped());
  listeners_.detach(id.mapped());
  waits_.detach(id.mapped());
  for (const std::uint64_t client : requests_.detach(id.mapped()))
    node_.replica.forget_client(client);
}

// Whether all results are sent, and acknowledged by the peers that are still alive. Until then, a
// shutdown could lose replies.
bool ForwardingHost::is_idle() const {
  return unsent_bytes() == 0 && std::ranges::none_of(ids_ | std::views::keys, [this](NodeId peer) {
           return channels_.unconfirmed_bytes(peer) > 0 &&
                  channels_.silence(peer) < stretched(kCongestedSilenceMax);
         });
}

std::size_t ForwardingHost::unsent_bytes() const {
  std::size_t bytes = 0;
  for (const Downstream& stream : streams_ | std::views::values) bytes += stream.unsent_bytes();
  return bytes;
}

bool ForwardingHost::is_congested() const {
  constexpr std::uint64_t kUnsentBytesMax = 256 << 20;
  const std::uint64_t limit = node_.options.client_bytes_max() / 2;
  return !streams_.empty() &&
         unsent_bytes() > (limit == 0 ? kUnsentBytesMax : std::min(limit, kUnsentBytesMax));
}

}  // namespace holdfast::node
