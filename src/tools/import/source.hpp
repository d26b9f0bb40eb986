#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tools/import/replica_link.hpp"
#include "tools/import/servers.hpp"

namespace holdfast::tools::importing {

// A switch-over makes the source refuse writes by giving this setting this value.
inline constexpr const char* kFenceSetting = "min-replicas-to-write";
inline constexpr const char* kFenceValue = "1000000";

// A Redis server's description of itself at one moment.
struct SourceInfo {
  Fields info = {};                    // empty if the server refuses INFO
  bool is_empty = false;               // false if that is not known
  bool is_shard = false;               // it has only a part of the keys of a Redis Cluster
  std::optional<bool> is_fenced = {};  // nullopt if it refuses CONFIG

  Position position() const;
  // Whether the server writes the replication stream with this id, or one that continues it.
  bool has_history(const std::string& id) const;
  // The fence of a server before Redis 7 makes it a replica of port 0, which does not count.
  bool is_replica() const { return info.number("master_port") != 0; }
};

// Throws LinkLost if the server is loading its data, or is a replica that has lost its master.
SourceInfo ask_about(Link& server);

// The server from which data comes. The user names it, or a sentinel that knows it.
class Source {
 public:
  // `master` chooses among the masters of a sentinel. It may be empty if there is only one.
  Source(Environment& environment, Server named, const std::string& master);

  // Connects to the server that has the data now.
  Link connect();
  const Server& named() const { return named_; }
  const Server& server() const { return server_; }  // of the last connect()
  // It stays the same through failovers, and has no password.
  const std::string& url() const { return url_; }

  // Receives the snapshot that the server has announced. Throws NoSnapshot if it can't save one.
  File receive_snapshot(ReplicaLink& replica);

  bool has_sentinel() const { return !sentinels_.empty(); }
  // Whether the sentinels name another server than server(), or are about to.
  bool is_failing_over();
  // Returns a task that ends when the sentinels name another server, or null without sentinels.
  std::unique_ptr<Task> watch_for_failover() const;

 private:
  struct Master {
    Address address;
    bool is_in_doubt = false;
  };
  Master ask_sentinels(Environment& environment);
  Master ask_sentinel(Link& sentinel);

  Environment* environment_;
  Server named_;
  Server server_;
  std::string master_;
  std::string url_;
  std::vector<Server> sentinels_;  // the one that has answered last comes first
};

// The next two are for the parts of a source that are no data: its users, settings and replicas.

// Creates the source's users in the cluster. It changes none that the cluster has, so it locks
// nobody out and may be repeated. Throws Failure if any is refused.
void copy_users(Environment& environment, Link& source, Cluster& cluster);

// Tells the user what applications will miss in the cluster, or will find different.
void name_differences(Environment& environment, Link& source, const SourceInfo& about,
                      Cluster& cluster);

}  // namespace holdfast::tools::importing
