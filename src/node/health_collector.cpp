#include "node/health_collector.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <iterator>
#include <utility>

#include "config/setting.hpp"
#include "frontend/core/login.hpp"
#include "health/checks.hpp"
#include "health/rooms.hpp"
#include "health/text.hpp"
#include "health/verdict.hpp"
#include "kv/index/indexer.hpp"
#include "node/exchange/drift.hpp"
#include "node/moves/move_facts.hpp"
#include "node/pops/waiting_pops.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

namespace {

constexpr Duration kFactsInterval = std::chrono::milliseconds(500);
constexpr Duration kLoadInterval = std::chrono::seconds(1);

// The errors that the metrics count separately, each with the label for its cause.
constexpr std::array<std::pair<resp::ErrorCode, std::string_view>, 10> kRefusalCauses{
    {{resp::ErrorCode::kOutOfMemory, "memory"},
     {resp::ErrorCode::kDiskFull, "disk"},
     {resp::ErrorCode::kReadOnly, "import"},
     {resp::ErrorCode::kClusterDown, "no_majority"},
     {resp::ErrorCode::kUnknownOutcome, "unknown_outcome"},
     {resp::ErrorCode::kTryAgain, "overload"},
     {resp::ErrorCode::kLoading, "loading"},
     {resp::ErrorCode::kNoAuth, "login"},
     {resp::ErrorCode::kWrongPassword, "password"},
     {resp::ErrorCode::kNoPermission, "rights"}}};

std::uint64_t whole_ms(Duration time) {
  return static_cast<std::uint64_t>(std::max(time, Duration()) / std::chrono::milliseconds(1));
}

Traffic traffic_of(const frontend::SharedState& shared, const Clients& clients) {
  const frontend::Statistics& statistics = shared.statistics;
  Traffic traffic{
      .commits = health::Buckets::of(statistics.times.commits, statistics.times.commits_us),
      .refusals = {{"max_clients", clients.refused()}},
      .connections = clients.accepted(),
      .blocked_clients = shared.waiters.counted()};
  for (const auto& [name, command] : statistics.commands()) {
    if (command.calls == 0) continue;
    traffic.commands.emplace_back(name, health::Buckets::of(command.times, command.microseconds));
  }
  for (const auto& [code, cause] : kRefusalCauses) {
    // As in Redis, errors are counted by their first word.
    const std::string_view text = resp::row_of(code).text;
    const auto counted = statistics.errors().find(std::string(text.substr(0, text.find(' '))));
    traffic.refusals.emplace_back(cause,
                                  counted == statistics.errors().end() ? 0 : counted->second);
  }
  return traffic;
}

std::string index_text(const kv::IndexStatus& index) {
  constexpr std::size_t kShownBytes = 128;
  return fmt::format("'{}' of database {}", health::as_text(index.name.substr(0, kShownBytes)),
                     index.database);
}

health::IndexFacts sum_of_indexes(const std::vector<kv::IndexStatus>& indexes) {
  health::IndexFacts facts{.count = indexes.size()};
  for (const kv::IndexStatus& index : indexes) {
    facts.documents += index.documents;
    facts.failures += index.failures;
    facts.bytes += index.bytes;
    facts.backlog += index.backlog;
    facts.backlog_ms = std::max(facts.backlog_ms, index.backlog_ms);
    if (index.lacks_memory) {
      facts.without_memory = index_text(index);
    } else {
      facts.percent = std::min(facts.percent, index.percent);
    }
  }
  if (facts.failures > 0)
    facts.most_failures =
        index_text(*std::ranges::max_element(indexes, {}, &kv::IndexStatus::failures));
  return facts;
}

health::NamedNumbers facts_among(const frontend::Figures& figures) {
  health::NamedNumbers numbers;
  for (const frontend::Figure& figure : figures) {
    if (!figure.fact.empty()) numbers.emplace(figure.fact, std::get<std::uint64_t>(figure.value));
  }
  return numbers;
}

}  // namespace

