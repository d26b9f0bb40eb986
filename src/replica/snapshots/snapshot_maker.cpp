#include "replica/snapshots/snapshot_maker.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace holdfast::replica {

namespace {

// Copying the state at full speed would leave little time for clients. At this rate (bytes per
// second) the copy takes a tenth of a node's time, and half of a disk with 125 MB/s.
constexpr std::size_t kCopiedPerSecond = 64 << 20;
// A copy that gives way to the log is this many times slower.
constexpr std::size_t kGivingWayFactor = 8;
// Clients are served after this many bytes, also while the copy catches up.
constexpr std::size_t kCopiedInTurnMax = 256 << 10;
constexpr std::size_t kUrgentInTurnMax = 1 << 20;  // the same if it ignores the rate
constexpr Duration kRetryPause = std::chrono::seconds(5);
// A node stops waiting for its turn at this multiple of the log that made its snapshot due. The
// wait should outlast a follower that catches up, and then the turns of the other nodes.
constexpr std::uint64_t kOverdueFactor = 3;

// Whether the log or the snapshot on disk has the cluster's membership. Until one has it, restored
// nodes compare the numbers of their snapshots to check that they have the same backup, so the
// snapshot must not be replaced.
bool has_cluster_on_disk(const raft::Core& core) {
  const Index saved = core.snapshot().index;
  return core.durable_index() > saved || !core.membership_at(saved).members.empty();
}

}  // namespace

void SnapshotMaker::applying_took(Duration time) {
  const auto work = static_cast<std::uint64_t>(std::chrono::nanoseconds(time).count()) / 2;
  if (work > work_since_step_) applied(0, work - work_since_step_);
}

void SnapshotMaker::request(RequestKey key) {
  waiting_.push_back({.key = key});
}

bool SnapshotMaker::is_due(Instant now, const raft::Core& core,
                           const kv::StateMachine& machine) const {
  if (making_ || machine.is_inside_entry()) return false;
  if (replaces_ && now >= not_before_ && machine.applied_index() >= core.snapshot().index) {
    return are_files_lost_ || has_cluster_on_disk(core);
  }
  if (machine.applied_index() <= core.snapshot().index) return false;
  if (!waiting_.empty()) return true;
  return now >= not_before_ && has_outgrown(machine, 1);
}

// Whether the log has more than `times` the bytes or the work that make a snapshot due.
bool SnapshotMaker::has_outgrown(const kv::StateMachine& machine, std::uint64_t times) const {
  if (is_disk_full_) return (log_bytes_ + replaced_bytes_) / times > log_bytes_max(machine);
  const std::size_t by_saved_state = limits_.due_bytes(saved_state_bytes_);
  return log_bytes_ / times > std::min(log_bytes_max(machine), by_saved_state) ||
         work_ / times > work_max(machine);
}

// Whether a due snapshot may wait for its turn. The disk must have room for the snapshot, and for
// the log that is written until it ends.
bool SnapshotMaker::may_wait(const kv::StateMachine& machine) const {
  const bool has_room =
      !is_disk_full_ && limits_.has_room_beyond(log_bytes_, machine.state_bytes());
  return has_room && waiting_.empty() && !replaces_ && !has_outgrown(machine, kOverdueFactor) &&
         machine.state_bytes() >= config_.snapshot_turn_bytes;
}

std::uint64_t SnapshotMaker::work_max(const kv::StateMachine& machine) const {
  return std::max(config_.snapshot_work, config_.snapshot_work_per_byte * machine.state_bytes());
}

// How many copied bytes may wait to be written. If each turn takes seconds, the usual window would
// need minutes for a large state. So a long turn copies what the rate allows for its duration.
std::size_t SnapshotMaker::window_bytes(const kv::StateMachine& machine,
                                        std::uint64_t work_in_turn) const {
  constexpr std::uint64_t kWorkPerByte = 1'000'000'000 / kCopiedPerSecond;
  const std::size_t for_turn = std::min(work_in_turn / kWorkPerByte, machine.state_bytes() / 8);
  return std::max(config_.state_window_bytes, for_turn);
}

