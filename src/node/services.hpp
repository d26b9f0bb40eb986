#pragma once

#include "kv/core/call.hpp"
#include "node/clients/delivery.hpp"
#include "node/exchange/cross_node_clients.hpp"
#include "node/health_collector.hpp"
#include "node/lifecycle/shutdown.hpp"
#include "node/pops/settler.hpp"
#include "node/shards.hpp"

namespace holdfast::node {

// Lets connections use the replica, the cluster and the process; see frontend::NodeServices.
class Services final : public frontend::LocalReplica,
                       public frontend::Cluster,
                       public frontend::Process {
 public:
  Services(Context& node, Clients& clients, Delivery& delivery, Shutdown& shutdown,
           CrossNodeClients& cross_node, HealthCollector& health, Shards& shards, Settler& settler,
           const Start& start)
      : node_(node),
        clients_(clients),
        delivery_(delivery),
        shutdown_(shutdown),
        cross_node_(cross_node),
        health_(health),
        shards_(shards),
        settler_(settler),
        port_(start.client_address.port),
        log_changes_users_(start.initial.log_changes_users),
        run_id_(run_id_of(start.seed)) {
    shards.gate().release_to(std::bind_front(&Services::submit, this));
  }

  void submit(replica::RequestKey key, const frontend::Request& request) override;
  std::optional<kv::Reply> read_at_once(const kv::Call& call) override;
  bool can_log_reads() const override { return node_.replica.disks().can_commit(); }
  bool is_log_blocked() const override { return !can_log_reads(); }
  void cancel_write(replica::RequestKey key) override {
    if (!shards_.cancel_write(key)) node_.replica.writes().cancel(key);
  }
  void withdraw_writes(std::uint64_t client) override {
    node_.replica.writes().withdraw(client);
    node_.has_work = true;
  }
  void cancel_searches(std::uint64_t client) override {
    node_.replica.cancel_searches(client);
    shards_.cancel_searches(client);
  }
  replica::Status status() const override { return node_.replica.status(); }
  std::uint64_t state_digest() override { return node_.replica.digest(); }
  bool is_catching_up() const override { return node_.is_catching_up(); }
  bool is_current() const override { return node_.replica.is_current() && !node_.is_asking_shards; }
  bool is_shard_stopped() const override { return node_.shard_refusal.has_value(); }
  bool may_be_wrong() const override { return node_.replica.state_check().may_be_wrong(); }
  bool has_users() const override {
    return log_changes_users_ || node_.replica.machine().users().changed_at();
  }
  bool may_have_newer_users() const override {
    return log_changes_users_ && !node_.replica.is_ready();
  }

  NodeId leader() const override { return node_.raft().leader(); }
  std::optional<Address> client_address(NodeId node) const override {
    return node_.client_address(node);
  }
  frontend::NodeState state_of(NodeId node) const override;
  frontend::Link link() const override { return node_.link; }
  frontend::ShardStatus shard_status(ShardId shard) const override {
    return shards_.links().status_of(shard);
  }
  health::View health_view() override { return health_.view(); }
  void note_backup() override { health_.backups().backup_saved(); }
  bool accept_loss() override;
  kv::Reply transfer_leadership(NodeId target) override;
  kv::Reply cut_peers(const std::vector<NodeId>& peers) override;

  std::uint64_t unix_time_us() const override { return node_.environment.unix_time_us(); }
  std::size_t used_memory() const override { return node_.environment.allocated_bytes(); }
  std::vector<std::pair<std::string, std::string>> process_info() const override;
  frontend::Activities activities() const override { return node_.activities; }
  void reset_statistics() override { node_.environment.reset_statistics(); }
  std::optional<std::string> change_settings(const config::Change& change) override;
  void shutdown() override { shutdown_.request(); }
  void sleep(Duration duration) override;

  // Applies changed settings to the running node.
  std::function<void(const config::Change&)> change_options;

 private:
  static std::string run_id_of(std::uint64_t seed);

  Context& node_;
  Clients& clients_;
  Delivery& delivery_;
  Shutdown& shutdown_;
  CrossNodeClients& cross_node_;
  HealthCollector& health_;
  Shards& shards_;
  Settler& settler_;
  const std::uint16_t port_;
  const bool log_changes_users_;  // the Raft log found at startup has changes to ACL users
  const std::string run_id_;
  const std::size_t keys_loaded_ = node_.replica.machine().key_count();  // from the snapshot
};

}  // namespace holdfast::node