void HealthCollector::end_turn(Instant now) {
  const raft::Core& core = node_.raft();
  if (std::exchange(term_, core.term()) != core.term()) ++events_.elections;
  if (const NodeId leader = core.leader(); leader && leader != leader_) {
    if (std::exchange(leader_, leader)) ++events_.leader_changes;
  }
  if (std::exchange(snapshot_, core.snapshot().index) != core.snapshot().index) {
    ++events_.snapshots;
    snapshot_unix_ms_ = node_.unix_ms();
    node_.activities.last_snapshot_time = now - std::exchange(node_.activities.not_saving_at, now);
  }
  if (core.leader() && node_.link != frontend::Link::kCutOff &&
      !node_.replica.is_receiving_snapshot())
    node_.activities.linked_at = now;
  scripts_.end_turn(now);
  lease_.end_turn(now);
  if (now < due_) return;
  // Update more often while catching up, so that peers learn quickly when this node is ready.
  due_ = now + (catch_up_.is_caught_up() ? kFactsInterval : kFactsInterval / 5);
  backups_.exchange();
  if (now - measured_at_ >= kLoadInterval) measure_load(now);
  const health::Host host = node_.environment.host();
  if (host.disk.size_bytes != 0) {
    // Let the log and the snapshots use the available space minus a margin. The margin includes
    // four log segments: the first and the last segment are only partly used, and deleted files
    // free their space late.
    const std::uint64_t space = host.disk.free_bytes + host.folder_bytes;
    const std::uint64_t margin = node_.options.disk_reserve_bytes + 4 * node_.options.segment_bytes;
    const auto usable = [&](std::uint64_t bytes) { return bytes - std::min(margin, bytes / 2); };
    const std::uint64_t most = host.folder_bytes_max == 0 ? space : host.folder_bytes_max;
    node_.replica.set_disk_bytes({.now = usable(std::min(space, most)), .most = usable(most)});
  }
  const replica::Status status = node_.replica.status();
  if (!status.is_loading) node_.activities.not_loading_at = now;
  if (!status.making_snapshot) node_.activities.not_saving_at = now;
  tiering_.update(now, status.tiering);
  health::Facts facts = own_facts(status, host);
  memory_.update(facts);
  node_.facts = Payload(health::encode(facts));
  node_.shard_health.clear();
  if (facts.shard == 0 && !facts.tiering.is_on) return;
  const health::View view = view_with(std::move(facts));
  if (view.own().tiering.is_on) tiering_.log_rooms(view);
  if (view.own().shard == 0) return;
  health::ShardHealth shard = health::judge_cluster(view);
  if (auto obstacle = health::obstacle_to_tiering(view))
    shard.tiering_obstacle = std::move(obstacle->text);
  shard.watches_archive = backups_.watches_archive();
  node_.shard_health = health::encode(shard);
  if (!shard.watches_archive && std::ranges::any_of(with_other_shards(view).other_shards,
                                                    &health::ShardHealth::watches_archive))
    backups_.expect_archive();
}

// A snapshot is reported both as an RDB save and as an AOF rewrite, because it serves as both.
void HealthCollector::add_info(std::vector<std::pair<std::string, std::string>>& lines) const {
  lines.emplace_back("rdb_last_save_time", std::to_string(snapshot_unix_ms_ / 1000));
  lines.emplace_back("rdb_saves", std::to_string(events_.snapshots));
  lines.emplace_back("aof_rewrites", std::to_string(events_.snapshots));
  const health::BackupFacts backups = backups_.facts();
  lines.emplace_back("backup_last_save_time", std::to_string(backups.saved_unix_ms / 1000));
  lines.emplace_back("archive_last_time", std::to_string(backups.archived_unix_ms / 1000));
  lines.emplace_back("archive_last_index", std::to_string(backups.archived_index));
  lines.emplace_back("archive_status", backups.archive_status());
  const std::vector<health::CertificateEnd> certificates = node_.environment.host().certificates;
  const auto add_time_left = [&](const char* name, std::span<const health::CertificateEnd> some) {
    if (some.empty()) return;
    const auto end = std::ranges::min(some, {}, &health::CertificateEnd::unix_seconds).unix_seconds;
    lines.emplace_back(name,
                       std::to_string(end - static_cast<std::int64_t>(node_.unix_ms() / 1000)));
  };
  if (certificates.empty()) return;
  add_time_left("tls_server_cert_expires_in_seconds", std::span(certificates).first(1));
  add_time_left("tls_ca_cert_expires_in_seconds", std::span(certificates).subspan(1));
}

