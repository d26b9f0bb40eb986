#include "node/node.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.hpp"
#include "base/version.hpp"
#include "config/memory_limit.hpp"
#include "replica/leases/local_reads.hpp"

namespace holdfast::node {

namespace {

// How long the node's thread may wait for the disk when it has nothing else to do. This saves the
// 0.05 ms that it takes to give the batch to the log's thread. A leader waits for a shorter time,
// because its clients may send requests at any moment.
constexpr Duration kLeaderPatience = std::chrono::milliseconds(1);
constexpr Duration kFollowerPatience = std::chrono::milliseconds(5);

}  // namespace

Node::Node(Options& options, Start start, Environment& environment)
    : options_(options),
      node_(options, start, environment, std::bind_front(&Node::wait_for_disk, this)),
      channels_(node_, start.seed),
      shards_(node_, clients_, shared_, channels_, questions_, start),
      pops_(node_, channels_, shared_.pops, {shards_.links(), shards_.calls(), shards_.router()},
            start.seed),
      services_(node_, clients_, delivery_, shutdown_, cross_node_, health_, shards_,
                pops_.settler(), start),
      identity_(node_, shutdown_, start),
      put_back_(node_, start),
      founder_(node_, identity_, start),
      declared_settings_(node_, start.initial.log_changes_users,
                         [this] { return health_.view(); }) {
  services_.change_options = std::bind_front(&Node::change_options, this);
  if (options.sentinel_listen) {
    sentinel_.emplace(node_, frontend::DataPort{settings_, for_clients_}, cross_node_.questions);
  }
}

void Node::start() {
  audit_.record({.event = kv::AuditEvent::kStart});
  follow_rules();
  identity_.follow(node_.raft().membership());
  founder_.maybe_begin_cluster();
}

Client* Node::accept(std::string address, ClientStream& stream,
                     const std::optional<std::string>& certificate_name, Port port) {
  if (port == Port::kSentinel) {
    return sentinel_->clients().accept(node_.now(), std::move(address), stream, certificate_name);
  }
  const std::uint64_t refused = clients_.refused();
  Client* client = clients_.accept(node_.now(), std::move(address), stream, certificate_name);
  const bool is_for_replicas =
      node_.options.replica_listen ? port == Port::kReplica : sentinel_ && port == Port::kData;
  if (client != nullptr && is_for_replicas) client->show_true_role();
  if (client != nullptr && port == Port::kShard) client->serve_at_shard_port();
  if (refused == 0 && clients_.refused() == 1) {
    node_.log(LogLevel::kWarning,
              "refused a client: {} clients are connected, the limit that --max-clients sets",
              node_.options.max_clients);
  }
  return client;
}

void Node::handshake_failed(const std::string& address) {
  audit_.record({.event = kv::AuditEvent::kLogin,
                 .outcome = kv::AuditOutcome::kDenied,
                 .address = address,
                 .via = "tls"});
}

HttpLogin Node::log_in(const HttpUser& visitor) {
  return http_logins_.log_in(node_.now(), visitor);
}

void Node::change_options(const config::Change& change) {
  const Options before = options_;
  change(options_);
  settings_ = make_settings(options_);
  node_.replica.local_reads().set_leader_lease(options_.has_leader_lease());
  if (sentinel_) sentinel_->options_changed();
  node_.environment.options_changed(before);
}

void Node::reload_options(const config::Change& change) {
  const Options before = options_;
  change_options(change);
  audit_.record_reload(before);
  declared_settings_.options_reloaded();
}

void Node::close_clients() {
  clients_.close_all();
  pops_.stop();
  if (sentinel_) sentinel_->clients().close_all();
  audit_.record_stop();
}

// Other nodes wait for this node's messages and disk writes, so these come first in a turn.
// Applying committed entries may take long, so it comes after them.
void Node::end_turn() {
  if (node_.exit) return;
  identity_.end_if_excluded();
  if (node_.exit) return;
  put_back_.begin_turn(node_.now());
  founder_.maybe_begin_cluster();
  delivery_.serve_expected_elements();
  if (node_.replica.backlog().has_entries()) send_urgent();
  process();
  if (write_log()) {
    // More entries are durable now, so there may be further messages and replies to send.
    process();
    if (!unwritten_.empty()) node_.environment.write_log(std::exchange(unwritten_, {}));
  }
  if (shutdown_.needs_view()) shutdown_.stop_if_spare(health_.view());
  shutdown_.end_turn();
  outages_.end_turn(node_.now());
}

// Anybody may be able to connect to the sentinel port, so its clients take nothing from the data.
void Node::note_memory() {
  node_.replica.set_memory(config::memory_limits(options_), [this] {
    const std::size_t heap = node_.environment.allocated_bytes();
    return heap - std::min(heap, sentinel_ ? sentinel_->clients().memory() : 0);
  });
}

void Node::send_urgent() {
  do {
    outages_.before_sending(node_.now());
    note_memory();
    distribute(node_.replica.take_urgent(node_.now()));
  } while (write_log());
}

void Node::process() {
  node_.has_work = false;
  if (node_.now() >= node_.replica.tick_due()) {
    // After a long turn, or after the whole process was suspended, a heartbeat may be waiting to be
    // read. Read it first, so that this node does not start an election without need.
    node_.environment.read_peers();
    node_.replica.tick(node_.now());
  }
  const Instant now = node_.now();
  outages_.before_sending(now);
  set_wall_clock(now);
  follow_rules();
  note_memory();
  node_.replica.set_interest(delivery_.interest());
  health_.scripts().before_requests(now);
  begin_work();
  replica::Output output = node_.replica.take_output(now);
  end_work();
  health_.scripts().measure_requests(now);
  const Instant worked_until = node_.now();
  node_.replica.turn_took(now, worked_until);
  outages_.note_work(worked_until - now);
  follow_rules();  // the node may know its store by now, and the clients may go on below
  report(output);
  // A node whose log is known to be wrong must have ended before it sends this output.
  const raft::Core& core = node_.raft();
  CHECK(node_.exit || !(core.fault() || core.has_forgotten() || core.is_contradicted()));
  distribute(std::move(output));
  cross_node_.waiters.pass_on_announcements();
  health_.end_turn(now);
  declared_settings_.end_turn(now);
  if (pops_.follow_rules(now))
    clients_.tell_all(now, &frontend::Connection::wake<frontend::PopGate>);
  follow_presence(now);
  role_news_.end_turn(now);
  questions_.end_turn(now);
  cross_node_.questions.end_turn(now);
  delivery_.serve_waiting_clients();
  shards_.end_turn(now, delivery_.is_behind());
  tell_peers(now);
  // A busy leader starts the disk write before it answers clients, so that both happen at once.
  const bool is_busy_leader = node_.raft().is_leader() && !node_.replica.backlog().is_free();
  if (is_busy_leader && !unwritten_.empty()) {
    node_.environment.write_log(std::exchange(unwritten_, {}));
  }
  for (const std::uint64_t client : clients_.flush(now)) {
    node_.replica.forget_client(client);
    shards_.forget_client(client);
  }
  shared_.pops.end_turn(now);
  shards_.flush(now);
  node_.replica.hold_results(delivery_.is_behind() || clients_.is_congested() ||
                             shards_.host().is_congested());
  channels_.flush(node_.now());
  if (sentinel_) sentinel_->end_turn(now);
  defragmenter_.end_turn(now);
  audit_.end_turn(now);
}

void Node::follow_presence(Instant now) {
  if (node_.exit) return;
  const frontend::Link before = node_.link;
  const bool has_listeners = !shared_.subscriptions.empty() || shared_.waiters.size() > 0 ||
                             !shared_.tracking.clients().empty() ||
                             node_.replica.local_reads().is_in_use(now);
  if (!peer_monitor_.end_turn(now, has_listeners)) return;
  if (node_.link != before) delivery_.link_changed(node_.link == frontend::Link::kUp);
  if (sentinel_) {
    sentinel_->publish_changes(now);
    if (node_.link != before)
      sentinel_->clients().tell_all(now, &frontend::Connection::wake<frontend::ElectionGate>);
  }
  if (node_.link != frontend::Link::kCutOff) return;
  clients_.dismiss(now);
  if (sentinel_) sentinel_->clients().dismiss(now);
}

// This comes before the replies to clients. So the count of a new subscriber is on its way to the
// leader before that client can tell anybody to publish.
void Node::tell_peers(Instant now) {
  if (node_.exit) return;
  cross_node_.subscribers.end_turn(now);
  pops_.end_turn(now);
  if (node_.own_writes.end_turn(now)) {
    note_memory();
    distribute(node_.replica.take_urgent(node_.now()));
  }
  cross_node_.waiters.end_turn(now);
  if (!node_.outbox.empty()) node_.environment.send(std::exchange(node_.outbox, {}));
}

void Node::begin_work() {
  is_working_ = true;
  node_.environment.begin_work({node_.raft().term(), node_.raft().is_leader()},
                               replica::work_patience(node_.replica.machine()));
}

void Node::end_work() {
  is_working_ = false;
  node_.environment.end_work();
}

// Each blocking read of a cold value calls begin_work() again, which restarts its time limit. So
// the peers hear from this node for as long as its disk returns values, however many a script
// needs.
Duration Node::wait_for_disk(absl::FunctionRef<void()> read) {
  const bool was_working = is_working_;
  const Instant began = node_.now();
  begin_work();
  read();
  if (!was_working) end_work();
  return node_.now() - began;
}

// Returns true if the log was written before this function returned.
bool Node::write_log() {
  if (unwritten_.empty() || node_.exit) return false;
  const Ticket last = unwritten_.back().ticket;
  const Duration patience = node_.raft().is_leader() ? kLeaderPatience : kFollowerPatience;
  // While the disk is being written, other turns may run and add to unwritten_.
  std::vector<raft::Persist> batches = std::exchange(unwritten_, {});
  // An announcement for a waiting client may follow the entry at once.
  const bool awaits_announcement = !node_.raft().is_leader() && shared_.waiters.size() > 0;
  const bool is_free = node_.replica.backlog().is_free() && !awaits_announcement &&
                       !node_.replica.local_reads().uses_lease();
  if (is_free && node_.environment.write_log_now(batches, patience)) {
    log_persisted(last);
    return true;
  }
  if (!batches.empty()) node_.environment.write_log(std::move(batches));
  return false;
}

void Node::log_persisted(Ticket ticket) {
  CHECK(unwritten_.empty() ? ticket <= last_ticket_ : ticket < unwritten_.front().ticket);
  node_.replica.persisted(node_.now(), ticket);
}

void Node::distribute(replica::Output output) {
  for (const auto& script : output.audited_scripts) audit_.record_script(script);
  if (node_.exit) return;
  if (output.membership) identity_.follow(*output.membership);
  for (raft::Persist& batch : output.persist) {
    // A durable ticket vouches for all earlier ones, so no batch may be skipped or reordered.
    CHECK(batch.ticket == last_ticket_.next());
    last_ticket_ = batch.ticket;
    unwritten_.push_back(std::move(batch));
  }
  if (!output.snapshot_jobs.empty()) node_.environment.run(std::move(output.snapshot_jobs));
  for (replica::LongRead& read : output.long_reads) node_.environment.run(std::move(read));
  if (!output.cold_reads.empty()) node_.environment.run(std::move(output.cold_reads));
  outages_.date(output.messages);
  pops_.flush();
  if (!output.messages.empty()) node_.environment.send(std::move(output.messages));
  node_.own_writes.completed(output.completions);
  health_.refusals().note_replies(output.completions);
  shards_.take_output(output);
  begin_work();  // to encode a long reply takes as long as to make it
  delivery_.tell_clients(output);
  end_work();
}

Instant Node::next_deadline() const {
  if (node_.has_work || clients_.has_work() || outages_.has_work()) return Instant();
  return std::min({node_.replica.next_deadline(), founder_.next_deadline(),
                   clients_.next_deadline(), delivery_.next_deadline(), shutdown_.next_deadline(),
                   peer_monitor_.next_deadline(), cross_node_.waiters.next_deadline(),
                   cross_node_.subscribers.next_deadline(), defragmenter_.next_deadline(),
                   shards_.next_deadline(), channels_.next_deadline(), questions_.next_deadline(),
                   role_news_.next_deadline(), audit_.next_deadline(), put_back_.next_deadline(),
                   pops_.next_deadline(), sentinel_ ? sentinel_->next_deadline() : Instant::max()});
}

void Node::set_wall_clock(Instant now) {
  constexpr Duration kInterval = std::chrono::seconds(1);
  if (now < wall_clock_due_) return;
  wall_clock_due_ = now + kInterval;
  node_.replica.time().set_unix_time(now, node_.unix_ms());
}

// The leader raises the rules for log entries when all nodes know newer ones; see StoreRules.
void Node::follow_rules() {
  const std::uint32_t rules = node_.rules();
  if (kv::are_newer(node_.options.replica.rules, rules))
    node_.replica.set_known_rules(shards_.rules().known());
  const std::uint32_t before = node_.peers.rules_in_force();
  if (rules == before) return;
  node_.peers.set_rules_in_force(rules);
  if (before == 0) return;  // the node starts
  node_.log(LogLevel::kInfo,
            "log entries are now executed by version {} of the rules. This node can't go back to a "
            "version of Holdfast that does not know them",
            rules);
}

void Node::report(const replica::Output& output) {
  for (const std::string& line : output.trace)
    node_.environment.log(LogLevel::kDebug, "raft: " + line);
  for (const std::string& line : output.warnings) node_.environment.log(LogLevel::kWarning, line);
  for (const std::string& line : output.errors) node_.environment.log(LogLevel::kError, line);
  if (output.fault) {
    node_.log(LogLevel::kCritical, "a safety check failed: {}. This node stops; please report this",
              *output.fault);
    return node_.end(Exit::kSafetyFault);
  }
  if (output.read_failure) {
    node_.log(LogLevel::kCritical, "{}. This node stops. Check the disk, and start the node again",
              *output.read_failure);
    return node_.end(Exit::kDiskFailed);
  }
  if (identity_.end_if_unfit()) return;
  if (node_.replica.state_check().may_be_wrong()) step_aside();
  if (output.removed) identity_.end_as_removed();
  report_leader();
}

// A node whose data may be wrong refuses clients. It should not lead, because MOVED sends clients
// to the leader.
void Node::step_aside() {
  if (!shared_.subscriptions.empty() || shared_.waiters.size() > 0 ||
      !shared_.tracking.clients().empty())
    clients_.close_listeners();
  const raft::Core& core = node_.raft();
  if (!core.is_leader()) return;
  for (const auto& [peer, match] : core.matches()) {
    const bool is_fit =
        node_.replica.state_check().healthy_nodes().contains(peer) || node_.can_serve(peer);
    if (is_fit && match >= core.commit_index() &&
        node_.replica.elections().transfer_leadership(node_.now(), peer))
      return;
  }
}

void Node::report_leader() {
  const raft::Core& core = node_.raft();
  const Leadership current{core.leader(), core.term(), core.is_leader()};
  if (reported_ == current) return;
  if (!reported_ || reported_->leader != current.leader) {
    const std::uint64_t term = current.term.value();
    current.leader
        ? node_.log(LogLevel::kInfo, "leader: node {}, term {}", current.leader.value(), term)
        : node_.log(LogLevel::kInfo, "leader: none known, term {}", term);
  }
  reported_ = current;
  if (current.leader && !current.is_own) delivery_.maybe_announce_move();
}

wire::Hello Node::hello_to(NodeId peer) const {
  if (shard_of(peer)) return shards_.links().hello_to(peer);
  wire::Hello hello = identity_.hello_to(peer);
  put_back_.add_to(hello);
  return hello;
}

std::optional<std::string> Node::objection_to(const wire::Hello& hello,
                                              const wire::Hello* connected) {
  if (!are_served(hello.rules))
    return std::string("it runs a release of Holdfast before 0.7.0. ") + kHowToUpgrade;
  auto objection = shard_of(hello.from) ? shards_.links().objection_to(hello)
                                        : identity_.objection_to(hello, connected);
  if (objection) put_back_.refused(hello);
  return objection;
}

void Node::peer_introduced(const wire::Hello& hello) {
  if (node_.exit) return;
  channels_.introduced(hello);
  if (shard_of(hello.from)) return shards_.links().introduced(hello);
  if (node_.peers.add(hello)) {
    node_.log(LogLevel::kInfo, "node {} at {}, which is not a member, has connected",
              hello.from.value(), hello.peer_address);
  }
  put_back_.introduced(hello);
  peer_monitor_.introduced(hello);
  cross_node_.waiters.link_reset(hello.from);
  node_.replica.link_changed(node_.now(), hello.from, replica::link::Connected{hello.directory});
  node_.connect_to_peers();
}

void Node::peer_message(NodeId from, wire::PeerMessage message) {
  if (shard_of(from) && !node_.exit) {
    outages_.note_far_peer(node_.now(), from);
    return shards_.receive(from, message);
  }
  // The first entry of a cluster has arrived in this turn. Two nodes may have begun a cluster each,
  // and their first entries have the same index and term, so Raft would take one for the other.
  // Until Peers knows the cluster and can tell them apart, all messages are dropped.
  const bool has_new_cluster = node_.raft().membership().cluster != node_.peers.cluster();
  if (node_.exit || has_new_cluster || !node_.peers.accepts_messages_of(from)) return;
  const Instant now = node_.now();
  peer_monitor_.heard(from, now);
  if (!outages_.admits(now, from, message)) return;
  channels_.receive(from, message);
  if (const auto* report = std::get_if<wire::Report>(&message)) {
    peer_monitor_.receive(from, *report);
    put_back_.receive(from, *report);
    if (report->waiters) cross_node_.waiters.receive(from, *report->waiters);
  } else {
    const auto* of_raft = std::get_if<raft::Message>(&message);
    if (of_raft != nullptr && std::holds_alternative<raft::VoteRequest>(*of_raft))
      identity_.maybe_tell_removal(from);
    node_.replica.receive(now, from, std::move(message));
  }
}

void Node::peer_link_reset(NodeId peer) {
  channels_.link_reset(peer);
  if (shard_of(peer)) return;
  node_.replica.link_changed(node_.now(), peer, replica::link::Reset());
  cross_node_.waiters.link_reset(peer);
}

void Node::peer_is_sending(NodeId from) {
  channels_.heard(from);
  if (shard_of(from)) return outages_.note_far_peer(node_.now(), from);
  if (!node_.peers.accepts_messages_of(from)) return;
  outages_.peer_is_sending(node_.now(), from);
  peer_monitor_.heard(from, node_.now());
  node_.replica.link_changed(node_.now(), from, replica::link::Sending());
}

void Node::peer_lost(NodeId peer) {
  channels_.lost(peer);
  if (shard_of(peer)) return shards_.links().lost(peer);
  node_.log(LogLevel::kDebug, "peer {}: it closed its connections", peer.value());
  node_.replica.link_changed(node_.now(), peer, replica::link::Lost());
  // The peer may have connected again already.
  if (node_.environment.is_connected(peer) || !node_.peers.lost(peer)) return;
  node_.connect_to_peers();
}

void Node::disk_room_changed(storage::DiskRoom room, const std::string& reason) {
  const bool were_files_lost = !node_.lost_files.empty();
  node_.lost_files = room == storage::DiskRoom::kLost ? reason : "";
  switch (room) {
    case storage::DiskRoom::kEnough:
      node_.log(LogLevel::kInfo, "{}: writes are accepted",
                were_files_lost ? "the data folder has all that a restart needs again"
                                : "the disk has free space again");
      break;
    case storage::DiskRoom::kReserve:
      node_.log(
          LogLevel::kError,
          "the disk is full: {}. Until it has free space, only deletes and snapshots are accepted",
          reason);
      break;
    case storage::DiskRoom::kNone:
      node_.log(LogLevel::kError,
                "the disk is full: {}. Writes are refused until it has free space", reason);
      break;
    case storage::DiskRoom::kLost:
      node_.log(LogLevel::kError,
                "files of the data folder are gone: {}. A restart would lose data, so this node "
                "refuses writes. Keep it running until its memory is saved; see docs/disasters.md, "
                "\"A data folder that was deleted\"",
                reason);
      break;
  }
  node_.replica.set_disk_room(room);
}

void Node::log_failed(const std::string& reason) {
  node_.log(
      LogLevel::kCritical,
      "writing the log failed: {}. This node stops, because it can't know which writes are durable",
      reason);
  node_.end(Exit::kDiskFailed);
}

void Node::removed_before_start() {
  // If a member has connected meanwhile, this node gets the membership from the log, which says for
  // certain whether it was removed.
  if (node_.raft().membership().members.empty()) shutdown_.stop_as_removed();
}

}  // namespace holdfast::node
