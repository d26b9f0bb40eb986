#pragma once

#include <map>
#include <string>
#include <vector>

#include "frontend/node.hpp"
#include "node/clients/clients.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// An Environment whose clock the test sets. It records log lines and sent messages, and does no
// I/O.
class FakeEnvironment final : public Environment {
 public:
  Instant now() const override { return time; }
  std::uint64_t unix_time_us() const override { return 1'700'000'000'000'000; }
  void log(LogLevel /*level*/, const std::string& line) override { lines.push_back(line); }
  void write_audit(const frontend::AuditEntry& entry, const AuditStamp& /*stamp*/) override {
    audited.push_back(entry);
  }
  void write_log(std::vector<raft::Persist> /*batches*/) override {}
  bool write_log_now(std::vector<raft::Persist>& /*batches*/, Duration /*patience*/) override {
    return false;
  }
  void run(std::vector<replica::SnapshotJob> /*jobs*/) override {}
  void run(replica::LongRead /*read*/) override {}
  void run(std::vector<kv::ColdRead> /*reads*/) override {}
  void connect_to(const std::map<NodeId, std::vector<Address>>& /*peers*/) override {}
  bool is_connected(NodeId peer) const override { return peer == connected; }
  void send(std::vector<replica::Outgoing> messages) override {
    sent.insert(sent.end(), messages.begin(), messages.end());
  }
  void read_peers() override {}
  void begin_work(wire::Alive /*alive*/, Duration /*patience*/) override {}
  void end_work() override {}
  void stop_accepting_clients() override { accepts_clients = false; }
  std::size_t allocated_bytes() const override { return 0; }
  std::vector<std::pair<std::string, std::string>> process_info() const override { return {}; }
  void sleep(Duration /*duration*/) override {}
  void cut(const std::set<NodeId>& /*peers*/) override {}

  Instant time{std::chrono::hours(1)};
  NodeId connected;
  bool accepts_clients = true;
  std::vector<std::string> lines;
  std::vector<frontend::AuditEntry> audited;
  std::vector<replica::Outgoing> sent;
};

// Provides the context that a node's components need, as for a node with an empty data directory.
struct EmptyNode {
  // The node is one of the `size` initial members of its cluster.
  explicit EmptyNode(std::uint64_t id = 1, std::uint64_t size = 1) : options(options_of(id, size)) {
    context.peers.set_members({}, Index());
  }

  static Options options_of(std::uint64_t id, std::uint64_t size) {
    Options made;
    made.id = NodeId(id);
    for (std::uint64_t n = 1; n <= size; ++n) made.cluster[NodeId(n)] = address_of(NodeId(n));
    return made;
  }
  static Address address_of(NodeId id) { return {"node" + std::to_string(id.value()), 7000}; }

  Options options;
  FakeEnvironment environment;
  Start start{.client_address = address_of(options.id),
              .peer_address = address_of(options.id),
              .directory = 100 + options.id.value(),
              .may_begin_cluster = true,
              .restored = {},
              .initial = {}};
  Context context{options, start, environment};
  frontend::Settings settings;
  frontend::FakeNode fake;
  Clients clients{settings, fake.services};
};

}  // namespace holdfast::node
