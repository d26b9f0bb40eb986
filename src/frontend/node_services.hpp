#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/address.hpp"
#include "base/time.hpp"
#include "frontend/client_filter.hpp"
#include "frontend/client_state.hpp"
#include "frontend/login_delays.hpp"
#include "frontend/statistics.hpp"
#include "frontend/subscriptions.hpp"
#include "frontend/tracking.hpp"
#include "frontend/waiters.hpp"
#include "kv/core/batch.hpp"
#include "replica/replica.hpp"

namespace holdfast::frontend {

// `at` is a recent time, from which the request's timeout counts. Without it, the node reads its
// clock, which takes a twentieth of a short command's time.
struct Write {
  kv::Args args;
  std::optional<Instant> at = {};
};
struct Read {
  kv::Args args;
  // Zero means linearizable. Otherwise the read may use a state that was the newest one at most
  // this long ago.
  Duration max_stale = {};
  replica::ReplyEncoder encode = nullptr;  // null: the read must not become a replica::LongRead
  std::optional<Instant> at = {};          // as for Write
};
struct MakeSnapshot {};
// A request of a connection to the replica. The views in it are valid only during submit().
using Request =
    std::variant<Write, Read, replica::MemberRequest, MakeSnapshot, replica::FetchRequest>;

// The functions of a node that the commands of its clients need. Each Connection calls them from
// within its own functions.
class NodeServices {
 public:
  virtual ~NodeServices() = default;

  // Submits a request. Its reply is passed to Connection::complete(), never before this call has
  // returned.
  virtual void submit(replica::RequestKey key, const Request& request) = 0;
  // The client no longer wants what this write takes for it. See replica::Replica::cancel_write().
  virtual void cancel_write(replica::RequestKey key) = 0;

  virtual replica::Status status() const = 0;
  // The leader as this node knows it; zero if there is none. Cheaper than status().
  virtual NodeId leader() const = 0;
  // The rules in force, as far as this node knows; see kv::kRules. Cheaper than status().
  virtual std::uint32_t rules() const = 0;
  virtual std::uint64_t state_digest() = 0;
  // The users as of the last log entry that this node has applied.
  virtual const kv::Users& users() const = 0;
  // Whether the reply to this request of a session is recorded. This node may lack the newest log
  // entries, so false does not mean that the request was not executed.
  virtual bool has_recorded_reply(std::uint64_t session, std::uint64_t request) const = 0;
  // Whether a command that runs a script can be executed as a read; see
  // kv::StateMachine::is_read().
  virtual bool is_read(kv::Args args) const = 0;
  // See kv::StateMachine::has_no_writes_flag().
  virtual bool has_no_writes_flag(kv::Args args) const = 0;
  // See kv::StateMachine::estimate_work().
  virtual std::uint64_t estimate_work(std::uint32_t database, kv::Args args) const = 0;
  // Whether this node knows a leader, and has applied all entries from before its start.
  virtual bool is_current() const = 0;
  // Whether any user was changed, also by entries that are not applied yet since the start.
  virtual bool has_users() const = 0;
  // See kv::waiting_of().
  virtual std::optional<kv::Waiting> waiting_of(std::vector<std::string>& words) const = 0;
  virtual std::uint64_t unix_time_us() const = 0;
  // The address at which a node serves clients. Returns nullopt if this node has not been connected
  // to that node yet.
  virtual std::optional<Address> client_address(NodeId node) const = 0;
  // Whether there is a connection to the node. True for this node itself.
  virtual bool is_connected(NodeId node) const = 0;

  // Bytes that the process has allocated. The call is cheap, and takes constant time. The result
  // includes all that this thread has allocated, but may lack the last 20 ms of other threads.
  virtual std::size_t used_memory() const = 0;
  // Lines "name:value" for INFO about the process: uptime, memory, process id, port.
  virtual std::vector<std::pair<std::string, std::string>> process_info() const = 0;

  // A client at this address sent a wrong password. `user` is empty if there is no such user.
  virtual void report_wrong_password(const std::string& address, std::string_view user) = 0;
  // A client has sent a command that changes users, members or settings. `client` names its user
  // and address. `command` has no passwords.
  virtual void report_change(const std::string& client, const std::string& command) = 0;
  // A client asked for a command of Redis that Holdfast does not have, for example "client|pause".
  virtual void report_missing_command(const std::string& client, std::string_view command) = 0;
  // Sends a line to every connection that runs MONITOR.
  virtual void notify_monitors(const std::string& line) = 0;
  // The text of CLIENT LIST, with a line for each connection that matches.
  virtual std::string client_list(const ClientFilter& filter) const = 0;
  // The connection of the client at this address was closed because it took too much memory.
  // `reason` continues the sentence "The connection was closed, because …".
  virtual void report_closed_client(const std::string& address, const std::string& reason) = 0;
  // Whether a client with this id is connected.
  virtual bool has_client(std::uint64_t id) const = 0;
  // Ends the command in which a client waits, with this reply unless it gets something just now.
  // Returns false if the client does not wait.
  virtual bool unblock_client(std::uint64_t id, const kv::Reply& reply) = 0;
  // Closes the connections that match, and returns their number.
  virtual std::size_t kill_clients(const ClientFilter& filter) = 0;

  // Requests of operators. Each returns the text of an error reply ("ERR …"), or nothing on
  // success.
  virtual std::optional<std::string> transfer_leadership(NodeId target) = 0;  // zero: any follower
  virtual std::optional<std::string> shutdown() = 0;
  // Blocks the whole node (DEBUG SLEEP). Refused unless --enable-debug-command is given.
  virtual std::optional<std::string> sleep(Duration duration) = 0;
  // Drops all messages to and from these peers (RAFT CUT). An empty list ends this (RAFT HEAL).
  // Refused unless --enable-fault-injection is given.
  virtual std::optional<std::string> cut_peers(const std::vector<NodeId>& peers) = 0;

  Statistics& statistics() { return statistics_; }
  const Statistics& statistics() const { return statistics_; }
  Subscriptions& subscriptions() { return subscriptions_; }
  const Subscriptions& subscriptions() const { return subscriptions_; }
  Tracking& tracking() { return tracking_; }
  const Tracking& tracking() const { return tracking_; }
  Waiters& waiters() { return waiters_; }
  const Waiters& waiters() const { return waiters_; }
  LoginDelays& login_delays() { return login_delays_; }
  const LoginDelays& login_delays() const { return login_delays_; }

  // Set by CLIENT PAUSE. Until then, commands of clients wait, or only those that may write.
  struct Pause {
    Instant until;
    bool only_writes = false;
    std::set<std::uint64_t> clients = {};  // that wait
  };
  std::optional<Pause> pause;

 private:
  Statistics statistics_;
  Subscriptions subscriptions_;
  Tracking tracking_;
  Waiters waiters_;
  LoginDelays login_delays_;
};

}  // namespace holdfast::frontend
