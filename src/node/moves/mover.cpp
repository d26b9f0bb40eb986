#include "node/moves/mover.hpp"

#include "base/patience.hpp"
#include "kv/store/moving_keys.hpp"
#include "node/moves/move_gate.hpp"

namespace holdfast::node {

namespace {

using std::chrono::milliseconds;
using StepPhase = kv::Outgoing::Phase;

constexpr std::size_t kMoveRoundsMax = 5;
// If at most this many bytes of changed keys are left to send, the slots are frozen (their writes
// pause). Another round of copying would hardly shorten that pause.
constexpr std::size_t kFewMovedBytes = 64 << 10;
constexpr Duration kMoverPause = milliseconds(100);
constexpr Duration kFreezeOverrunMax = std::chrono::seconds(1);

// Whether the target's refusal is only temporary: it is still receiving other slots, or still
// deleting the keys of an aborted attempt.
bool asks_to_wait(std::string_view refusal) {
  return refusal == "it is in another step of a move" ||
         refusal == "it still removes older keys of these slots";
}

kv::MovedRevisions moved_revisions(const kv::Keyspace& keyspace) {
  return {keyspace.revision(), keyspace.revisions().all_changed};
}

}  // namespace

Mover::Mover(Context& node, const ShardLinks& links, ShardCalls& calls, IndexBrake& brake)
    : node_(node), links_(links), calls_(calls), brake_(brake), topic_(node.own_writes.add()) {}

void Mover::end_turn(Instant now) {
  const auto& outgoing = moves().outgoing;
  const bool leads = node_.raft().is_leader() && node_.replica.is_current();
  if (step_ && (!leads || step_->term != node_.raft().term() || !outgoing ||
                outgoing->step != step_->id || outgoing->phase == StepPhase::kReleased))
    forget_step();
  follow_plan(leads);
  if (leads) meter_.end_turn(now);
  if (!leads || node_.own_writes.under_way(topic_) > 0 || now < paused_until_) return;
  if (!outgoing) return maybe_start(now);
  if (outgoing->phase == StepPhase::kReleased) return end_if_active(*outgoing);
  if (!step_ || step_->copier.was_flushed() || !moves().plan.gives(outgoing->span, outgoing->to))
    return abort(*outgoing, {});
  if (!step_->stream.failure().empty()) return abort(*outgoing, step_->stream.failure());
  const auto send_keys = [&] {
    if (outgoing->phase == StepPhase::kCopying) {
      copy(now, *outgoing);
    } else {
      hand_over(now, *outgoing);
    }
    return true;
  };
  if (!kv::read_or(send_keys, false)) {
    // The node now asks the other members for the value, so a later attempt finds it repaired.
    paused_until_ = now + 5 * kMoverPause;
    meter_.note_trouble(fmt::format("node {} can't read a cold value in the slots {}; see its log",
                                    node_.options.id.value(), outgoing->span.text()));
    abort(*outgoing, {});
  }
  if (step_) step_->stream.end_turn(node_.now());
}

Instant Mover::next_deadline() const {
  const Instant now = node_.now();
  if (paused_until_ > now) return paused_until_;
  if (!step_) return Instant::max();
  Instant next = std::min(step_->stream.next_deadline(), now + kMoverPause);
  for (const Instant time : {step_->next_chunk_at, pace_.rest_until()}) {
    if (time > now) next = std::min(next, time);
  }
  return next;
}

void Mover::follow_plan(bool leads) {
  const std::uint64_t plan = leads ? moves().plan.id : 0;
  if (plan == node_.sending.plan) return;
  meter_.begin_plan(plan);
  chooser_.begin_plan();
}

void Mover::maybe_start(Instant now) {
  if (chooser_.is_plan_done()) return;
  const auto next = chooser_.next(now);
  if (!next) {
    if (!chooser_.is_plan_done()) paused_until_ = now + kMoverPause / 4;
    return;
  }
  const auto started = [this, term = node_.raft().term(), choice = *next](const kv::Reply& reply) {
    const Index id(parse_unsigned<std::uint64_t>(bytes_in(reply)).value_or(0));
    if (id) return begin_copy(term, id, choice.span, choice.to);
    paused_until_ = node_.now() + kMoverPause;
  };
  node_.own_writes.submit(topic_, kv::move_words(kv::StartMove{next->span, next->to}), started);
}

// Translates this shard's cluster time into the target's. The target refuses a step whose shift is
// wrong, because it compares the time in BeginMove with its own.
TimeShift Mover::shift_for(ShardId target) const {
  const ShardReport* report = links_.report_of(links_.contact_of(target));
  if (report == nullptr) return step_ ? step_->copier.shift() : TimeShift();
  return {machine().keyspace(0).clock_offset_ms(), report->clock_offset_ms};
}

void Mover::begin_copy(Term term, Index id, SlotSpan span, ShardId to) {
  const TimeShift shift = shift_for(to);
  step_.emplace(
      term, id, kv::SlotCopier(span, chooser_.step_bytes_max(), shift),
      ChunkStream(node_, links_, calls_, to, id, std::bind_front(&Mover::chunk_staged, this)));
  machine().keyspace(0).watch(
      [this](auto key, auto bytes) { step_->copier.note_change(key, bytes); });
  step_->stream.add(kv::BeginMove{.cluster = node_.raft().membership().cluster,
                                  .span = span,
                                  .rules = node_.rules(),
                                  .time_ms = shift(machine().cluster_time_ms())});
  meter_.begin_step(span);
  node_.has_work = true;
}

// Sends the next chunk of keys, if the throttling allows it. The plan's rate limit applies only to
// the first round, which copies all keys. Later rounds resend the changed keys, and must outpace
// the clients' writes, or the move would never finish. IndexBrake slows any round that gives way.
void Mover::copy(Instant now, const kv::Outgoing& outgoing) {
  const std::size_t under_way = step_->stream.under_way();
  const bool is_behind = step_->copier.is_behind();
  const bool gives_way = step_->gives_way && step_->round_bytes > kFewMovedBytes;
  const bool rests = now < step_->next_chunk_at || (gives_way && !pace_.allows(now, under_way));
  if (under_way >= MovePace::kChunksMax || (rests && !is_behind)) return;
  if (brake_.is_engaged() && step_->gives_way && !is_behind) {
    if (under_way == 0) brake_.ask(outgoing.to);
    return;
  }
  const std::size_t bytes_max = node_.options.replica.state_chunk_bytes;
  if (!step_->copier.fetch_values(machine().keyspace(0), bytes_max)) return;
  const std::size_t bytes = add_chunk(bytes_max);
  if (bytes == 0 && under_way == 0) return end_round(outgoing);
  if (bytes == 0) return;
  node_.has_work = true;
  if (step_->rounds > 0 || is_behind) return;
  step_->next_chunk_at =
      std::max(step_->next_chunk_at, now - kMoverPause / 4) +
      std::chrono::microseconds(bytes * 1'000'000 / moves().plan.bytes_per_second);
}

// Handles the target's acknowledgement of a chunk, and tells pace_ how long the chunk kept the
// shards busy. That cost is the sum of:
// - this node's time for reading the keys;
// - the target's time for committing and applying them, doubled to cover sending and receiving.
// The rest of the round trip counts as network latency.
void Mover::chunk_staged(std::size_t bytes, Instant sent_at, const kv::Reply& reply) {
  const Duration round_trip = std::max(node_.now() - sent_at, Duration(1));
  bytes_per_second_ = std::max<std::uint64_t>(
      bytes_per_second_, bytes * 1'000'000 / static_cast<std::uint64_t>(round_trip.count()));
  meter_.chunk_confirmed(bytes);
  const auto told = ChunkReceipt::of(reply);
  const ChunkReceipt receipt = told.value_or(ChunkReceipt{.took = round_trip});
  const std::uint64_t requests = machine().client_requests() + receipt.client_requests;
  pace_.confirmed({.sent_at = sent_at,
                   .round_trip = round_trip,
                   .cost = step_->reading_took + 2 * std::min(round_trip / 2, receipt.took),
                   .met_clients = std::exchange(client_requests_, requests) != requests || !told});
}

// Ends a round of copying. If few changed keys are left to send, it freezes the slots, which pauses
// their writes. Otherwise it begins another round for those keys.
//
// At first, rounds are slowed down in favour of clients (`gives_way`), and don't count towards
// kMoveRoundsMax. That ends once a round fails to halve the backlog, or the backlog fits into
// pause_bytes().
void Mover::end_round(const kv::Outgoing& outgoing) {
  const kv::SlotCopier::Backlog backlog = step_->copier.backlog(machine().keyspace(0));
  const bool is_late = 2 * step_->rounds > kMoveRoundsMax;
  if (backlog.bytes <= pause_bytes() && (backlog.bytes <= kFewMovedBytes || is_late)) {
    // If a running backup prevents the freeze, more rounds of copying follow. Reset the count, so
    // that they don't make the move give up at kMoveRoundsMax.
    step_->rounds = 1;
    return write(kv::move_words(kv::FreezeMove{outgoing.step}));
  }
  if (step_->rounds == kMoveRoundsMax) return give_up(outgoing, backlog);
  step_->gives_way &= backlog.bytes > pause_bytes() && 2 * backlog.bytes <= step_->round_bytes;
  step_->rounds = step_->gives_way ? 1 : step_->rounds + 1;
  step_->round_bytes = 0;
  step_->copier.begin_round();
  node_.has_work = true;
}

// Returns the largest backlog with which the slots may be frozen, which pauses their writes. This
// many bytes can be sent in a quarter of the allowed pause. The rest of the pause is left for the
// five commits that hand the slots over.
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
  if (now - *step_->frozen_at > milliseconds(moves().plan.pause_ms) + stretched(kFreezeOverrunMax))
    return abort(outgoing, "it has not confirmed the last keys in time");
  const std::size_t bytes_max = std::max(node_.options.replica.state_chunk_bytes, kFewMovedBytes);
  while (!step_->is_sealed && step_->stream.under_way() < MovePace::kChunksMax) {
    if (!step_->copier.fetch_values(keyspace, bytes_max)) return;
    if (add_chunk(bytes_max) > 0) continue;
    const std::string metadata = machine().metadata_of(outgoing.span);
    step_->stream.add(kv::SealMove{.revisions = moved_revisions(keyspace),
                                   .keys = kv::size_of_slots(keyspace, SlotSet(outgoing.span)),
                                   .metadata = metadata});
    step_->is_sealed = true;
  }
  if (!step_->is_sealed || !step_->stream.is_confirmed()) return;
  const auto sealed_ms = parse_unsigned<std::uint64_t>(step_->stream.last_reply());
  if (!sealed_ms) return abort(outgoing, "its answer to the last keys is malformed");
  // If only one of the shards has corrected its offset, they disagree on the handover's time.
  const TimeShift shift = step_->copier.shift();
  if (shift != shift_for(outgoing.to)) return abort(outgoing, {});
  write(kv::move_words(
      kv::ReleaseMove{outgoing.step, shift.reversed()(*sealed_ms), outgoing.span, outgoing.to}));
}