void HealthCollector::measure_load(Instant now) {
  const std::uint64_t ms = whole_ms(now - std::exchange(measured_at_, now));
  frontend::RequestTimes& times = services_.shared.statistics.times;
  const auto reads = std::exchange(times.recent_reads, {});
  const auto writes = std::exchange(times.recent_writes, {});
  load_ = {.reads_per_second = (reads.count() * 1000 + ms / 2) / ms,
           .writes_per_second = (writes.count() * 1000 + ms / 2) / ms,
           .read_p99_us = static_cast<std::uint64_t>(reads.percentile(0.99).count()),
           .write_p99_us = static_cast<std::uint64_t>(writes.percentile(0.99).count())};
}

health::Facts HealthCollector::own_facts(const replica::Status& status, const health::Host& host) {
  const Instant now = node_.now();
  const frontend::Statistics& statistics = services_.shared.statistics;
  health::Facts facts{.build = node_.options.build,
                      .settings = shared_settings(),
                      .uptime_seconds = whole_ms(now - node_.started) / 1000,
                      .is_stopping = shutdown_.has_begun(),
                      .clock_ahead_ms = clock_ahead_ms(now),
                      .raft = raft_facts(now, status),
                      .disk = host.disk,
                      .memory = {.used_bytes = node_.environment.allocated_bytes(),
                                 .max_bytes = node_.options.maxmemory,
                                 .resident_bytes = host.resident_bytes,
                                 .machine_bytes = host.memory_bytes,
                                 .machine_id = host.machine_id,
                                 .limit_bytes = std::max(node_.options.memory_limit,
                                                         node_.options.chosen_maxmemory()),
                                 .default_limit_bytes = node_.options.default_memory_limit},
                      .load = load_,
                      .security = security_facts(host),
                      .drift = find_drift(node_),
                      .obstacles = obstacle_facts(now),
                      .backups = backups_.facts(),
                      .ports = port_facts(),
                      .link_failures = host.link_failures,
                      .waiting_pops = find_waiting_pops(node_, services_.cluster)};
  facts.tiering = tiering_.facts(status.tiering, facts.memory);
  facts.set_figures(facts_among(frontend::all_figures(status, statistics)));
  std::ranges::move(advise_for(services_.shared.libraries, node_), std::back_inserter(facts.drift));
  if (node_.raft().is_leader() && node_.replica.is_current())
    facts.cluster_time_ahead_ms = facts.clock_ahead_ms - status.wall_ahead_ms;
  add_shard_facts(facts);
  facts.stopped_scripts = scripts_.facts(status);
  if (host.busy && (status.last_index > status.applied_index ||
                    status.pending_writes + status.pending_reads > 0))
    facts.busy = host.busy->text();
  facts.waits_to_stop = shutdown_.is_waiting();
  facts.disk.lost_files = node_.lost_files;
  facts.disk.read_refusal = node_.replica.disks().read_refusal();
  facts.disk.write_refusal = node_.replica.disks().write_refusal(false);
  facts.disk.refuses_deletes = !node_.replica.disks().can_commit();
  for (const replica::CacheStatus& cache : status.caches) {
    if (!cache.rule.is_whole_store()) {
      facts.caches.bytes += cache.bytes;
      facts.caches.budget_bytes += cache.rule.budget_bytes;
    } else if (!facts.memory.has_default_limit()) {
      facts.memory.evictable_bytes = cache.bytes;
      facts.memory.buffer_bytes =
          facts.memory.used_bytes - std::min(facts.memory.used_bytes, status.data_memory);
    }
  }
  refusals_.add_to(facts);
  facts.indexes = sum_of_indexes(node_.replica.machine().indexer().status());
  if (facts.raft.is_caught_up) node_.replica.machine_for_upkeep().indexer().note_caught_up();
  // A follower's indexes can also fall behind because it is slower than the nodes of the writers.
  const bool lags = !node_.raft().is_leader() && facts.indexes.backlog_ms >= health::kBehindMsMax;
  facts.indexes.is_rebuilding = lags || node_.replica.machine().indexer().is_rebuilding();
  facts.load.keys = status.keys;
  facts.load.data_bytes = status.state_bytes;
  facts.load.clients = statistics.clients;
  facts.load.clients_max = node_.options.max_clients;
  return facts;
}

