#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/overload.hpp"
#include "base/version.hpp"
#include "frontend/connection.hpp"
#include "kv/machine.hpp"

namespace holdfast::frontend {

// A node for tests. It records the requests that a connection submits, and the test answers them.
class FakeNode final : LocalReplica, Cluster, Process, ConnectedClients, AuditLog {
 public:
  struct Submitted {
    std::uint64_t request = 0;
    bool is_write = false;
    std::vector<std::string> args;
  };
  struct Change {
    std::uint64_t request = 0;
    replica::MemberRequest change;
  };

  FakeNode() { machine.raise_rules(kOldestServedRules); }

  void submit(replica::RequestKey key, const Request& request) override {
    std::visit(Overload{
                   [&](const Write& write) {
                     record(key.request, true, kv::LoggedWords(write.call).words());
                   },
                   [&](const Read& read) {
                     if (read.max_stale > Duration()) max_stale = read.max_stale;
                     encode = read.encode;
                     record(key.request, false, kv::LoggedWords(read.call).words());
                   },
                   [&](const replica::MemberRequest& change) {
                     changes.push_back({key.request, change});
                   },
                   [&](const LongMerge&) { record(key.request, false, {}); },
                   [&](const replica::SnapshotRequest&) { snapshots.push_back(key.request); },
                   [&](const replica::FetchRequest& wanted) { fetches.push_back(wanted); },
                   [&](replica::EntriesRequest) { record(key.request, false, {}); },
                   [&](const AskPeers& ask) { record(key.request, false, ask.words); },
               },
               request);
  }
  std::optional<kv::Reply> read_at_once(const kv::Call&) override { return std::nullopt; }
  bool can_log_reads() const override { return logs_reads; }
  bool logs_reads = false;
  void cancel_write(replica::RequestKey key) override { cancelled.push_back(key.request); }
  void cancel_searches(std::uint64_t) override { has_cancelled_searches = true; }
  bool has_cancelled_searches = false;
  replica::Status status() const override { return fake_status; }
  NodeId leader() const override { return fake_status.leader; }
  std::uint64_t state_digest() override { return ++digests_asked, 0xabc; }
  bool is_current() const override { return !is_behind; }
  bool has_users() const override { return !services.machine.users().all().empty(); }
  std::uint64_t unix_time_us() const override { return 1'700'000'000'000'042; }
  std::optional<Address> client_address(NodeId node) const override {
    const auto found = addresses.find(node);
    return found == addresses.end() ? std::nullopt : std::optional(found->second);
  }
  NodeState state_of(NodeId node) const override {
    const auto found = states.find(node);
    return found == states.end() ? NodeState{.is_up = true, .is_current = true} : found->second;
  }
  Link link() const override { return fake_link; }
  std::string list(Instant, const ClientFilter&) const override {
    return "id=1 addr=a:1\nid=12 addr=b:2\n";
  }
  health::View health_view() override {
    return {NodeId(1), 1, {{.id = NodeId(1), .facts = health::Facts()}}};
  }
  std::size_t used_memory() const override { return memory; }
  void record(const AuditEntry& entry) override { audited.push_back(entry); }
  void report_wrong_password(const std::string&, std::string_view user) override {
    wrong_passwords.emplace_back(user);
  }
  void report_missing_command(const std::string& client, std::string_view command) override {
    missing_commands.push_back(client + ": " + std::string(command));
  }
  void report_closed_client(const std::string& address, const std::string&) override {
    closed_clients.push_back(address);
  }
  bool has_client(std::uint64_t id) const override { return connected.contains(id); }
  void for_each(const Visit&) const override {}
  bool end_wait(Instant, std::uint64_t id, const kv::Reply& reply) override {
    unblocked.emplace_back(id, reply);
    return id == 7;
  }
  void let_waiters_try(Instant) override {}
  void notify_monitors(const std::string& line) override { monitored.push_back(line); }
  // The node has one other client, with the id 7. The test's own client has the id 5.
  std::size_t kill(const ClientFilter& filter) override {
    ClientState other;
    other.id = 7;
    other.address = "client:7";
    const bool matches = filter.matches(other, {});
    if (matches) ++kills;
    return matches ? 1 : 0;
  }
  std::vector<std::pair<std::string, std::string>> process_info() const override {
    return {{"tcp_port", "7001"}, {"used_memory", "1"}};
  }
  kv::Reply transfer_leadership(NodeId target) override {
    transferred_to = target;
    return kv::Reply::ok();
  }
  std::optional<std::string> change_settings(const config::Change& change) override {
    change(*options);
    return std::nullopt;
  }
  void shutdown() override { is_shut_down = true; }
  void sleep(Duration) override {}
  kv::Reply cut_peers(const std::vector<NodeId>& peers) override {
    cut = peers;
    return kv::Reply::ok();
  }

  bool has_requests() const {
    return !submitted.empty() || !changes.empty() || !snapshots.empty() || !fetches.empty();
  }

  // Returns a script that only reads, which the node keeps from now on.
  std::string read_script() {
    const std::string script = "#!lua flags=no-writes\nreturn 1";
    machine.run({"SCRIPT", "LOAD", script});
    return script;
  }
  // Makes a set "huge", which takes more than kv::kWorkAtOnce to read.
  void lose_peers() { states = {{NodeId(2), {}}, {NodeId(3), {}}}; }
  void add_huge_set() {
    for (const char letter : {'a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i'}) {
      machine.run({"SADD", "huge", std::string(kv::kWorkAtOnce / 8, letter)});
    }
  }

  kv::Machine machine;  // executes only what the test gives it, and no submitted request
  config::Options* options = nullptr;  // that CONFIG SET changes
  SharedState shared;
  NodeServices services{machine.state(), shared, *this, *this, *this, *this, *this};
  replica::Status fake_status = leader_status();
  std::map<NodeId, Address> addresses{
      {NodeId(1), {"one", 7001}}, {NodeId(2), {"two", 7002}}, {NodeId(3), {"three", 7003}}};
  std::map<NodeId, NodeState> states;  // the others are up and current
  Link fake_link = Link::kUp;
  Duration max_stale{};
  replica::ReplyEncoder encode = nullptr;  // of the last read
  std::deque<Submitted> submitted;
  std::vector<std::uint64_t> cancelled;  // requests
  std::vector<std::pair<std::uint64_t, kv::Reply>> unblocked;
  std::vector<Change> changes;
  std::vector<std::uint64_t> snapshots;
  std::vector<replica::FetchRequest> fetches;
  std::size_t kills = 0;
  std::size_t memory = 1'500'000;
  std::vector<std::string> wrong_passwords;  // the users for whom they were sent
  std::vector<std::string> missing_commands;
  std::vector<std::string> monitored;
  std::set<std::uint64_t> connected{5, 7};  // clients
  std::vector<std::string> closed_clients;
  bool is_behind = false;
  std::vector<AuditEntry> audited;
  NodeId transferred_to;
  int digests_asked = 0;
  bool is_shut_down = false;
  std::vector<NodeId> cut;

 private:
  void record(std::uint64_t request, bool is_write, kv::Args args) {
    submitted.push_back({request, is_write, {args.begin(), args.end()}});
  }
  static replica::Status leader_status() {
    replica::Status status;
    status.id = status.leader = NodeId(1);
    status.role = replica::Role::kLeader;
    status.term = Term(4);
    status.commit_index = status.applied_index = Index(9);
    status.voters = {NodeId(1), NodeId(2), NodeId(3)};
    status.membership = raft::Membership::of(status.voters);
    return status;
  }
};

// A client of node 1, and its connection.
class Client {
 public:
  explicit Client(Settings with = {}) : settings(std::move(with)) {
    node.options = &settings;
    connection.emplace(5, "client:9", settings, node.services, Instant());
  }

