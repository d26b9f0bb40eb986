#include "node/lifecycle/shutdown.hpp"

#include "base/planted.hpp"

namespace holdfast::node {

namespace {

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
  node_.log(LogLevel::kInfo, "stopping ({})", reason);
  node_.environment.stop_accepting_clients();
  const Instant now = node_.now();
  const bool leads = node_.raft().is_leader();
  stop_ = Stop{Stop::Step::kTransfer, now + kTransferTime, leads};
  if (leads && node_.replica.transfer_leadership(now))
    node_.log(LogLevel::kInfo, "transferring leadership");
}

void Shutdown::stop_as_removed() {
  if (stop_ && stop_->step == Stop::Step::kAnswer) return;
  node_.log(LogLevel::kInfo, "stopping: this node was removed from the cluster");
  node_.environment.stop_accepting_clients();
  begin_answering(kAnswerTimeRemoved);
}

void Shutdown::begin_answering(Duration time) {
  clients_.drain();
  stop_ = Stop{Stop::Step::kAnswer, node_.now() + time, false};
}

void Shutdown::end_turn() {
  if (std::exchange(is_requested_, false) && !stop_) stop("SHUTDOWN");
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
    begin_answering(kAnswerTime);
  }
  const bool is_last = stop_->step == Stop::Step::kAnswer && !planted(Bug::kStopWaitsForever);
  if (is_last && (now >= stop_->deadline || has_answered())) node_.end(Exit::kClean);
}

bool Shutdown::has_transferred() {
  const raft::Core& core = node_.raft();
  if (!stop_->was_leader) return true;
  const Instant now = node_.now();
  if (now >= stop_->deadline) return true;
  if (!core.is_leader()) return static_cast<bool>(core.leader());
  // If the target does not answer, another one is tried until the deadline.
  return !core.is_transferring() && !node_.replica.transfer_leadership(now);
}

bool Shutdown::has_answered() const {
  const replica::Status status = node_.replica.status();
  return status.pending_writes == 0 && status.pending_reads == 0 && clients_.is_idle();
}

}  // namespace holdfast::node
