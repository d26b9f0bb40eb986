#include "sim/cluster.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ostream>
#include <utility>

#include "replica/leases/local_reads.hpp"
#include "sim/backbone.hpp"

namespace holdfast::sim {

namespace {

// Each part of the simulation has its own random numbers, so that a draw in one part does not
// change those of another.
enum class Part : std::uint64_t { kNetwork = 1, kStreams, kProcess };

Rng rng_for(std::uint64_t seed, Part part, std::uint64_t number = 0) {
  Rng rng(seed ^ (static_cast<std::uint64_t>(part) << 32) ^ number);
  return rng.fork();
}

Instant lease_end_of(Process& process) {
  const node::Node* running = process.program()->node();
  if (running == nullptr) return {};
  return process.true_time_of(running->replica().local_reads().held().end());
}

Clock draw_clock(Rng rng, std::int64_t skew_ppm_max) {
  const auto range = static_cast<std::uint64_t>(2 * skew_ppm_max + 1);
  const auto skew = static_cast<std::int64_t>(rng.below(range)) - skew_ppm_max;
  return Clock(Events::kStart, rng.between(Duration(0), std::chrono::hours(1)), skew);
}

}  // namespace

Cluster::Cluster(ClusterOptions options)
    : options_(std::move(options)),
      network_(events_, rng_for(options_.seed, Part::kNetwork), *this),
      streams_(events_, rng_for(options_.seed, Part::kStreams), *this),
      time_check_(options_.skew_ppm_max),
      links_(events_, network_, counters_, [this](NodeId id) -> Process& { return process(id); }) {
  network_.set_conditions(options_.conditions);
  network_.set_observer(options_.observer);
  streams_.set_conditions(options_.stream_conditions);
  if (options_.log != nullptr)
    streams_.set_log([this](NodeId id, const auto& line) { print(id, line); });
  monitor_.set_pending_bytes_max(options_.pending_bytes_max);
  for (std::uint64_t number = 1; number <= options_.nodes; ++number) {
    const NodeId id(number);
    Rng rng = rng_for(options_.seed, Part::kProcess, number);
    const Clock clock = draw_clock(rng.fork(), options_.skew_ppm_max);
    nodes_.push_back(id);
    if (number > options_.nodes - options_.spares) without_data_.insert(id);
    Process::Surroundings& cluster = *this;
    Process& made =
        *processes_.emplace(id, std::make_unique<Process>(events_, rng.fork(), id, clock, cluster))
             .first->second;
    made.set_disk_speed(options_.disk_speed);
    made.set_turn_time(options_.turn_time);
    if (options_.restored && has_data(id)) restore_backup(id);
  }
}

Cluster::~Cluster() = default;

StreamId Endpoint::connect(StreamEnd& end, std::uint64_t client) const {
  return streams().connect(end, client, node, is_shard_port);
}

Streams& Endpoint::streams() const {
  return cluster->streams();
}

std::vector<Address> Cluster::addresses() const {
  std::vector<Address> all;
  for (const NodeId id : nodes_) all.push_back(address(id));
  return all;
}

std::optional<Endpoint> Cluster::endpoint_at(const Address& address) {
  Cluster* cluster = backbone() ? backbone()->cluster_at(site_at(address)) : this;
  const auto node = node_at(address);
  if (cluster == nullptr || !node || !cluster->processes_.contains(*node)) return std::nullopt;
  return Endpoint{cluster, *node, address == shard_address_of(*node, cluster->site())};
}

const kv::StateMachine* Cluster::state_of(NodeId id) {
  Program* program = process(id).program();
  return program == nullptr ? nullptr : &program->node()->replica().machine();
}

const kv::StateMachine* Cluster::newest_state() {
  const kv::StateMachine* newest = nullptr;
  for (const NodeId id : nodes_) {
    const kv::StateMachine* state = has_wrong_disk(id) ? nullptr : state_of(id);
    if (state && (!newest || state->applied_index() > newest->applied_index())) newest = state;
  }
  return newest;
}

void Cluster::switch_off() {
  is_off_ = true;
  for (const NodeId id : nodes_) crash(id, true);
}

void Cluster::switch_on() {
  is_off_ = false;
  start_all();
}

void Cluster::start_all() {
  for (const NodeId id : nodes_) start(id);
}

bool Cluster::run_until(const std::function<bool()>& condition, Duration at_most) {
  return (options_.place.tasks ? *options_.place.tasks : own_tasks_).wait(condition, at_most);
}

void Cluster::crash(NodeId id, bool power_lost) {
  Process& victim = process(id);
  if (!victim.is_running()) return;
  victim.crash(power_lost);
  lease_check_.process_ended(id);
  if (!power_lost) close_peer_connections(id);
  streams_.node_died(id, !power_lost);
  links_.ended(id);
  reset_links(id);
  report_state(id);
}

void Cluster::retire(NodeId id) {
  retired_.insert(id);
  crash(id, false);
}

// The kernel closes the connections of a process that ends, so its peers notice the end. Must not
// be called when the machine loses power.
void Cluster::close_peer_connections(NodeId id) {
  for (const NodeId other : others(id)) network_.process_ended(id, other);
  if (backbone()) backbone()->close_connections(in_backbone(id));
}

void Cluster::start(NodeId id) {
  if (process(id).is_running()) return;
  replace_if_files_are_deleted(id);
  if (is_off_ || must_be_added(id) || retired_.contains(id)) return;
  process(id).start(options_.start, next_seed());
  reset_links(id);
  report_state(id);
}

std::uint64_t Cluster::next_seed() {
  return Prng(options_.seed ^ (++starts_ << 40)).next();
}

void Cluster::start_and_lose_power(NodeId id, std::uint64_t operation) {
  replace_if_files_are_deleted(id);
  if (is_off_ || must_be_added(id) || retired_.contains(id)) return;
  process(id).disk().power_off_at(operation);
  process(id).start(options_.start, next_seed());
  process(id).crash(true);
}

void Cluster::jump_clock(NodeId id, Duration ahead) {
  time_check_.clock_jumped(ahead);
  process(id).jump_clock(ahead);
}

bool Cluster::set_wall_clock_ahead(NodeId id, Duration ahead) {
  if (ahead != Duration()) {
    const bool is_outvoted = std::ranges::all_of(memberships_, [&](const auto& known) {
      return !time_check_.has_wrong_majority(known.second, id);
    });
    if (!monitor_.has_cluster() || !is_outvoted) return false;
    time_check_.wall_clock_is_wrong(id);
    counters_.add("wall clocks: a minority is wrong");
  }
  process(id).set_wall_clock_ahead(ahead);
  return true;
}

std::vector<NodeId> Cluster::others(NodeId id) const {
  std::vector<NodeId> others = nodes_;
  std::erase(others, id);
  return others;
}

void Cluster::reset_links(NodeId id) {
  for (const NodeId other : nodes_) {
    if (other != id) network_.reset_link(id, other);
  }
  if (backbone()) backbone()->reset_links(in_backbone(id));
}

void Cluster::partition(const std::vector<std::vector<NodeId>>& groups) {
  const auto group_of = [&](NodeId id) {
    return std::ranges::find_if(
        groups, [&](const auto& group) { return std::ranges::find(group, id) != group.end(); });
  };
  for (const NodeId a : nodes_) {
    for (const NodeId b : nodes_) {
      if (a == b) continue;
      const auto group = group_of(a);
      if (group == groups.end() || group != group_of(b)) network_.cut(a, b);
    }
  }
}

void Cluster::heal() {
  network_.heal();
  streams_.heal();
}

NodeId Cluster::leader() const {
  NodeId leader;
  Term newest;
  for (const auto& [id, process] : processes_) {
    if (!process->is_running()) continue;
    const raft::Core& core = process->program()->core();
    if (!core.is_leader() || core.term() < newest) continue;
    newest = core.term();
    leader = id;
  }
  return leader;
}

void Cluster::print(NodeId id, std::string_view line) const {
  if (options_.log == nullptr) return;
  const auto ms = (now() - Events::kStart) / std::chrono::milliseconds(1);
  *options_.log << fmt::format("{:>6} {}/{} {}\n", ms, site(), id.value(), line);
}

void Cluster::report_action(const std::string& what, NodeId node) {
  print(node, "* " + what);
  if (options_.observer != nullptr) options_.observer->fault(now(), what, node);
}

void Cluster::report_state(NodeId id) {
  if (options_.observer == nullptr) return;
  const SeenNode node = process(id).observe();
  SeenNode& last = seen_[id];
  if (last == node) return;
  last = node;
  options_.observer->node(now(), node);
}

Counters Cluster::counters() const {
  Counters counters = counters_;
  const Network::Counts& counts = network_.counts();
  counters.add("network: frames", counts.requests + counts.replies);
  counters.add("network: frames lost", counts.lost);
  counters.add("network: frames duplicated", counts.duplicated);
  counters.add("network: frames damaged", counts.damaged);
  counters.add("network: frames torn", counts.torn);
  counters.add("network: frames held", counts.held);
  counters.add("network: frames cut off", counts.cut);
  counters.add("network: client connections broken", streams_.broken());
  counters.add("entries committed", monitor_.committed().value());
  counters.add("terms with a leader", monitor_.terms_with_leader());
  counters.add("wall clocks: a majority is wrong, perhaps after a change of members",
               time_check_.is_over() ? 1 : 0);
  return counters;
}

void Cluster::restored(Process& process, const raft::Restored& restored) {
  monitor_.booted(process.id(), restored);
  lease_check_.process_ended(process.id());
  counters_.add(restored.last_index() == restored.base.index ? "start: empty log"
                                                             : "start: restored log");
}

void Cluster::started(Process& process, const std::vector<std::string>& notes) {
  // A node may have stored its suspicion although that write has reported an error.
  if (process.program()->core().is_suspect()) must_notice_.erase(process.id());
  await_witness(process.id());
  for (const std::string& note : notes) counters_.add_line("start: " + note);
}

void Cluster::written(Process& process, const std::vector<raft::Persist>& batches) {
  const raft::Core& core = process.program()->core();
  monitor_.written(core, batches);
  // If the program is the Raft core alone, its entries have no time.
  if (process.program()->node() == nullptr) return;
  time_check_.written(process.true_time(), core.membership(), batches);
  if (core.is_leader()) time_check_.proposed(process.true_time(), core.term(), batches);
}

void Cluster::made_durable(Process& process, const std::vector<raft::Persist>& batches) {
  monitor_.made_durable(process.id(), batches);
}

void Cluster::send(Process& process, std::vector<replica::Outgoing> messages) {
  std::erase_if(messages, [&](const replica::Outgoing& outgoing) {
    if (shard_of(outgoing.to)) backbone()->send(in_backbone(process.id()), outgoing);
    return static_cast<bool>(shard_of(outgoing.to));
  });
  monitor_.sent(process.true_time(), process.program()->core(), messages);
  lease_check_.sent(process.true_time(), process.program()->core(), lease_end_of(process),
                    messages);
  // If the program is the Raft core alone, it has no connections, and each message is sent.
  const bool has_links = process.program()->node() != nullptr;
  for (const replica::Outgoing& outgoing : messages) {
    if (has_links && !links_.is_up(process.id(), outgoing.to)) continue;
    network_.send(process.id(), outgoing.to, outgoing.message);
  }
}

void Cluster::connect_to(Process& process, const std::map<NodeId, std::vector<Address>>& peers) {
  const auto far = peers.lower_bound(far_node(kHomeShard, NodeId()));
  links_.connect_to(process.id(), {peers.begin(), far});
  if (backbone()) backbone()->connect_to(in_backbone(process.id()), {far, peers.end()});
}

bool Cluster::is_connected(const Process& process, NodeId peer) const {
  if (shard_of(peer)) return backbone()->is_up(in_backbone(process.id()), peer);
  return links_.is_up(process.id(), peer);
}

void Cluster::logged(Process& process, node::LogLevel level, const std::string& line) {
  print(process.id(), line);
  if (level == node::LogLevel::kDebug) {
    counters_.add_line("trace: " + line);
  } else {
    counters_.add_line("log: " + line);
  }
  if (options_.observer != nullptr) options_.observer->trace(now(), process.id(), line);
  // Damage without an injected fault is a bug, such as a missing sync or an early deletion. It must
  // be caught here, because the repair from the peers would hide it.
  const bool is_damage = level != node::LogLevel::kDebug && line.contains(".cold") &&
                         (line.contains("is damaged") || line.contains("is missing"));
  if (is_damage && options_.has_sound_cold_files)
    throw Monitor::Violation("a cold value was lost without a fault of its file: " + line);
}

void Cluster::turn_ended(Process& process) {
  report_state(process.id());
  monitor_.turn_ended(*process.program());
  lease_check_.turn_ended(process.true_time(), process.program()->core(), lease_end_of(process));
  check_directory(process);
  check_damage(process);
  check_forgotten(process);
  const node::Node* running = process.program()->node();
  if (running != nullptr && running->is_shard_stopped() && !may_stop_as_shard_ &&
      !has_wrong_disk(process.id()))
    throw Monitor::Violation("a healthy shard has stopped serving");
  note_membership(process);
}

void Cluster::must_join(Process& process) {
  ended(process, node::Exit::kClean, "");
  if (has_data(process.id())) {
    // Its data is old or damaged. Like the server, it sets the data aside, and joins with an empty
    // folder.
    counters_.add("members: a node has set its data aside");
    lose_data(process.id());
  } else {
    counters_.add("members: a node has noticed that its data was lost");
  }
  on_must_join_(process.id());
}

void Cluster::ended(Process& process, node::Exit exit, const std::string& reason) {
  const NodeId id = process.id();
  if (reason.contains("which is outdated") && !wrong_disks_.contains(id)) {
    throw Monitor::Violation("a node takes its newest data folder for an outdated one");
  }
  if (exit == node::Exit::kClean) {
    counters_.add("stop: clean");
    report_action("stopped", id);
  } else {
    stops_.emplace_back(id, reason);
    counters_.add_line("stop: " + reason);
    report_action("stopped: " + reason, id);
  }
  close_peer_connections(id);
  streams_.node_died(id, true);
  links_.ended(id);
  reset_links(id);
  report_state(id);
}

void Cluster::frame_refused(Process& process, NodeId from) {
  counters_.add("network: damaged frames refused");
  if (shard_of(from)) return backbone()->reset_link(in_backbone(process.id()), from);
  network_.reset_link(process.id(), from);
}

void Cluster::frame_arrived(NodeId to, NodeId from, std::string_view bytes) {
  process(to).frame_arrived(from, bytes);
}

void Cluster::part_arrived(NodeId to, NodeId from) {
  process(to).input([from](Program& program) {
    if (program.node() != nullptr) program.node()->peer_is_sending(from);
  });
}

void Cluster::link_was_reset(NodeId a, NodeId b) {
  links_.broken(a, b);
  process(a).link_was_reset(b);
  process(b).link_was_reset(a);
}

void Cluster::peer_was_lost(NodeId node, NodeId peer) {
  if (links_.is_up(peer, node)) return;  // the peer has started and connected again
  process(node).input([peer](Program& program) {
    if (program.node() != nullptr) program.node()->peer_lost(peer);
  });
}

bool Cluster::stream_accepted(NodeId node, StreamId id) {
  return process(node).stream_accepted(id);
}

void Cluster::stream_received(NodeId node, StreamId id, std::string_view bytes) {
  process(node).stream_received(id, bytes);
}

void Cluster::stream_closed(NodeId node, StreamId id) {
  process(node).stream_closed(id);
}

}  // namespace holdfast::sim
