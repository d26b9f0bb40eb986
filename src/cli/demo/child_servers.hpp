#pragma once

#include <sys/types.h>

#include <csignal>
#include <cstdint>
#include <expected>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/address.hpp"
#include "client/access.hpp"
#include "client/failure.hpp"
#include "client/replies.hpp"

namespace holdfast::cli {

// Runs server processes on loopback for `holdfast local` and the demo. One folder holds
// everything that they write. They get none of this process's HOLDFAST_… variables, and no signals
// from its terminal. A server is killed when the thread that started it ends, for whatever reason.
// System errors are thrown.
class ChildServers {
 public:
  struct Home {
    // It must exist when a server starts. Empty: a temporary one, which the destructor removes.
    std::filesystem::path folder;
    // Node 1 serves clients on this port, node 2 on the next one, and so on. The ports for peers
    // are kPeerPortDistance higher. Zero: the kernel chooses all ports.
    std::uint16_t first_port = 0;
    bool has_sentinels =
        false;  // the nodes get --sentinel-listen, --replica-listen and --http-listen
    // With several shards, the servers 1 to `count` are the first one, the next as many the second,
    // and so on. They get --shard and --shard-listen.
    int shards = 1;
  };
  static constexpr int kPeerPortDistance = 100;
  static constexpr int kSentinelPortDistance = 200;
  static constexpr int kReplicaPortDistance = 300;
  static constexpr int kHttpPortDistance = 400;
  static constexpr int kShardPortDistance = 500;

  // `args` are added to the command line of every server, and `variables` (NAME=VALUE) to its
  // environment.
  ChildServers(int count, const Home& home, std::vector<std::string> args,
               std::vector<std::string> variables);
  ~ChildServers();
  ChildServers(const ChildServers&) = delete;
  ChildServers& operator=(const ChildServers&) = delete;

  void start(int id);
  void start_all();
  void signal(int id, int number);
  // Sends the signal and waits for the end. Returns the exit code, or -1 if a signal killed the
  // server.
  int stop(int id, int number);
  void kill9(int id) { stop(id, SIGKILL); }
  bool is_running(int id);
  // The status, as from waitpid(), with which the server has last ended.
  int end_status(int id) const { return nodes_.at(id).end_status; }
  pid_t process_id(int id) const { return nodes_.at(id).pid; }
  // Kills all servers and removes a temporary folder. May be called from any thread, but only if
  // the process exits right afterwards: a thread that then starts or ends a server blocks for ever.
  void abandon();

  // Sends a command to a server over a new connection. An error reply is returned as a Failure.
  std::expected<resp::Value, client::Failure> ask(int id, const client::Words& words,
                                                  const client::Access& access = {}) const;
  // Asks a server for RAFT STATUS.
  std::expected<client::NodeStatus, client::Failure> status(
      int id, const client::Access& access = {}) const;

  int count() const { return static_cast<int>(nodes_.size()); }
  int shards() const { return static_cast<int>(clusters_.size()); }
  int shard_of(int id) const { return nodes_.at(id).shard; }
  std::string name_of(int id) const;  // for example "2", or "2 of shard 3"
  Address client_address(int id) const { return nodes_.at(id).client; }
  Address sentinel_address(int id) const { return nodes_.at(id).sentinel; }
  Address http_address(int id) const { return nodes_.at(id).http; }
  std::vector<Address> endpoints(int shard) const;
  std::filesystem::path folder() const { return folder_; }
  std::filesystem::path data_folder(int id) const;
  // Holds the node's stdout and stderr since its first start.
  std::filesystem::path log_file(int id) const;
  // The last 12 lines that the node logged since its last start, to show why it failed.
  std::string log_tail(int id) const;

 private:
  struct Node {
    Address client;
    Address peer;
    Address sentinel = {};
    Address replica = {};
    Address http = {};
    Address shard_port = {};
    int shard = 1;
    int id_in_shard = 0;
    pid_t pid = 0;
    int end_status = 0;
    std::uintmax_t log_bytes_at_start = 0;
  };

  class ReservedPort;

  Node make_node(int id);
  void remove_temporary_folder();

  std::vector<std::string> args_;
  std::vector<std::string> environment_;
  bool is_temporary_;
  std::uint16_t first_port_;
  bool has_sentinels_;
  std::filesystem::path folder_;
  std::map<int, Node> nodes_;
  std::vector<std::string> clusters_;  // the value of --cluster for each shard
  std::vector<std::unique_ptr<ReservedPort>> ports_;
  std::mutex mutex_;  // held while a server is started and while its exit status is collected
};

}  // namespace holdfast::cli