// Finishes the move of these slots once the target serves them. The target activates the slots and
// adopts their new epoch in a single log entry, so it is enough to see that epoch in its report.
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
  meter_.step_moved();
  chooser_.step_moved(outgoing.to);
  write(kv::move_words(kv::EndMove{outgoing.step}));
}

std::size_t Mover::add_chunk(std::size_t bytes) {
  const Instant began = node_.now();
  const kv::Keyspace& keyspace = machine().keyspace(0);
  const std::string records = step_->copier.next_chunk(keyspace, machine().kept_scripts(), bytes);
  if (records.empty()) return 0;
  step_->stream.add(kv::StageMove{.revisions = moved_revisions(keyspace), .records = records});
  brake_.note_sent(records);
  step_->round_bytes += records.size();
  step_->reading_took = node_.now() - began;
  return records.size();
}

// Aborts the move of a batch of slots whose keys change faster than they can be sent. If the
// changed keys are small, the move is retried with fewer slots, and so with fewer changes.
// Otherwise the abort entry names the largest key, and that key's slot is left at this shard.
void Mover::give_up(const kv::Outgoing& outgoing, const kv::SlotCopier::Backlog& backlog) {
  if (2 * backlog.largest_bytes <= pause_bytes() && chooser_.narrow(outgoing.span))
    return abort(outgoing, {});
  forget_step();
  meter_.step_failed({});
  chooser_.widen();
  write(kv::move_words(kv::AbortMove{outgoing.step, backlog.largest_key}));
}

void Mover::abort(const kv::Outgoing& outgoing, const std::string& reason) {
  std::string trouble;
  if (!reason.empty()) paused_until_ = node_.now() + 5 * kMoverPause;
  if (!reason.empty() && !asks_to_wait(reason))
    trouble = fmt::format("shard {} does not take them: {}", outgoing.to.value(), reason);
  if (reason.starts_with(MoveGate::kNoRoom)) chooser_.step_refused(outgoing.to, trouble);
  meter_.step_failed(std::move(trouble));
  forget_step();
  write(kv::move_words(kv::AbortMove{outgoing.step}));
}

void Mover::write(const std::vector<std::string>& words) {
  node_.own_writes.submit(topic_, words, [this](const kv::Reply& reply) {
    node_.has_work = true;
    if (const auto* wait_ms = std::get_if<std::int64_t>(&reply.value))
      paused_until_ = node_.now() + std::min<Duration>(milliseconds(*wait_ms), 2 * kMoverPause);
    if (reply.is_error()) forget_step();
  });
}

void Mover::forget_step() {
  machine().keyspace(0).watch({});
  if (step_) step_->copier.discard(machine().keyspace(0));
  step_.reset();
}

}  // namespace holdfast::node