std::size_t SnapshotMaker::log_bytes_max(const kv::StateMachine& machine) const {
  if (is_disk_full_) return std::max(config_.state_chunk_bytes, 2 * machine.state_bytes());
  return limits_.due_bytes(machine.state_bytes());
}

void SnapshotMaker::step(Instant now, const raft::Core& core, kv::StateMachine& machine,
                         std::vector<SnapshotJob>& jobs) {
  const std::uint64_t work_in_turn = std::exchange(work_since_step_, 0);
  slow_syncs_.observe(now, core.log().last_index(), core.durable_index(), is_making());
  // After a failure the state machine still keeps old values in memory for the copy.
  if (!making_ && machine.is_taking_snapshot()) machine.abandon_snapshot();
  // The newest snapshot already has everything that is applied.
  const bool may_be_gone = are_files_lost_ && replaces_;
  if (!making_ && !may_be_gone && machine.applied_index() <= core.snapshot().index) {
    complete_if(false, kv::Reply::ok());
  }
  const bool is_wanted = is_due(now, core, machine);
  if (is_wanted && may_wait(machine) &&
      !turns_.ask(now, machine.applied_index(), core.membership())) {
    return;
  }
  if (is_wanted) begin(core, machine, jobs);
  // Nothing is due during a pause inside an entry, but the node keeps its place.
  if (!machine.is_inside_entry()) {
    turns_.leave(making_ && state_bytes_at_begin_ >= config_.snapshot_turn_bytes);
  }
  if (making_ && !is_copied_) copy(now, machine, work_in_turn, jobs);
}

void SnapshotMaker::copy(Instant now, kv::StateMachine& machine, std::uint64_t work_in_turn,
                         std::vector<SnapshotJob>& jobs) {
  const std::size_t window = window_bytes(machine, work_in_turn);
  const std::size_t urgent_max = window > config_.state_window_bytes ? window : kUrgentInTurnMax;
  for (std::size_t copied = 0; unwritten_bytes_ < window && copied < urgent_max;) {
    const bool must_wait = now < rate_.next_at() || copied >= kCopiedInTurnMax;
    if (must_wait && !ignores_rate_limit(machine)) return;
    const bool is_urgent = is_far_behind(machine);
    const bool is_slowed = !is_urgent && gives_way(now, machine);
    // An abandoned copy would return an empty chunk, and so look complete.
    CHECK(machine.is_taking_snapshot());
    std::string chunk = machine.next_state_chunk(config_.state_chunk_bytes);
    // A small chunk may have taken as long as a full one, because parts of the state were skipped.
    const std::size_t bytes = std::max(chunk.size(), config_.state_chunk_bytes);
    if (is_slowed) {
      rate_.set_next_at(now + RateLimit::time_for(kGivingWayFactor * bytes, kCopiedPerSecond));
    } else {
      rate_.count(now, bytes, kCopiedPerSecond);
    }
    if (chunk.empty()) {
      is_copied_ = true;
      jobs.emplace_back(job::FinishSnapshot{machine.take_snapshot_files()});
      return;
    }
    unwritten_bytes_ += chunk.size();
    copied_bytes_ += chunk.size();
    jobs.emplace_back(job::AddChunk{std::move(chunk), is_urgent});
    copied += bytes;
  }
}

// True if the copy must ignore the rate limit, for example because the old values that the state
// keeps for it take much memory.
bool SnapshotMaker::ignores_rate_limit(const kv::StateMachine& machine) const {
  return machine.snapshot_bytes_waiting() >= config_.state_window_bytes || is_far_behind(machine);
}

// True if the file must also be synced in large steps, which delay the log: writers wait for it,
// the old values keep growing, or the log has half of the bytes or work that make the next snapshot
// due.
bool SnapshotMaker::is_far_behind(const kv::StateMachine& machine) const {
  return is_awaited_ || machine.snapshot_bytes_waiting() / 2 >= config_.state_window_bytes ||
         log_bytes_ > log_bytes_max(machine) / 2 || work_ > work_max(machine) / 2;
}