health::RaftFacts HealthCollector::raft_facts(Instant now, const replica::Status& status) {
  health::RaftFacts raft{.role = std::string(replica::to_string(status.role)),
                         .snapshot_trouble = status.snapshot_trouble,
                         .lease_lost_ms = whole_ms(lease_.lost_for(now))};
  // A lagging follower's commit index is capped by its own log, and would hide the lag. So use the
  // highest index that any peer has applied, if that is higher.
  Index committed = std::max(status.commit_index, status.applied_index);
  for (const raft::Member& member : status.membership.members) {
    if (!node_.is_up(member.id)) raft.unheard.push_back(member.id);
    const wire::ServingState* serving = node_.serving_state_of(member.id);
    if (serving != nullptr) committed = std::max(committed, serving->applied);
  }
  if (node_.is_blocked_by_suspects())
    std::ranges::copy(node_.suspects(), std::back_inserter(raft.blocking_suspects));
  const bool awaits_election =
      node_.link == frontend::Link::kElecting && leader_ && raft.blocking_suspects.empty() &&
      status.membership.has_quorum([&](NodeId id) { return node_.is_up(id); });
  raft.has_majority = node_.link == frontend::Link::kUp || awaits_election;
  catch_up_.update(now, committed, status.applied_index);
  has_been_current_ |= node_.replica.is_current();
  const bool has_data = status.snapshot_total == 0 && node_.replica.is_ready();
  if (!raft.has_majority || !has_been_current_ || !has_data) catch_up_.reset();
  raft.is_caught_up = catch_up_.is_caught_up();
  raft.lag_entries = committed.value() - status.applied_index.value();
  raft.behind_ms = whole_ms(catch_up_.behind(now));
  node_.is_far_behind = raft.behind_ms >= health::kBehindMsMax;
  return raft;
}

health::SecurityFacts HealthCollector::security_facts(const health::Host& host) const {
  const Options& options = node_.options;
  health::SecurityFacts security{.allows_plaintext = options.allow_plaintext};
  security.is_open_to_nodes =
      peer_proof(options) == PeerProof::kNone && !options.peer_listen.is_loopback();
  if (!options.protected_mode && !options.listen.is_loopback() &&
      options.client_certificates != tls::Demand::kRequired) {
    const auto user = frontend::find_user(kv::kDefaultUser, settings_, services_);
    security.is_open_to_clients = user->is_on() && user->needs_no_password();
  }
  const auto first =
      std::ranges::min_element(host.certificates, {}, &health::CertificateEnd::unix_seconds);
  if (first == host.certificates.end()) return security;
  security.certificate = first->name;
  security.certificate_left_seconds =
      first->unix_seconds - static_cast<std::int64_t>(node_.unix_ms() / 1000);
  return security;
}

health::ObstacleFacts HealthCollector::obstacle_facts(Instant now) {
  health::ObstacleFacts obstacles{.asks_shards = node_.is_asking_shards,
                                  .claiming_shard = node_.claiming_shard.value()};
  obstacles.wrong_data = node_.replica.state_check().objection();
  if (node_.shard_refusal)
    obstacles.shard_refusal = std::get<kv::Reply::Error>(node_.shard_refusal->value).text;
  if (const kv::ImportState& import = node_.replica.machine().import_state(); import.is_active()) {
    // Restart the idle timer when the import makes progress. Also restart the timer while this node
    // is not caught up with a leader, because the import may then be unable to write.
    if (import_step_.first != import.stepped_ms || !catch_up_.is_caught_up())
      import_step_ = {import.stepped_ms, now};
    obstacles.import_source = import.source;
    obstacles.import_silent_ms = whole_ms(now - import_step_.second);
  }
  if (const auto& pause = services_.shared.pause; pause && pause->until > now) {
    obstacles.paused_ms = whole_ms(pause->until - now);
    obstacles.pauses_reads = !pause->only_writes;
  }
  return obstacles;
}

