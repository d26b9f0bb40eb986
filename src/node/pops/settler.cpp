#include "node/pops/settler.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "frontend/core/text.hpp"
#include "kv/store/holds.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {
namespace {

// The holds are examined at this interval, and whenever they have grown by kHeldGrowthMax. Both
// limits rise with the held bytes, because a look visits all elements.
constexpr Duration kLookInterval = std::chrono::milliseconds(100);
constexpr std::uint64_t kHeldGrowthMax = 64 << 10;
constexpr std::uint64_t kHeldBytesPerInterval = 8 << 20;
constexpr Duration kDeferralMax = std::chrono::milliseconds(200);
constexpr Duration kPatienceWithRemovedShard = std::chrono::minutes(1);

NumberSet held_numbers(const kv::Holds& holds, std::uint64_t process) {
  std::vector<std::uint64_t> all;
  holds.for_each_key(process, [&](const kv::TakenElements& taken) {
    for (const kv::HeldElement& element : taken.elements) {
      if (all.empty() || all.back() != element.number) all.push_back(element.number);
    }
  });
  std::ranges::sort(all);
  NumberSet numbers;
  for (const std::uint64_t number : all) numbers.add(number);
  return numbers;
}

SlotSet slots_in(const kv::Reply& reply) {
  const std::string bytes = bytes_in(reply);
  Reader in(bytes);
  SlotSet slots = SlotSet::decode(in);
  return in.finished() ? slots : SlotSet();
}

}  // namespace

ShardId shard_in_pops(const Context& node) {
  const ShardId own = node.replica.machine().shards().own;
  return own ? own : std::max(ShardId(node.options.shard), kHomeShard);
}

Settler::Settler(Context& node, Channels& channels, Evidence evidence, OtherShards shards)
    : node_(node),
      channels_(channels),
      evidence_(evidence),
      shards_(shards),
      topic_(node.own_writes.add()) {
  channels.on<PopReminder>([this](NodeId from, const PopReminder& held) {
    if (shard_of(from)) settle_if_decided(node_.now(), shard_of(from), held);
  });
  shards.calls.serve(kv::Settlement::kName, [this](kv::Args words, ShardCalls::Answer answer) {
    submit_or_defer(kv::Settlement::parse(words).value_or(kv::Settlement()), std::move(answer));
  });
}

ShardId Settler::own_shard() const {
  return shard_in_pops(node_);
}

void Settler::settle_before_write() {
  take_returns();
  if (!returns_.empty()) send_returns(node_.now(), own_shard());
  submit_deferred();
}

void Settler::end_turn(Instant now) {
  take_returns();
  if (!returns_.empty() && node_.replica.is_current()) {
    send_returns(now, own_shard());
    for (const ShardId shard : node_.replica.machine().shards().groups | std::views::keys)
      send_returns(now, shard);
  }
  bytes_at_look_ = std::min(bytes_at_look_, holds().bytes());
  if (now >= look_at_ || holds().bytes() > 2 * bytes_at_look_ + kHeldGrowthMax) {
    bytes_at_look_ = holds().bytes();
    look_at_ = now + kLookInterval * static_cast<int>(1 + bytes_at_look_ / kHeldBytesPerInterval);
    if (!holds().empty() && node_.replica.is_current()) look_at_holds(now);
    if (holds().empty() || !node_.raft().is_leader()) give_up_at_.clear();
  }
  if (now >= deferred_until_) submit_deferred();
  void_testimony(now);
}

// The members have taken this process for dead. Their testimony shows replies as unsent that may
// leave now, and it would be the only evidence after a power failure. A newer note replaces it.
void Settler::void_testimony(Instant now) {
  const kv::Testimonies& testimonies = node_.replica.machine().testimonies();
  if (testimonies.empty() || testimonies.note_of(evidence_.ledger.process()).serial == 0 ||
      node_.own_writes.under_way(topic_) > 0 || now < void_at_)
    return;
  void_at_ = now + kLookInterval;
  evidence_.ledger.make_note(now);
  node_.own_writes.submit(topic_, evidence_.ledger.settlement({}).words());
}

Instant Settler::next_deadline() const {
  if (evidence_.ledger.has_given_back()) return {};
  return std::min(holds().empty() && returns_.empty() ? Instant::max() : look_at_,
                  deferred_.empty() ? Instant::max() : deferred_until_);
}

void Settler::take_returns() {
  if (evidence_.ledger.has_given_back()) returns_.add(evidence_.ledger.take_given_back());
}

void Settler::send_returns(Instant now, ShardId shard) {
  const Line& line = lines_[shard];
  const bool is_repetition = line.round == returns_.last_round();
  if (is_repetition && (line.under_way > 0 || now < line.retry_at)) return;
  const bool is_alone = !node_.replica.machine().shards().is_sharded();
  SlotSet slots = is_alone ? SlotSet(SlotSpan()) : shards_.router.owners().slots_of(shard);
  if (is_alone || shard == kHomeShard) slots.add({kHomeSlot, kHomeSlot});
  if (!returns_.awaits(slots)) return;
  if (kv::Settlement settlement = own_settlement(shard); settlement.may_return())
    send(shard, std::move(settlement));
}

