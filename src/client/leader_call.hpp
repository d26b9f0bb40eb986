#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/address.hpp"
#include "client/cluster.hpp"
#include "client/connection.hpp"
#include "client/node_status.hpp"

namespace holdfast::client {

// Sends commands to the leader of a cluster. It asks the known nodes which of them leads, and asks
// again when the leader changes. It keeps to the cluster of the first node that answers, which may
// be one shard of a store. Not thread-safe.
//
// REQUIRES: every command is idempotent, because it may be executed more than once.
class LeaderCall {
 public:
  struct Error {
    enum class Kind : std::uint8_t {
      kRefused,      // the cluster replied with an error, and nothing was changed
      kNotExecuted,  // no leader accepted the command before the deadline
      kUnknown,      // no reply came before the deadline; the command may still be executed
      // The first release had these names.
      kNotDone = kNotExecuted,
      kUnfinished = kUnknown,
    };
    Kind kind = Kind::kRefused;
    std::string text;
  };
  // Called a few times a second while the call waits. `leader` is the node whose reply is awaited,
  // or null if no leader is known. Returns false to give up.
  using WaitCallback = std::function<bool(const Address* leader)>;

  // `endpoints` are client addresses of some nodes of the cluster.
  // REQUIRES: `endpoints` is not empty.
  LeaderCall(std::vector<Address> endpoints, Access access, Clock::time_point deadline);
  LeaderCall(std::vector<Address> endpoints, const Password auto& password,
             Clock::time_point deadline)
      : LeaderCall(std::move(endpoints), Access{.password = password}, deadline) {}
  // Uses the clock and the sockets of `environment`, which must outlive this object.
  LeaderCall(Environment& environment, const std::vector<Address>& endpoints, Access access,
             Instant deadline);

  void set_wait_callback(WaitCallback callback) { wait_callback_ = std::move(callback); }
  // Sends the command to the leader and returns its reply. Tries again until the deadline.
  std::expected<resp::Value, Error> run(const std::vector<std::string>& args);
  // Returns the fields of RAFT STATUS of the node that replied to run(). It asks over the same
  // connection, so it fails if that node has restarted since.
  std::expected<NodeStatus, std::string> ask_who_answered();
  // Returns why the last attempt failed.
  const std::string& last_reason() const { return last_reason_; }
  // Returns the client address of a node that says it is the leader, or why none was found.
  std::expected<Address, Error> find_leader();
  // The shard of the leader that find_leader() has found; 1 in a store without shards.
  ShardId shard() const { return shard_; }

  // The first release had these names.
  using Watch = WaitCallback;
  void watch_with(Watch watch) { set_wait_callback(std::move(watch)); }

 private:
  // Calls `work` with a Cluster and the attempts that are left, and turns a Failure into an Error.
  template <class T, class Work>
  std::expected<T, Error> with_cluster(const Work& work);

  Environment* environment_;
  Group group_;
  Access access_;
  Instant deadline_;
  WaitCallback wait_callback_;
  ShardId shard_;
  // The last reply came over this connection. It is shared so that the class stays copyable.
  std::shared_ptr<Link> answered_;
  std::string last_reason_ = "no attempt was made";
};

}  // namespace holdfast::client
