#include "node/lifecycle/put_back_watch.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "health/lost_writes.hpp"

namespace holdfast::node {

namespace {

// Evidence exists after two such intervals and two syncs, one of each at either node.
constexpr Duration kCountInterval = std::chrono::milliseconds(600);

}  // namespace

PutBackWatch::PutBackWatch(Context& node, const Start& start)
    : node_(node), seed_(start.seed), counts_(start.counts), stored_(start.counts) {
  std::set<NodeId> members;
  for (const raft::Member& member : node_.raft().membership().members) {
    const bool has_existed = member.directory != raft::kAbsentDirectory;
    if (member.id != node_.options.id && has_existed) members.insert(member.id);
  }
  if (members.empty()) return;
  wait_ = Wait{.missing = std::move(members), .looked_at = node_.started};
  node_.replica.elections().hold_back(node_.started, true);
}

void PutBackWatch::add_to(wire::Hello& hello) const {
  hello.committed = node_.raft().last_committed();
  const auto peer = counts_.peers.find(hello.to);
  if (peer != counts_.peers.end()) hello.heard = {peer->second.directory, peer->second.heard};
}

void PutBackWatch::refused(const wire::Hello& hello) {
  if (wait_ && hello.to == node_.options.id && hello.heard.directory != counts_.directory)
    wait_->missing.erase(hello.from);
}

void PutBackWatch::introduced(const wire::Hello& hello) {
  if (wait_) wait_->missing.erase(hello.from);
  in_touch_.insert(hello.from);
  newly_connected_.insert(hello.from);
  due_ = Instant();
  const bool is_evidence =
      hello.heard.directory == counts_.directory && hello.heard.count > counts_.own_for(hello.from);
  if (!is_evidence) return;
  pass_evidence(hello.heard.count);
  // It is too late to protect the sender's entries. The sender will set them aside, and it can join
  // again only if this node still counts.
  if (node_.raft().conflicts_with(hello.committed)) {
    return node_.log(LogLevel::kError,
                     "the disk of this node was put back to an earlier state, and the cluster has "
                     "gone on without acknowledged writes that node {} has. See docs/disasters.md, "
                     "\"A disk that was put back\"",
                     hello.from.value());
  }
  node_.log(LogLevel::kError,
            "the disk of this node was put back to an earlier state: node {} has seen a later one. "
            "This node starts again, and counts for no majority until it has caught up",
            hello.from.value());
  counts_.suspicion = seed_ | 1;
  has_ended_ = true;
  node_.end(Exit::kFailed);
}

// Raises all counts beyond what any member has heard from the lost disk, so that the members which
// connect later don't report the same event again.
void PutBackWatch::pass_evidence(std::uint64_t heard) {
  constexpr std::uint64_t kLeap = std::uint64_t{1} << 32;  // 80 years of normal counting
  counts_.floor = std::max(counts_.floor, heard) + kLeap;
  for (storage::Counts::Peer& peer : counts_.peers | std::views::values)
    peer.own = std::max(peer.own, counts_.floor);
}

std::optional<storage::Counts> PutBackWatch::counts_of_suspect() const {
  return has_ended_ ? std::optional(counts_) : std::nullopt;
}

void PutBackWatch::receive(NodeId peer, const wire::Report& report) {
  in_touch_.insert(peer);
  const wire::Hello* hello = node_.peers.hello_of(peer);
  if (!report.count || hello == nullptr || report.count->directory != hello->directory) return;
  storage::Counts::Peer& known =
      counts_.peers.try_emplace(peer, storage::Counts::Peer{.own = counts_.floor}).first->second;
  if (std::exchange(known.directory, hello->directory) != hello->directory) known.heard = 0;
  known.heard = std::max(known.heard, report.count->count);
  if (newly_connected_.erase(peer) != 0) due_ = Instant();
}

void PutBackWatch::begin_turn(Instant now) {
  continue_wait(now);
  follow_suspicion();
  maybe_store(now);
  report_blockade(now);
}

// PeerMonitor causes a turn in each wire::kReportInterval, which is often enough for the rest.
Instant PutBackWatch::next_deadline() const {
  const Instant write = storing_ || in_touch_.empty() ? Instant::max() : due_;
  return wait_ ? std::min(write, wait_->looked_at + wait_->left) : write;
}

// The time in which this process has stalled does not count, because no member could reach it.
void PutBackWatch::continue_wait(Instant now) {
  if (!wait_) return;
  const Duration passed = now - std::exchange(wait_->looked_at, now);
  wait_->left -= std::min(passed, wire::kReportInterval * 5 / 4);
  if (!wait_->missing.empty() && wait_->left > Duration()) return;
  wait_.reset();
  node_.replica.elections().hold_back(now, false);
}

void PutBackWatch::follow_suspicion() {
  if (counts_.suspicion == 0 || node_.raft().is_suspect()) return;
  node_.log(LogLevel::kInfo, "this node, whose disk was put back, counts for majorities again");
  counts_.suspicion = 0;
  due_ = Instant();
}

// A count never falls, even if its peer is removed and added again.
void PutBackWatch::follow_members() {
  std::erase_if(counts_.peers, [this](const auto& peer) {
    if (node_.raft().membership().contains(peer.first)) return false;
    counts_.floor = std::max(counts_.floor, peer.second.own);
    return true;
  });
}

void PutBackWatch::maybe_store(Instant now) {
  if (storing_ || now < due_) return;
  due_ = now + kCountInterval;
  const std::set<NodeId> in_touch = std::exchange(in_touch_, {});
  // A node that replays its log knows only old rules, but its counts show that newer ones are in
  // force.
  const bool keeps_counts = kv::has(node_.rules(), kv::feature::kDiskCounts) ||
                            !counts_.peers.empty() || counts_.floor != 0;
  if (!keeps_counts || !node_.lost_files.empty()) return;
  for (const NodeId peer : in_touch) {
    if (!node_.raft().membership().contains(peer)) continue;
    const std::uint64_t next = counts_.own_for(peer) + 1;
    counts_.peers[peer].own = next;
  }
  follow_members();
  if (counts_ == stored_) return;
  storing_ = counts_;
  node_.environment.store_counts(counts_);
}

void PutBackWatch::counts_stored(const std::string& error) {
  storage::Counts written = std::exchange(storing_, std::nullopt).value();
  const bool had_failed = std::exchange(has_failed_, !error.empty());
  if (has_failed_ && !had_failed) {
    node_.log(LogLevel::kWarning,
              "can't store the counts that show whether a disk was put back: {}. This node keeps "
              "trying",
              error);
  }
  if (has_failed_) return;
  stored_ = std::move(written);
  std::vector<replica::Outgoing> messages;
  messages.reserve(stored_.peers.size());
  for (const auto& [id, peer] : stored_.peers)
    messages.push_back({id, wire::Report{.count = wire::Count{stored_.directory, peer.own}}});
  node_.send_later(std::move(messages));
}

// The missing members get the usual time to connect before the operator is told.
void PutBackWatch::report_blockade(Instant now) {
  if (!node_.is_blocked_by_suspects()) return blocked_since_.reset();
  if (!blocked_since_) blocked_since_ = now;
  if (now - kTimeForMembersToConnect < *blocked_since_) return;
  blocked_since_ = Instant::max();
  std::vector<NodeId> down;
  for (const raft::Member& member : node_.raft().membership().members) {
    if (node_.raft().membership().is_voter(member.id) && !node_.is_up(member.id))
      down.push_back(member.id);
  }
  const std::set<NodeId> suspects = node_.suspects();
  const health::Problem problem =
      health::blocked_by_put_back({suspects.begin(), suspects.end()}, down);
  node_.log(LogLevel::kError, "{} {}", problem.text, problem.advice);
}

}  // namespace holdfast::node
