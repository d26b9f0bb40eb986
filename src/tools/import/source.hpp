#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tools/import/import.hpp"
#include "tools/import/replica_link.hpp"
#include "tools/import/source_cluster.hpp"

namespace holdfast::tools::importing {

// A switch-over makes the source reject writes by setting kFenceSetting to kFenceValue; see Fence.
inline constexpr const char* kFenceSetting = "min-replicas-to-write";
inline constexpr const char* kFenceValue = "1000000";

// A Redis server's description of itself at one moment.
struct SourceInfo {
  Fields info = {};                    // empty if the server refuses INFO
  bool is_empty = false;               // it is known to have no keys
  bool is_cluster = false;             // it is a node of a Redis Cluster
  bool is_shard = false;               // it has only a part of the keys of a Redis Cluster
  bool may_be_shard = false;           // it rejects CLUSTER INFO, so `is_shard` is unknown
  std::optional<bool> is_fenced = {};  // whether kFenceValue is set; nullopt if CONFIG is denied
  Product product = {};

  Position position() const;
  // Whether `id` is the server's current or previous replication id.
  bool has_history(const std::string& id) const;
  // Whether the server's data includes all writes up to this position.
  bool has_passed(const Position& earlier) const;
  // Before Redis 7, scripts can write although min-replicas-to-write is not met.
  bool has_unchecked_scripts() const { return info.maybe_number("redis_version").value_or(7) < 7; }
  // Whether the server replicates a real master. A master at port 0 is not real: Fence sets one
  // with REPLICAOF to block writes on servers older than Redis 7.
  bool is_replica() const { return info.number("master_port") != 0; }
  // Whether INFO reports any function libraries. If the server rejects the command FUNCTION, this
  // tells whether an import would miss functions. A server before Redis 7 has none, but a hosted
  // server may have some and just disable the command.
  bool counts_functions() const { return info.number("number_of_libraries") > 0; }
  bool is_holdfast() const { return info.text("server_name") == "holdfast"; }
  // Whether the key counts in INFO may be too low. A Holdfast node may serve the keys of all
  // shards, but INFO counts only the keys of the node's own shard.
  bool is_partial() const { return is_holdfast() && !is_cluster; }
};

// Queries the server's state. Throws LinkLost if the server is loading its data, or is a replica
// that has lost its master.
SourceInfo ask_about(Link& server);

// Returns the URL, without a password, under which the target records a source.
std::string url_of_source(const Server& named, const std::string& sentinel_master);

// A server to import from. The address that the user gives may name the server itself, a sentinel
// that monitors the server, or any node of the same Redis Cluster.
class Source {
 public:
  Source(Environment& environment, const Server& named, const Options& options);
  // Makes a Source for one shard of a Redis Cluster. It connects to the current master of `slots`.
  Source(const Source& named, SourceCluster cluster, SlotSet slots);
  // Rebinds this object to the environment of another task.
  void use(Environment& environment) { environment_ = &environment; }

  // Connects to the server. With sentinels or a Redis Cluster, that is the current master.
  Link connect();
  // Opens a further connection to the server of the last connect().
  Link connect_again();
  // Like ask_about(), but also throws LinkLost if a Redis Cluster master has become a replica.
  SourceInfo examine(Link& link) const;
  const Server& server() const { return server_; }  // the server of the last connect()
  // The master's address as the source announces it, which changes only by a failover.
  const Address& announced() const { return node_.announced; }
  const SlotSet& slots() const { return slots_; }  // empty unless there are several masters
  // name() and label() identify the source in messages to the user.
  std::string name() const { return slots_.empty() ? url_ : server_.url(); }
  std::string label() const;  // REQUIRES: is_of_cluster()

  // Receives the server's RDB snapshot. Throws NoSnapshot if the server fails to save it.
  File receive_snapshot(ReplicaLink& replica);

  bool has_sentinel() const { return !sentinels_.empty(); }
  bool is_of_cluster() const { return cluster_.has_value(); }
  bool has_failovers() const { return has_sentinel() || cluster_; }
  // Whether the sentinels or the Redis Cluster report a master other than server(), or a failover
  // may be imminent. Throws Failure if slots are moving.
  bool is_failing_over();
  // Starts a task that ends when the source fails over or moves slots. Returns null unless
  // has_failovers().
  // REQUIRES: while the task exists, only has_sentinel() is called on this object.
  std::unique_ptr<Task> watch_for_failover();

 private:
  struct Master {
    SourceCluster::Node node;
    bool is_in_doubt = false;
  };
  SlotSet served_slots() const { return slots_.empty() ? SlotSet(SlotSpan()) : slots_; }
  void require_settled();
  Master find_master();
  Master ask_sentinels();
  Master ask_sentinel(Link& sentinel);

  Environment* environment_;
  SourceRoutes routes_;
  Server server_;
  SourceCluster::Node node_;  // the same server as server_, plus its announced address
  std::string master_;
  std::string url_;
  std::vector<Server> sentinels_;  // the one that has answered last comes first
  std::optional<SourceCluster> cluster_;
  SlotSet slots_;
};

// All servers of a source at one moment: a single server, or a Redis Cluster's masters in slot
// order.
struct SourceView {
  struct Master {
    Source source;
    std::optional<Link> link;  // open until a caller moves it out or resets it
    SourceInfo about;
  };

  // The names that identify the masters in IMPORT BEGIN. A lone server has the empty name.
  Words names() const;
  bool is_empty() const;
  // Throws Failure if the source has moved slots. The masters are read at different moments, so a
  // moved key may have been missed.
  void require_unmoved_slots();

  std::string url;
  std::vector<Master> masters;
};

// Throws LinkLost if a server can't be reached, and Failure if a Redis Cluster is incomplete or
// moves slots.
SourceView look_at_source(Environment& environment, const Server& named, const Options& options);

// Copies the ACL users of all the source's masters to Holdfast; see create_users().
void copy_users(Environment& environment, SourceView& source, Cluster& cluster);

// Tells the user what applications will miss or find different in Holdfast, apart from the data:
// for example, the source's users, settings and replicas.
void name_differences(Environment& environment, SourceView& source, Cluster& cluster);

}  // namespace holdfast::tools::importing
