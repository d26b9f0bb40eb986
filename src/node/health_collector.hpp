#pragma once

#include "health/catch_up.hpp"
#include "node/exchange/backup_watch.hpp"
#include "node/lease_watch.hpp"
#include "node/lifecycle/shutdown.hpp"
#include "node/memory_watch.hpp"
#include "node/refusal_watch.hpp"
#include "node/sample.hpp"
#include "node/script_watch.hpp"
#include "node/tiering_watch.hpp"

namespace holdfast::node {

// Collects this node's health::Facts for operators. Twice a second it stores them in
// Context::facts, from where they are sent to the other members.
class HealthCollector {
 public:
  // REQUIRES: the arguments outlive this object.
  HealthCollector(Context& node, const Shutdown& shutdown, const frontend::Settings& settings,
                  frontend::NodeServices& services)
      : node_(node), shutdown_(shutdown), settings_(settings), services_(services) {}

  void end_turn(Instant now);
  health::View view();
  // Appends the INFO fields about snapshots, backups and certificates, for process_info().
  void add_info(std::vector<std::pair<std::string, std::string>>& lines) const;
  Sample sample(const Clients& clients);
  BackupWatch& backups() { return backups_; }
  RefusalWatch& refusals() { return refusals_; }
  ScriptWatch& scripts() { return scripts_; }

 private:
  void measure_load(Instant now);
  health::Facts own_facts(const replica::Status& status, const health::Host& host);
  health::RaftFacts raft_facts(Instant now, const replica::Status& status);
  health::SecurityFacts security_facts(const health::Host& host) const;
  health::ObstacleFacts obstacle_facts(Instant now);
  health::Settings shared_settings() const;
  health::PortFacts port_facts() const;
  std::string page_url() const;
  void add_shard_facts(health::Facts& facts) const;
  std::int64_t clock_ahead_ms(Instant now) const;
  health::View view_with(health::Facts own) const;
  health::View with_other_shards(health::View view) const;

  Context& node_;
  const Shutdown& shutdown_;
  const frontend::Settings& settings_;
  frontend::NodeServices& services_;
  health::CatchUp catch_up_;
  BackupWatch backups_{node_};
  ScriptWatch scripts_{node_};
  LeaseWatch lease_{node_};
  MemoryWatch memory_{node_};
  RefusalWatch refusals_{node_};
  TieringWatch tiering_{node_};
  // The last seen ImportState::stepped_ms, and the local time since which the import counts as
  // idle.
  std::pair<std::uint64_t, Instant> import_step_;
  // Whether this node has ever known a leader and applied all entries from before its start.
  bool has_been_current_ = false;
  Instant due_;
  Instant measured_at_ = node_.started;
  health::LoadFacts load_;  // only the request rates and latencies are filled in
  EventCounts events_;
  // The last seen term, leader and snapshot. Each change is counted in events_.
  Term term_ = node_.raft().term();
  NodeId leader_;  // keeps the former leader during an election
  Index snapshot_ = node_.raft().snapshot().index;
  // The time of the last snapshot. As in Redis, it is initially the time of the node's start.
  std::uint64_t snapshot_unix_ms_ = node_.unix_ms();
};

}  // namespace holdfast::node
