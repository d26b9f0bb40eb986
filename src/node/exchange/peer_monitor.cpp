#include "node/exchange/peer_monitor.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "node/exchange/move_status.hpp"

namespace holdfast::node {

namespace {

using frontend::Link;
using wire::kReportInterval;

// A node counts as cut off after this long without a leader, enough time for several elections.
Duration cut_off_after(const Options& options) {
  return std::max<Duration>(std::chrono::seconds(3), 5 * options.replica.raft.election_timeout_max);
}

}  // namespace

void PeerMonitor::introduced(const wire::Hello& hello) {
  node_.reports[hello.from] = {.heard_at = node_.now()};
  has_new_peer_ = true;
  // Treat the hello as a first report. If this node is elected soon, it will need the peer's
  // wall-clock time.
  receive(hello.from, {.unix_ms = hello.unix_ms});
}

void PeerMonitor::heard(NodeId peer, Instant now) {
  PeerReport& known = node_.reports[peer];
  known.heard_at = now;
  known.is_silent = false;
}

void PeerMonitor::receive(NodeId peer, const wire::Report& report) {
  node_.replica.receive(node_.now(), peer, report);
  const auto facts = report.health.and_then(CompressedFacts::decompress);
  if (facts) node_.reports[peer].health = *facts;
  if (report.moves) node_.reports[peer].moves = *report.moves;
  if (!report.serving) return;
  node_.reports[peer].serving = report.serving;
  node_.reports[peer].can_serve = report.can_serve.value_or(false);
  node_.reports[peer].is_suspect = report.is_suspect;
  give_hints();
}

bool PeerMonitor::end_turn(Instant now, bool has_listeners) {
  const bool is_due = now >= due_;
  const wire::ServingState state = own_state(has_listeners);
  if (is_due) {
    check_silence(now);
    due_ = now + kReportInterval;
  }
  const bool is_complete = std::exchange(has_new_peer_, false) || is_due || is_urgent(state);
  if (is_complete) {
    sent_ = state;
    sent_can_serve_ = node_.can_serve(node_.options.id);
    give_hints();
  }
  send_reports(is_complete);
  const Link link = find_link(now);
  const NodeId leader = node_.raft().leader();
  const bool has_new_leader = std::exchange(leader_, leader) != leader;
  if (link == node_.link) return is_due || has_new_leader;
  log_link(link, now);
  node_.link = link;
  return true;
}

wire::ServingState PeerMonitor::own_state(bool has_listeners) const {
  const Index applied = node_.replica.machine().applied_index();
  return {.applied = applied,
          .unapplied = std::max(node_.raft().commit_index(), applied).value() - applied.value(),
          .is_current = node_.replica.is_current(),
          .has_listeners = has_listeners};
}

bool PeerMonitor::is_urgent(const wire::ServingState& state) const {
  const bool has_replayed = !state.is_current && state.unapplied == 0 && sent_.unapplied > 0;
  return has_replayed || state.is_current != sent_.is_current ||
         (state.has_listeners && !sent_.has_listeners) ||
         node_.can_serve(node_.options.id) != sent_can_serve_;
}

void PeerMonitor::check_silence(Instant now) {
  std::erase_if(node_.reports,
                [&](const auto& peer) { return node_.peers.hello_of(peer.first) == nullptr; });
  // Skip the check if this node was busy or suspended, because messages may be waiting to be read.
  if (now - due_ > kReportInterval) return;
  for (PeerReport& known : node_.reports | std::views::values)
    known.is_silent = now - known.heard_at > down_after(node_.options);
}

void PeerMonitor::send_reports(bool is_complete) {
  wire::Report report = node_.replica.take_report(node_.now(), is_complete);
  if (is_complete) {
    report.serving = sent_;
    report.can_serve = sent_can_serve_;
    report.is_suspect = node_.raft().is_suspect();
    report.unix_ms = node_.unix_ms();
    report.health = facts_.compress(node_.facts);
    if (node_.options.shard_listen) report.moves = own_move_report(node_);
  }
  if (report == wire::Report()) return;
  std::vector<replica::Outgoing> messages;
  for (const raft::Member& member : node_.raft().membership().members) {
    if (member.id == node_.options.id) continue;
    const auto known = node_.reports.find(member.id);
    if (report.serving)
      report.serving->hears_receiver = known == node_.reports.end() || !known->second.is_silent;
    messages.push_back({member.id, report});
  }
  if (!messages.empty()) node_.environment.send(std::move(messages));
}

void PeerMonitor::give_hints() {
  replica::PeerHints hints;
  for (const auto& [peer, known] : node_.reports) {
    const auto& state = known.serving;
    if (!state || !state->is_current || state->unapplied > 0) hints.behind.insert(peer);
    hints.have_listeners |= state && state->has_listeners && node_.is_up(peer);
  }
  for (const raft::Member& member : node_.raft().membership().members) {
    if (!node_.is_up(member.id)) hints.down.insert(member.id);
  }
  node_.replica.set_peer_hints(std::move(hints));
}

// Whether this node leads, or has a link to the leader that works in both directions. Receiving
// heartbeats is no proof: a follower whose replies are lost gets heartbeats, but no entries.
bool PeerMonitor::has_leader() const {
  const NodeId leader = node_.raft().leader();
  if (!leader || leader == node_.options.id) return static_cast<bool>(leader);
  const wire::ServingState* serving = node_.serving_state_of(leader);
  return node_.environment.is_connected(leader) && (serving == nullptr || serving->hears_receiver);
}

Link PeerMonitor::find_link(Instant now) {
  if (has_leader()) return Link::kUp;
  const bool has_members = !node_.raft().membership().members.empty();
  if (node_.link == Link::kUp || node_.link == Link::kNoCluster) unlinked_since_ = now;
  if (!has_members) return Link::kNoCluster;
  if (node_.link == Link::kCutOff) return Link::kCutOff;
  Duration patience = cut_off_after(node_.options);
  if (node_.is_election_possible(node_.suspects()))
    patience = std::max(patience, node_.options.replica.request_timeout);
  return now - unlinked_since_ < patience ? Link::kElecting : Link::kCutOff;
}

void PeerMonitor::log_link(Link link, Instant now) const {
  const auto seconds = (now - unlinked_since_) / std::chrono::seconds(1);
  if (node_.link == Link::kCutOff) {
    return node_.log(LogLevel::kInfo,
                     "this node reaches the majority again after {} s, and serves its clients",
                     seconds);
  }
  if (link != Link::kCutOff) return;
  std::vector<std::uint64_t> down;
  for (const raft::Member& member : node_.raft().membership().members) {
    if (member.votes && !node_.is_up(member.id)) down.push_back(member.id.value());
  }
  const std::string advice =
      down.empty() ? "Check the disks of the nodes, and the network between them"
                   : fmt::format("Start the missing nodes, or check the network to them: {}",
                                 fmt::join(down, ", "));
  node_.log(LogLevel::kWarning,
            "this node is cut off from the majority: it has had no leader for {} s. Its clients' "
            "requests fail with CLUSTERDOWN, PING fails, and subscribers and idle clients are "
            "disconnected. {}",
            seconds, advice);
}

}  // namespace holdfast::node