health::Settings HealthCollector::shared_settings() const {
  const auto is_set = [](bool condition) { return condition ? "set" : "not set"; };
  const Options& options = node_.options;
  health::Settings values{{"sentinel-listen", is_set(options.sentinel_listen.has_value())},
                          {"tls-cert-file", is_set(!options.tls.certificate.empty())}};
  if (node_.replica.machine().shards().has_several())
    values["shard-listen"] = is_set(options.shard_listen.has_value());
  // Report whether a password is set. The options alone don't tell, because ACL SETUSER may have
  // changed the password of the user `default`.
  if (node_.replica.is_current()) {
    const auto user = frontend::find_user(kv::kDefaultUser, settings_, services_);
    // In a sharded store, a node without a configured password still demands one: the last password
    // on which all members agreed. Report that case as "not set".
    const bool is_given = !node_.options.password.empty() ||
                          node_.replica.machine().users().find(kv::kDefaultUser) != nullptr;
    values["password"] = is_set(is_given && user && !user->needs_no_password());
  }
  for (const config::Setting& row : config::settings()) {
    if (!row.is_shared) continue;
    const std::string text = row.text(options);
    values[std::string(row.name)] =
        row.secret == config::Secret::kNo && row.type != config::Type::kPath
            ? text
            : is_set(!text.empty());
  }
  // The default limit follows from the machine, so it is no setting that could differ.
  values["maxmemory"] = std::to_string(options.chosen_maxmemory());
  // Report "lease" or "read-index" even if the read mode is "local". `values` is used to find
  // settings that differ between nodes, and "local" can't differ, because it is cluster-wide.
  values[std::string(kv::kReadModeSetting)] = options.has_leader_lease() ? "lease" : "read-index";
  return values;
}

void HealthCollector::add_shard_facts(health::Facts& facts) const {
  const kv::ShardState& state = node_.replica.machine().shards();
  facts.shard = state.own || node_.options.shard <= 1 ? state.own.value() : node_.options.shard;
  facts.spans = node_.spans;
  facts.spans.is_counted = node_.options.shard_listen && facts.shard <= 1 && !state.has_several();
  if (facts.shard == 1 && !state.has_several()) facts.shard = 0;
  if (state.catalog_version == 0 || facts.shard == 0) return;
  for (const auto& [id, listed] : state.groups) {
    const frontend::ShardStatus status = services_.cluster.shard_status(id);
    health::ShardFacts& shard =
        facts.shards.emplace_back(health::ShardFacts{.shard = id.value(),
                                                     .slots = state.slots.count_of(id),
                                                     .keys = status.keys,
                                                     .memory_bytes = status.memory_bytes,
                                                     .nodes = status.group.nodes.size(),
                                                     .nodes_up = status.up.size(),
                                                     .is_up = static_cast<bool>(status.contact),
                                                     .behind_ms = whole_ms(status.disagrees_for),
                                                     .clock_ahead_ms = status.clock_ahead_ms});
    add_move_facts(state, id, status.moves, shard, facts.moves);
    for (const kv::ShardNode& node : status.group.nodes) {
      if (shard.address.empty() || node.id == status.contact) shard.address = node.client_address;
    }
  }
}

health::PortFacts HealthCollector::port_facts() const {
  const frontend::NodeState own = services_.cluster.state_of(node_.options.id);
  return {.sentinel = own.sentinel_address ? own.sentinel_address->to_string() : "",
          .replica = own.replica_address ? own.replica_address->to_string() : "",
          .shard = own.shard_address ? own.shard_address->to_string() : "",
          .page = page_url()};
}

// The port is not known here if the kernel has chosen it.
std::string HealthCollector::page_url() const {
  const Options& options = node_.options;
  const auto main = node_.client_address(options.id);
  if (!options.http_listen || options.http_listen->port == 0 || !main) return {};
  return fmt::format(
      "{}://{}/", options.tls.certificate.empty() ? "http" : "https",
      advertised_port(options, std::nullopt, *options.http_listen, *main).to_string());
}