  // Sends the bytes and returns the replies that the node has sent so far.
  std::string send(std::string_view bytes) {
    connection->receive(Instant(), bytes);
    return receive();
  }
  // Returns the bytes that the node has sent since the last call.
  std::string receive() {
    std::string all;
    for (std::string chunk = connection->take_output().joined(); !chunk.empty();
         chunk = connection->take_output().joined()) {
      all += chunk;
      connection->resume(Instant());
    }
    return all;
  }
  // Sends a command in the form that client libraries use.
  std::string call(const std::vector<std::string>& args) { return send(request(args)); }
  static std::string request(const std::vector<std::string>& args) {
    std::string bytes = "*" + std::to_string(args.size()) + "\r\n";
    for (const auto& arg : args) bytes += "$" + std::to_string(arg.size()) + "\r\n" + arg + "\r\n";
    return bytes;
  }
  // Completes the oldest data command with this reply. Returns what the client receives.
  std::string complete(kv::Reply reply, Instant now = {}, const replica::Timings& timings = {}) {
    const auto request = node.submitted.front().request;
    node.submitted.pop_front();
    connection->complete(now, {{5, request}, std::move(reply), timings});
    return receive();
  }

  // Completes the latest membership change with this reply. Returns what the client receives.
  std::string complete_change(kv::Reply reply) {
    connection->complete(Instant(), node.changes.back().request, std::move(reply));
    return receive();
  }
  // Returns the client's line of CLIENT LIST.
  std::string describe(Instant now) const {
    return frontend::describe(connection->state(), connection->load(), now);
  }

  Settings settings;
  FakeNode node;
  std::optional<Connection> connection;
};

}  // namespace holdfast::frontend
