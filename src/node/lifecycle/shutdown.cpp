#include "node/lifecycle/shutdown.hpp"

#include "base/patience.hpp"
#include "health/stopping.hpp"
#include "health/text.hpp"
#include "replica/leases/local_reads.hpp"

namespace holdfast::node {

namespace {

// Nodes that are asked to stop at the same moment learn that of each other in this time.
constexpr Duration kAnnounceTime = std::chrono::seconds(2);
constexpr Duration kCheckPause = std::chrono::milliseconds(250);
constexpr Duration kTransferTime = std::chrono::seconds(1);
constexpr std::chrono::seconds kMoveTime(2);
constexpr Duration kAnswerTime = std::chrono::seconds(3);
// A removed node receives no further entries, so it can't answer most of the pending requests.
constexpr Duration kAnswerTimeRemoved = std::chrono::milliseconds(200);

}  // namespace

void Shutdown::stop(const std::string& reason) {
  if (stop_) {
    node_.log(LogLevel::kWarning, "asked to stop a second time ({}): stopping at once", reason);
    return node_.end(Exit::kClean);
  }
  if (wait_ || !node_.options.stop_keeps_quorum) return begin(reason);
  wait_ = Wait{reason, node_.now() + kAnnounceTime};
}

void Shutdown::stop_if_spare(const health::View& view) {
  std::vector<NodeId> awaited = health::awaited_before_stop(view);
  if (awaited.empty()) return begin(wait_->reason);
  wait_->check_at = node_.now() + kCheckPause;
  if (awaited == wait_->awaited) return;
  node_.log(LogLevel::kWarning,
            "not stopping yet ({}): the quorum needs this node, which waits for {} to be up and "
            "caught up (--stop-keeps-quorum). Another SIGTERM stops it now",
            wait_->reason, health::nodes_text(awaited));
  wait_->awaited = std::move(awaited);
}

void Shutdown::begin(const std::string& reason) {
  node_.log(LogLevel::kInfo, "stopping ({})", reason);
  node_.environment.stop_accepting_clients();
  node_.accepts_clients = false;
  node_.replica.local_reads().stop();
  node_.has_work = true;
  const Instant now = node_.now();
  const bool leads = node_.raft().is_leader();
  stop_ = Stop{Stop::Step::kTransfer, now + stretched(kTransferTime), leads};
  if (leads && node_.replica.elections().transfer_leadership(now))
    node_.log(LogLevel::kInfo, "transferring leadership");
}

void Shutdown::stop_as_removed() {
  if (stop_ && stop_->step == Stop::Step::kAnswer) return;
  node_.log(LogLevel::kInfo, "stopping: this node was removed from the cluster");
  node_.environment.stop_accepting_clients();
  node_.accepts_clients = false;
  begin_answering(kAnswerTimeRemoved);
}

void Shutdown::begin_answering(Duration time) {
  clients_.drain();
  stop_ = Stop{Stop::Step::kAnswer, node_.now() + time, false};
}

void Shutdown::end_turn() {
  if (std::exchange(is_requested_, false) && !stop_) begin("SHUTDOWN");
  if (!stop_ || node_.exit) return;
  const Instant now = node_.now();
  if (stop_->step == Stop::Step::kTransfer && has_transferred()) {
    if (const auto address = node_.address_to_move_to()) {
      clients_.announce_move(*address, kMoveTime.count());
      if (const std::size_t moving = clients_.moving(); moving > 0) {
        node_.log(LogLevel::kInfo, "asked {} clients to reconnect to {}", moving,
                  address->to_string());
      }
    }
    clients_.drain_others();
    stop_ = Stop{Stop::Step::kMove, now + kMoveTime, false};
  }
  if (stop_->step == Stop::Step::kMove && (now >= stop_->deadline || clients_.moving() == 0)) {
    begin_answering(stretched(kAnswerTime));
  }
  const bool is_last = stop_->step == Stop::Step::kAnswer;
  if (is_last && (now >= stop_->deadline || has_answered())) node_.end(Exit::kClean);
}

bool Shutdown::has_transferred() {
  const raft::Core& core = node_.raft();
  if (!stop_->was_leader) return true;
  const Instant now = node_.now();
  if (now >= stop_->deadline) return true;
  if (!core.is_leader()) return static_cast<bool>(core.leader());
  // If the target does not answer, another one is tried until the deadline.
  return !core.is_transferring() && !node_.replica.elections().transfer_leadership(now);
}

bool Shutdown::has_answered() const {
  const replica::Status status = node_.replica.status();
  return status.pending_writes == 0 && status.pending_reads == 0 && clients_.is_idle();
}

}  // namespace holdfast::node