// A return must not overtake its pop, which may still be executed if it got UNKNOWN. This node's
// own log keeps the two in order. Another shard must first have opened a new epoch for this node.
kv::Settlement Settler::own_settlement(ShardId shard) const {
  const bool may_return = shard == own_shard() || (shards_.router.epochs_opened(shard) > 0 &&
                                                   !shards_.router.is_in_doubt(shard));
  return evidence_.ledger.settlement(may_return ? returns_.numbers() : NumberSet());
}

void Settler::look_at_holds(Instant now) {
  for (const auto& [process, holder] : holds().holders()) {
    const bool is_own = holder == far_node(own_shard(), node_.options.id);
    if (!is_own && !node_.raft().is_leader()) continue;
    const PopReminder held{holder, process, held_numbers(holds(), process)};
    if (shard_of(holder) == own_shard()) {
      settle_if_decided(now, own_shard(), held);
    } else {
      remind(now, held);
    }
  }
}

// If the holder is down, the reminder goes to the leader of its shard, which knows whether the
// holder was removed. A shard that has left the store serves until it is stopped, and then its pops
// stay in doubt.
void Settler::remind(Instant now, const PopReminder& held) {
  const ShardId shard = shard_of(held.node);
  const NodeId receiver =
      shards_.links.report_of(held.node) != nullptr ? held.node : shards_.links.contact_of(shard);
  if (receiver) channels_.announce(receiver, held);
  if (receiver || node_.replica.machine().shards().groups.contains(shard)) {
    give_up_at_.erase(shard);
  } else if (now >= give_up_at_.try_emplace(shard, now + kPatienceWithRemovedShard).first->second) {
    send(own_shard(), {.process = held.process});
  }
}

void Settler::settle_if_decided(Instant now, ShardId shard, const PopReminder& held) {
  if (lines_[shard].under_way > 0 && shard != own_shard()) return;
  kv::Settlement settlement{.process = held.process};
  if (held.process == evidence_.ledger.process()) {
    settlement = own_settlement(shard);
  } else if (auto note = last_note_of(now, held.node, held.process)) {
    settlement.note = std::move(*note);
  } else {
    return;
  }
  NumberSet decided = held.numbers;
  decided.remove(settlement.open);
  const bool may_repeat = settlement.may_return() && lines_[shard].under_way > 0;
  if (!decided.empty() && !may_repeat) send(shard, std::move(settlement));
}

// Returns nullopt if the process may still run, or if its last note is not known yet.
std::optional<kv::PopNote> Settler::last_note_of(Instant now, NodeId holder,
                                                 std::uint64_t process) {
  const NodeId id = node_in_shard(holder);
  if (shard_of(holder) != own_shard() || !node_.replica.is_current()) return std::nullopt;
  const raft::Core& core = node_.raft();
  if (id != node_.options.id) {
    const bool is_removed =
        !core.membership().contains(id) && !core.membership_at(core.commit_index()).contains(id);
    if (!core.is_leader() || !is_removed || node_.is_up(id)) return std::nullopt;
  }
  // The file is older than the testimony only if it is a copy that was put back.
  const kv::PopNote* kept = evidence_.file.find(process);
  if (kept != nullptr &&
      kept->serial >= node_.replica.machine().testimonies().note_of(process).serial)
    return *kept;
  return evidence_.witness.inquire(now, process);
}

void Settler::send(ShardId shard, kv::Settlement settlement) {
  const NodeId contact = shard == own_shard() ? NodeId() : shards_.links.contact_of(shard);
  if (shard != own_shard() && !contact) return;
  const bool has_returns =
      settlement.process == evidence_.ledger.process() && settlement.may_return();
  const std::uint64_t round = has_returns ? returns_.last_round() : 0;
  Line& line = lines_[shard];
  line.round = std::max(line.round, round);
  ++line.under_way;
  const auto done = [this, &line, round, contact](const kv::Reply& reply) {
    --line.under_way;
    if (round == 0) return;
    evidence_.ledger.note_returned(returns_.confirm(round, slots_in(reply)));
    // After a timeout, the settlement must be sent again before the next write of a client.
    const bool has_timed_out = reply.is_error(resp::ErrorCode::kUnknownOutcome) ||
                               reply.is_error(resp::ErrorCode::kClusterDown);
    line.retry_at = has_timed_out && !contact ? Instant() : node_.now() + kLookInterval;
  };
  if (!contact) return submit_or_defer(std::move(settlement), done);
  const std::vector<std::string> words = settlement.words();
  shards_.calls.call(contact, frontend::views(words), node_.options.replica.request_timeout,
                     [done](const ShardCalls::Result& result) { done(result.reply); });
}

void Settler::submit_or_defer(kv::Settlement settlement, OwnWrites::Done done) {
  if (settlement.may_return())
    return node_.own_writes.submit(topic_, settlement.words(), std::move(done));
  if (deferred_.empty()) deferred_until_ = node_.now() + kDeferralMax;
  const std::uint64_t process = settlement.process;
  deferred_[process] = std::move(settlement);
  done(kv::Reply::ok());
}

void Settler::submit_deferred() {
  for (const kv::Settlement& settlement : deferred_ | std::views::values)
    node_.own_writes.submit(topic_, settlement.words());
  deferred_.clear();
}

}  // namespace holdfast::node