// Returns how far this node's wall clock is ahead of the median of the members' clocks. An even
// number of clocks has two middle values, and the one further from this node's clock is used. So if
// the clocks of a two-node cluster disagree, both nodes report it.
std::int64_t HealthCollector::clock_ahead_ms(Instant now) const {
  std::vector<std::int64_t> aheads{0};
  for (const raft::Member& member : node_.raft().membership().members) {
    const std::uint64_t ms = node_.replica.time().wall_clocks().of(member.id, now);
    if (ms == 0 || member.id == node_.options.id || !node_.is_up(member.id)) continue;
    aheads.push_back(static_cast<std::int64_t>(node_.unix_ms() - ms));
  }
  std::ranges::sort(aheads);
  const std::int64_t low = aheads[(aheads.size() - 1) / 2];
  const std::int64_t high = aheads[aheads.size() / 2];
  return std::abs(static_cast<double>(low)) > std::abs(static_cast<double>(high)) ? low : high;
}

// Until the cluster is bootstrapped, the nodes in --cluster are shown as its members.
health::View HealthCollector::view_with(health::Facts own) const {
  const NodeId self = node_.options.id;
  raft::Membership membership = node_.raft().membership();
  if (membership.members.empty()) {
    for (const auto& [id, address] : node_.options.cluster) {
      membership.members.push_back({id, address.to_string()});
    }
  }
  if (!membership.contains(self)) {
    membership.members.push_back({.id = self, .votes = false, .voted = false});
  }
  health::View view{.observer = self, .cluster = membership.cluster};
  for (const raft::Member& member : membership.members) {
    const auto address = node_.client_address(member.id);
    health::Member shown{
        .id = member.id,
        .address = address ? address->to_string() : member.address,
        .votes = member.votes,
        .voted = member.voted,
        .is_connected = member.id == self || node_.environment.is_connected(member.id),
        .is_up = node_.is_up(member.id)};
    const auto known = node_.reports.find(member.id);
    if (known != node_.reports.end() && known->second.heard_at != Instant()) {
      shown.silent_ms = std::max<std::uint64_t>(whole_ms(node_.now() - known->second.heard_at), 1);
      shown.facts = health::decode_facts(known->second.health.view());
    }
    view.members.push_back(std::move(shown));
  }
  std::ranges::find(view.members, self, &health::Member::id)->facts = std::move(own);
  return view;
}

health::View HealthCollector::with_other_shards(health::View view) const {
  for (const health::ShardFacts& row : view.own().shards) {
    if (row.shard == view.own().shard) continue;
    const frontend::ShardStatus status = services_.cluster.shard_status(ShardId(row.shard));
    auto told = health::decode_shard_health(status.health);
    health::ShardHealth shard = told ? std::move(*told) : health::judge_from_outside(row);
    shard.cluster = status.group.cluster;
    // Overwrite the addresses in the shard's health report with those in status.group, which are
    // never wildcards and also cover the nodes that are down.
    for (const kv::ShardNode& voter : status.group.nodes) {
      auto node = std::ranges::find(shard.nodes, voter.id, &health::ShardHealth::Node::id);
      if (node == shard.nodes.end()) {
        node = shard.nodes.insert(
            node, health::ShardHealth::Node{.id = voter.id, .is_up = status.up.contains(voter.id)});
      }
      node->address = voter.client_address;
      node->shard_address = voter.shard_address;
    }
    view.other_shards.push_back(std::move(shard));
  }
  return view;
}

health::View HealthCollector::view() {
  return with_other_shards(view_with(own_facts(node_.replica.status(), node_.environment.host())));
}

Sample HealthCollector::sample(const Clients& clients) {
  const replica::Status status = node_.replica.status();
  const health::Host host = node_.environment.host();
  const kv::StateMachine& machine = node_.replica.machine();
  const kv::ImportState& import = machine.import_state();
  return {.view = with_other_shards(view_with(own_facts(status, host))),
          .host = host,
          .status = status,
          .figures = frontend::all_figures(status, services_.shared.statistics),
          .events = events_,
          .traffic = traffic_of(services_.shared, clients),
          .work_patience = replica::work_patience(node_.replica.machine()),
          .scripts = {std::from_range, machine.script_guard().stops()},
          .indexes = machine.indexer().status(),
          .is_restored = import.is_of_backup() && !import.is_active()};
}

}  // namespace holdfast::node
