#include "node/shards/shard_gate.hpp"

#include <algorithm>

#include "base/overload.hpp"
#include "base/patience.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

namespace {

// A starting shard holds requests until it has caught up with the other shards, but at most this
// long. It may be unable to catch up, e.g. if its disk is too full to store their newer catalog.
constexpr Duration kTimeToFollowShards = std::chrono::seconds(8);
constexpr Duration kGatePollTime = std::chrono::milliseconds(50);

// Whether a shard that has stopped serving still accepts this request. It accepts what an operator
// needs for the repair: logins, and the commands of `holdfast shard`, which include SCRIPT EXISTS.
// It refuses backups, because they could be mistaken for backups of the live store.
bool is_served_while_stopped(const frontend::Request& request) {
  return std::visit(
      Overload{[](const frontend::Write& write) {
                 return write.call.is_valid() && write.call.row->name.starts_with("|shard-");
               },
               [](const frontend::Read& read) {
                 return read.is_for_login ||
                        (read.call.is_valid() && read.call.row->name == "script|exists");
               },
               [](const replica::FetchRequest&) { return false; },
               [](const replica::EntriesRequest&) { return false; },
               [](const auto&) { return true; }},
      request);
}

}  // namespace

ShardGate::ShardGate(Context& node, Clients& clients, const ShardLinks& links)
    : node_(node),
      clients_(clients),
      links_(links),
      must_ask_(node.options.shard_listen || state().is_sharded()) {
  node_.is_asking_shards = must_ask_;
}

bool ShardGate::take_while_closed(replica::RequestKey key, const frontend::Request& request) {
  if (node_.shard_refusal) {
    if (is_served_while_stopped(request)) return false;
    answers_.push_back({key, *node_.shard_refusal});
    return true;
  }
  const auto hold = [&](const kv::Call& call) -> Held& {
    return held_.emplace_back(Held{key, node_.now() + node_.options.replica.request_timeout,
                                   kv::encoded_command(kv::LoggedWords(call).words())});
  };
  if (const auto* write = std::get_if<frontend::Write>(&request)) {
    hold(write->call).is_write = true;
    return true;
  }
  const auto* read = std::get_if<frontend::Read>(&request);
  if (read == nullptr) return false;
  Held& held = hold(read->call);
  held.is_for_login = read->is_for_login;
  held.max_stale = read->max_stale;
  held.encode = read->encode;
  return true;
}

bool ShardGate::cancel_write(replica::RequestKey key) {
  if (std::erase_if(held_, [&](const Held& held) { return held.key == key; }) == 0) return false;
  answers_.push_back({key, kv::Reply::null()});
  node_.has_work = true;
  return true;
}

// Opens or closes the gate, and releases or times out the held requests. The gate also closes after
// this node was cut off from its majority, because the shard may have missed catalog changes.
void ShardGate::end_turn(Instant now) {
  if (!must_ask_ && !node_.options.shard_listen && !state().is_sharded()) return;
  const bool was_stopped = node_.shard_refusal.has_value();
  judge_.end_turn();
  if (node_.shard_refusal && !was_stopped) clients_.close_listeners();
  const bool is_out = node_.shard_refusal || node_.link == frontend::Link::kCutOff;
  if (is_out) asked_.reset();
  must_ask_ = is_out || (must_ask_ && !may_open(now));
  node_.is_asking_shards = must_ask_ && !is_out;
  for (; !held_.empty(); held_.pop_front()) {
    if (!node_.is_asking_shards) {
      release(held_.front());
      continue;
    }
    if (now < held_.front().deadline) break;
    answers_.push_back(
        {held_.front().key,
         kv::Reply::error(resp::ErrorCode::kClusterDown,
                          {"this shard is starting; the command was not executed"})});
  }
  // complete() may re-enter this class with the client's next request, so take the list first.
  for (replica::Completion& answer : std::exchange(answers_, {}))
    clients_.complete(now, std::move(answer));
}

bool ShardGate::may_open(Instant now) {
  const auto serves = [this](const raft::Member& member) {
    return member.id != node_.options.id && node_.can_serve(member.id);
  };
  if (std::ranges::any_of(node_.raft().membership().members, serves)) return true;
  if (!node_.replica.is_current()) return false;
  if (!first_asked_) first_asked_ = now;
  if (!asked_) asked_ = now;
  if (now >= *asked_ + stretched(kTimeToFollowShards)) return true;
  const raft::Core& core = node_.raft();
  const bool leads = core.is_leader() && core.log().term_at(core.commit_index()) == core.term();
  if (!leads || judge_.has_doubt()) return false;
  // This shard's state lists no other shards to ask. But a shard 1 that has lost its data would
  // also have forgotten them. So shard 1 waits a while, in case other shards connect to it.
  if (!state().is_listed() || state().catalog_version == 0) {
    return node_.options.shard > 1 || node_.options.peer_listen.is_loopback() ||
           now >= node_.started + kTimeForMembersToConnect;
  }
  return !lacks_news() &&
         (have_all_answered() || now >= *first_asked_ + stretched(kTimeForMembersToConnect));
}

// Whether some node of every other shard has sent a report. A node that is still replaying its log
// does not count, because it may report an outdated catalog.
bool ShardGate::have_all_answered() const {
  const auto is_ready = [this](NodeId peer) {
    const ShardReport* report = links_.report_of(peer);
    return report != nullptr && report->standing.is_ready;
  };
  return std::ranges::all_of(state().groups, [&](const auto& listed) {
    return listed.first == state().own || listed.second.cluster == 0 ||
           std::ranges::any_of(links_.nodes_up(listed.first), is_ready);
  });
}

// Whether another shard reports something that this shard's state lacks: a newer catalog, or a new
// owner for some of this shard's slots. The ShardKeeper brings the state up to date.
bool ShardGate::lacks_news() const {
  return std::ranges::any_of(state().groups | std::views::keys, [this](ShardId shard) {
    const ShardReport* report = links_.report_of(links_.contact_of(shard));
    if (report == nullptr) return false;
    SlotSet gone = state().slots.slots_of(state().own);
    gone.remove(state().slots.merged_with(report->slots).slots_of(state().own));
    return !gone.empty() || report->standing.catalog_version > state().catalog_version;
  });
}

void ShardGate::release(const Held& held) {
  if (!clients_.has_client(held.key.client)) return;
  const auto words = kv::decoded_command(held.command);
  const kv::Call call = kv::parse_logged_call(words);
  if (held.is_write) return submit_(held.key, frontend::Write{call});
  submit_(held.key, frontend::Read{.call = call,
                                   .max_stale = held.max_stale,
                                   .encode = held.encode,
                                   .is_for_login = held.is_for_login});
}

Instant ShardGate::next_deadline() const {
  const bool waits = node_.is_asking_shards && (asked_ || !held_.empty());
  return waits ? node_.now() + kGatePollTime : Instant::max();
}

}  // namespace holdfast::node
