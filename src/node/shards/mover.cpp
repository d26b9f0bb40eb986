#include "node/shards/mover.hpp"

#include "kv/request/move_commands.hpp"

namespace holdfast::node {

namespace {

using std::chrono::milliseconds;
using StepPhase = kv::Outgoing::Phase;

constexpr std::size_t kStepSlotsMax = 1024;
constexpr std::uint64_t kStepBytesMax = 256 << 20;
constexpr std::size_t kMoveRoundsMax = 5;
// A further round would hardly shorten the pause for so few bytes.
constexpr std::size_t kFewMovedBytes = 64 << 10;
constexpr Duration kMoverPause = milliseconds(100);
constexpr Duration kFreezeOverrunMax = std::chrono::seconds(1);

}  // namespace

Mover::Mover(Context& node, ShardLinks& links, ShardCalls& calls)
    : node_(node),
      links_(links),
      calls_(calls),
      topic_(node.own_writes.add({.needs = kv::feature::kShards})) {}

void Mover::end_turn(Instant now) {
  const auto& outgoing = moves().outgoing;
  const bool leads = node_.raft().is_leader() && node_.replica.is_current();
  if (step_ && (!leads || step_->term != node_.raft().term() || !outgoing ||
                outgoing->step != step_->id || outgoing->phase == StepPhase::kReleased))
    forget_step();
  if (!leads || node_.own_writes.under_way(topic_) > 0 || now < paused_until_) return;
  if (!outgoing) return maybe_start(now);
  if (outgoing->phase == StepPhase::kReleased) return end_if_active(*outgoing);
  if (!step_ || step_->copier.was_flushed() || !moves().plan.gives(outgoing->span, outgoing->to))
    return abort(*outgoing, {});
  if (!step_->stream.failure().empty()) return abort(*outgoing, step_->stream.failure());
  outgoing->phase == StepPhase::kCopying ? copy(now, *outgoing) : hand_over(now, *outgoing);
  if (step_) step_->stream.end_turn(now);
}

Instant Mover::next_deadline() const {
  const Instant now = node_.now();
  if (paused_until_ > now) return paused_until_;
  if (!step_) return Instant::max();
  return std::min({step_->stream.next_deadline(), now + kMoverPause,
                   step_->next_chunk_at > now ? step_->next_chunk_at : Instant::max()});
}

void Mover::maybe_start(Instant now) {
  const kv::ShardState& shards = machine().shards();
  if (plan_id_ != moves().plan.id) {
    plan_id_ = moves().plan.id;
    step_slots_max_ = kStepSlotsMax;
    is_plan_done_ = false;
  }
  if (is_plan_done_ && slots_ == shards.slots) return;
  slots_ = shards.slots;
  is_plan_done_ = moves().lost.empty();
  for (auto [to, slots] : moves().plan.slots) {
    slots.remove(shards.hidden_slots());
    for (const std::uint16_t slot : moves().stays | std::views::keys) slots.remove({slot, slot});
    if (to == shards.own || slots.empty()) continue;
    is_plan_done_ = false;
    const auto span = choose(slots, to);
    if (!span) {
      if (!span.error().empty()) links_.note_trouble(span.error());
      continue;
    }
    const auto started = [this, term = node_.raft().term(), span,
                          target = to](const kv::Reply& reply) {
      const Index id(parse_unsigned<std::uint64_t>(bytes_in(reply)).value_or(0));
      id ? begin_copy(term, id, *span, target) : void(paused_until_ = node_.now() + kMoverPause);
    };
    return node_.own_writes.submit(topic_,
                                   {std::string(kv::kStartMove), std::to_string(span->first),
                                    std::to_string(span->last), std::to_string(to.value())},
                                   started);
  }
  is_plan_done_ ? links_.note_trouble({}) : void(paused_until_ = now + kMoverPause / 4);
}

std::expected<SlotSpan, std::string> Mover::choose(const SlotSet& slots, ShardId to) const {
  const ShardReport* target = links_.report_of(links_.contact_of(to));
  if (target == nullptr) return std::unexpected(fmt::format("shard {} is down", to.value()));
  if (target->moves.is_receiving || target->standing.catalog_version == 0)
    return std::unexpected("");
  const kv::Keyspace& keyspace = machine().keyspace(0);
  const std::uint64_t key_bytes = keyspace.memory() / std::max<std::size_t>(keyspace.size(), 1);
  const std::uint64_t room = target->moves.room_bytes;
  const SlotSpan wanted = slots.spans().front();
  SlotSpan span{wanted.first, wanted.first};
  std::uint64_t keys = keyspace.size_of_slot(span.first);
  if (keys * key_bytes > room)
    return std::unexpected(fmt::format("shard {} has too little memory", to.value()));
  for (std::size_t filled = 1; span.last < wanted.last && filled < step_slots_max_; ++span.last) {
    const std::size_t more = keyspace.size_of_slot(static_cast<std::uint16_t>(span.last + 1));
    keys += more;
    if (keys * key_bytes > std::min(room, kStepBytesMax) && more > 0) break;
    if (more > 0) ++filled;
  }
  return span;
}

void Mover::begin_copy(Term term, Index id, SlotSpan span, ShardId to) {
  step_.emplace(term, id, kv::SlotCopier(span), ChunkStream(node_, links_, calls_, to, id));
  machine().keyspace(0).watch([this](auto key) { step_->copier.note_change(key); });
  step_->stream.add(kv::kBeginMove,
                    {std::to_string(node_.raft().membership().cluster), std::to_string(span.first),
                     std::to_string(span.last), std::to_string(node_.rules()),
                     std::to_string(machine().cluster_time_ms())});
  node_.has_work = true;
}

// Only the first round is throttled. The later ones must be faster than the clients.
void Mover::copy(Instant now, const kv::Outgoing& outgoing) {
  const ShardReport* target = links_.report_of(links_.contact_of(outgoing.to));
  if (target != nullptr && target->moves.room_bytes == 0 &&
      machine().keyspace(0).size_of(SlotSet(outgoing.span)) > 0)
    return abort(outgoing, "it has too little memory");
  if (!step_->stream.has_room() || now < step_->next_chunk_at) return;
  if (step_->rounds == 0 && step_->stream.is_target_busy()) return;
  const std::size_t bytes = add_chunk(node_.options.replica.state_chunk_bytes);
  if (bytes == 0) return step_->stream.is_confirmed() ? end_round(outgoing) : void();
  node_.has_work = true;
  if (step_->rounds > 0) return;
  step_->next_chunk_at =
      std::max(step_->next_chunk_at, now - kMoverPause / 4) +
      std::chrono::microseconds(bytes * 1'000'000 / moves().plan.bytes_per_second);
}

void Mover::end_round(const kv::Outgoing& outgoing) {
  bytes_per_second_ = std::max(bytes_per_second_, step_->stream.bytes_per_second());
  const kv::SlotCopier::Backlog backlog = step_->copier.backlog(machine().keyspace(0));
  const bool is_late = 2 * step_->rounds > kMoveRoundsMax;
  if (backlog.bytes <= pause_bytes() && (backlog.bytes <= kFewMovedBytes || is_late)) {
    step_->rounds = 1;  // a backup may hold the slots, while further changes gather
    return write(kv::kFreezeMove, outgoing.step);
  }
  if (step_->rounds++ == kMoveRoundsMax) return give_up(outgoing, backlog);
  step_->copier.begin_round();
  node_.has_work = true;
}

// The rest may take a quarter of the pause, which also has five commits.
std::uint64_t Mover::pause_bytes() const {
  constexpr std::uint64_t kBytesPerSecondMin = 10 << 20;
  return std::max(bytes_per_second_, kBytesPerSecondMin) / 1000 * moves().plan.pause_ms / 4;
}

void Mover::hand_over(Instant now, const kv::Outgoing& outgoing) {
  const kv::Keyspace& keyspace = machine().keyspace(0);
  if (!step_->frozen_at) {
    step_->frozen_at = now;
    last_freeze_ = {step_->id, now};
    const kv::SlotCopier::Backlog backlog = step_->copier.backlog(keyspace);
    if (backlog.bytes > 2 * pause_bytes()) return give_up(outgoing, backlog);
    step_->copier.begin_round();
  }
  if (now - *step_->frozen_at > milliseconds(moves().plan.pause_ms) + kFreezeOverrunMax)
    return abort(outgoing, "it has not confirmed the last keys in time");
  while (!step_->is_sealed && step_->stream.has_room()) {
    if (add_chunk(std::max(node_.options.replica.state_chunk_bytes, kFewMovedBytes)) > 0) continue;
    step_->stream.add(kv::kSealMove, {std::to_string(keyspace.revision()),
                                      std::to_string(keyspace.revisions().all_changed),
                                      std::to_string(keyspace.size_of(SlotSet(outgoing.span))),
                                      machine().baggage_of(outgoing.span)});
    step_->is_sealed = true;
  }
  if (!step_->is_sealed || !step_->stream.is_confirmed()) return;
  write(kv::kReleaseMove, outgoing.step,
        {step_->stream.last_reply(), std::to_string(outgoing.span.first),
         std::to_string(outgoing.span.last), std::to_string(outgoing.to.value())});
}

// The target learns the new epoch only by the entry that activates the slots.
void Mover::end_if_active(const kv::Outgoing& outgoing) {
  const ShardReport* target = links_.report_of(links_.contact_of(outgoing.to));
  const std::uint16_t slot = outgoing.span.first;
  const kv::ShardState& shards = machine().shards();
  const bool is_active =
      target != nullptr && target->slots.range_of(slot).epoch >= shards.slots.range_of(slot).epoch;
  if (!is_active && shards.groups.contains(outgoing.to)) return;
  const auto pause_ms = (node_.now() - last_freeze_.second) / milliseconds(1);
  node_.log(
      LogLevel::kInfo, "the slots {} have moved to shard {}{}", outgoing.span.text(),
      outgoing.to.value(),
      last_freeze_.first == outgoing.step ? fmt::format(", with a pause of {} ms", pause_ms) : "");
  write(kv::kEndMove, outgoing.step);
}

std::size_t Mover::add_chunk(std::size_t bytes) {
  const kv::Keyspace& keyspace = machine().keyspace(0);
  std::string chunk = step_->copier.next_chunk(keyspace, machine().kept_scripts(), bytes);
  const std::size_t size = chunk.size();
  if (size == 0) return 0;
  std::vector<std::string> arguments{std::to_string(keyspace.revision()),
                                     std::to_string(keyspace.revisions().all_changed)};
  arguments.push_back(std::move(chunk));
  step_->stream.add(kv::kStageMove, std::move(arguments));
  return size;
}

// If many small keys change, fewer slots at a time have fewer of them.
void Mover::give_up(const kv::Outgoing& outgoing, const kv::SlotCopier::Backlog& backlog) {
  forget_step();
  if (2 * backlog.largest_bytes > pause_bytes() || step_slots_max_ == 1) {
    step_slots_max_ = kStepSlotsMax;
    return write(kv::kAbortMove, outgoing.step, {backlog.largest_key});
  }
  step_slots_max_ = std::max<std::size_t>(std::min(step_slots_max_, outgoing.span.size()) / 4, 1);
  write(kv::kAbortMove, outgoing.step);
}

void Mover::abort(const kv::Outgoing& outgoing, const std::string& reason) {
  if (!reason.empty()) {
    links_.note_trouble(
        fmt::format("shard {} does not take them: {}", outgoing.to.value(), reason));
    paused_until_ = node_.now() + 5 * kMoverPause;
  }
  forget_step();
  write(kv::kAbortMove, outgoing.step);
}

void Mover::write(std::string_view name, Index step, std::vector<std::string> more) {
  more.insert(more.begin(), {std::string(name), std::to_string(step.value())});
  node_.own_writes.submit(topic_, more, [this](const kv::Reply& reply) {
    node_.has_work = true;
    if (const auto* wait_ms = std::get_if<std::int64_t>(&reply.value))
      paused_until_ = node_.now() + std::min<Duration>(milliseconds(*wait_ms), 2 * kMoverPause);
    if (reply.is_error()) forget_step();
  });
}

void Mover::forget_step() {
  machine().keyspace(0).watch({});
  step_.reset();
}

}  // namespace holdfast::node