// True if the copy should leave the disk to the log. It must be on course to end when the log has
// two fifths of what makes the next snapshot due, so that giving way never makes it far behind.
bool SnapshotMaker::gives_way(Instant now, const kv::StateMachine& machine) const {
  // In these cases, the log waits for the snapshot.
  if (is_disk_full_ || are_files_lost_ || !slow_syncs_.is_high(now)) return false;
  const auto percent = [](std::uint64_t part, std::uint64_t whole) {
    return part / (whole / 100 + 1);
  };
  const std::uint64_t done =
      std::min<std::uint64_t>(percent(copied_bytes_, state_bytes_at_begin_), 100);
  const std::uint64_t next_due =
      std::max(percent(log_bytes_, log_bytes_max(machine)), percent(work_, work_max(machine)));
  return next_due <= done * 2 / 5;
}

void SnapshotMaker::begin(const raft::Core& core, kv::StateMachine& machine,
                          std::vector<SnapshotJob>& jobs) {
  CHECK(!making_);
  making_ = core.meta_at(machine.applied_index());
  making_->terms = core.terms_until(machine.applied_index());
  is_copied_ = false;
  copied_bytes_ = 0;
  unwritten_bytes_ = 0;
  rate_ = {};
  log_bytes_at_begin_ = std::exchange(log_bytes_, 0);
  work_at_begin_ = std::exchange(work_, 0);
  changes_at_begin_ = machine.change_count();
  state_bytes_at_begin_ = machine.state_bytes();
  number_ = prng_.next();
  for (Waiting& waiting : waiting_) waiting.has_begun = true;
  // The file will replace the log up to its last entry, so the two must agree.
  CHECK(core.log().term_at(making_->last.index) == making_->last.term);
  CHECK(making_->membership == core.membership_at(making_->last.index));
  machine.begin_snapshot();
  jobs.emplace_back(job::BeginSnapshot{*making_, number_, are_files_lost_});
}

void SnapshotMaker::abandon(std::size_t state_bytes, std::vector<SnapshotJob>& jobs) {
  saved_state_bytes_ = state_bytes;
  log_bytes_ = 0;
  work_ = 0;
  saved_changes_ = 0;
  if (!making_) return;
  making_.reset();
  for (Waiting& waiting : waiting_) waiting.has_begun = false;
  jobs.emplace_back(job::AbandonSnapshot{});
}

Index SnapshotMaker::on(const result::SnapshotMade& made) {
  // The snapshot was perhaps abandoned when its file was complete already.
  if (making_ && making_->last == made.id.last) {
    making_.reset();
    saved_changes_ = changes_at_begin_;
    saved_state_bytes_ = state_bytes_at_begin_;
    replaces_ = false;
    complete_if(true, kv::Reply::ok());
  }
  return made.id.last.index;
}

void SnapshotMaker::on(Instant now, const result::SnapshotFailed& failed) {
  if (!making_ || failed.number != number_) return;
  making_.reset();
  log_bytes_ += log_bytes_at_begin_;
  work_ += work_at_begin_;
  not_before_ = now + kRetryPause;
  complete_if(true, kv::Reply::error("ERR no snapshot was made: " + failed.reason));
}

// A request that arrives while a snapshot is being made is not completed by that snapshot, which
// may lack writes that the client already saw acknowledged. The next snapshot completes it.
void SnapshotMaker::complete_if(bool has_begun, const kv::Reply& reply) {
  std::erase_if(waiting_, [&](const Waiting& waiting) {
    if (waiting.has_begun != has_begun) return false;
    completions_.push_back({waiting.key, reply});
    return true;
  });
}

Instant SnapshotMaker::next_deadline() const {
  const bool has_room = unwritten_bytes_ < config_.state_window_bytes;
  return making_ && !is_copied_ && has_room ? rate_.next_at() : Instant::max();
}

}  // namespace holdfast::replica
