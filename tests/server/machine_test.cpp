#include "server/machine.hpp"

#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include <filesystem>
#include <thread>

#include "server/faulty_disk.hpp"
#include "server/net/peer_node.hpp"
#include "storage/data_folder.hpp"

namespace holdfast::server {
namespace {

constexpr std::uint64_t kClusterId = 7;
constexpr Duration kHeartbeat = std::chrono::milliseconds(60);
// No election may depend on how fast the test runs. That heartbeats prevent elections is tested
// with a simulated clock, in tests/raft.
constexpr Duration kElectionMin = std::chrono::seconds(40);
constexpr Duration kElectionMax = std::chrono::seconds(60);
constexpr std::uint64_t kManyHeartbeats = 5;

tcp::acceptor listen(EventLoop& io) {
  return {io.executor(), tcp::endpoint(asio::ip::address_v4::loopback(), 0)};
}

// Imitates node 2 of a cluster of two, in the test's own thread. It votes for node 1, acknowledges
// its entries and answers its heartbeats.
class OtherNode final : private Loop, public PeerNode {
 public:
  OtherNode() : PeerNode(Loop::io, kClusterId, NodeId(2), {"127.0.0.1", 1}) {}
  using Loop::io;

  void send(raft::Message message) { PeerNode::send(NodeId(1), std::move(message)); }
  template <class Condition>
  [[nodiscard]] bool reaches(Condition condition) {
    const Instant deadline = now() + std::chrono::seconds(30);
    while (!condition() && now() < deadline) io.run_until(now() + std::chrono::milliseconds(100));
    return condition();
  }

  void peer_message(NodeId, wire::PeerMessage message) override {
    // Forwarded writes are ignored, because this node proposes no entries.
    const auto* raft = std::get_if<raft::Message>(&message);
    if (raft != nullptr) std::visit([this](const auto& m) { receive(m); }, *raft);
  }
  void receive(const raft::VoteRequest& m) {
    ++votes_asked;
    send(raft::VoteResponse{.term = m.term, .pre = m.pre, .granted = true});
  }
  void receive(const raft::AppendRequest& m) {
    last = m.prev_index.plus(m.entries.size());
    send(raft::AppendResponse{.term = m.term, .accepted = true, .match = last});
  }
  void receive(const raft::Heartbeat& m) {
    ++heartbeats;
    term = m.term;
    commit = m.commit;
    send(raft::HeartbeatResponse{.term = m.term, .round = m.round, .received = last});
  }
  // Node 1 transfers its leadership before it stops.
  void receive(const raft::TimeoutNow& m) {
    send(raft::VoteRequest{
        .term = m.term.next(), .last_index = last, .last_term = m.term, .forced = true});
  }
  void receive(const raft::HeartbeatResponse& m) { round_answered = m.round; }
  void receive(const raft::AppendResponse& m) { acknowledged = m.accepted ? m.match : Index(); }
  void receive(const auto&) {}

  std::uint64_t votes_asked = 0;
  std::uint64_t heartbeats = 0;
  Term term;
  Index commit;
  Index last;
  Round round_answered;
  Index acknowledged;
};

// Runs node 1 in a thread of its own. The test can make its disk hang.
class MachineTest : public testing::Test {
 protected:
  MachineTest() {
    // Creates the logger before there are threads. Otherwise ThreadSanitizer reports a race,
    // because it does not see how the library protects the logger.
    spdlog::default_logger_raw();
    std::string name = std::filesystem::temp_directory_path() / "holdfast-node-XXXXXX";
    options_.data = ::mkdtemp(name.data());
    options_.replica.raft.election_timeout_min = kElectionMin;
    options_.replica.raft.election_timeout_max = kElectionMax;
    options_.replica.raft.heartbeat_interval = kHeartbeat;
    tcp::acceptor clients = listen(io_);
    tcp::acceptor peers = listen(io_);
    clients_address_ = clients.local_endpoint();
    options_.cluster = {{NodeId(1), {"127.0.0.1", peers.local_endpoint().port()}},
                        {NodeId(2), other_.address}};
    other_.set_members(options_.cluster);
    const storage::Identity identity{101, NodeId(1)};
    auto folder = *storage::DataFolder::open(disk_, options_.data, identity);
    auto stored =
        *replica::open_persistent_state(disk_, options_.data, {identity, 1 << 20}, kv::Limits());
    stored.restored.snapshot.membership = other_.members();
    machine_ = std::make_unique<Machine>(
        io_, options_,
        Machine::Parts{
            std::move(clients), std::move(peers), {std::move(folder), std::move(stored)}});
    thread_ = std::jthread([this] {
      machine_->run();
      has_ended_ = true;
    });
  }
  ~MachineTest() override {
    disk_.unblock_syncs();
    connect_client().write_some(asio::buffer("SHUTDOWN\r\n", 10));
    EXPECT_TRUE(other_.reaches([&] { return has_ended_.load(); }));
    thread_.join();
    machine_.reset();
    std::filesystem::remove_all(options_.data);
  }

  // Makes node 1 a follower of the other node in this term.
  [[nodiscard]] bool follows_in(Term term) {
    return other_.reaches([&] {
      other_.send(raft::Heartbeat{.term = term, .round = Round(1)});
      return other_.round_answered == Round(1);
    });
  }
  std::string receive(tcp::socket& client, std::size_t size) {
    if (!other_.reaches([&] { return client.available() >= size; })) return "no reply";
    std::string reply(size, ' ');
    asio::read(client, asio::buffer(reply));
    return reply;
  }

  tcp::socket connect_client() {
    tcp::socket socket(other_.io.executor());
    socket.connect(clients_address_);
    return socket;
  }

  node::Options options_;
  FaultyDisk disk_;
  OtherNode other_;
  EventLoop io_;
  tcp::endpoint clients_address_;
  std::unique_ptr<Machine> machine_;
  std::atomic<bool> has_ended_ = false;
  std::jthread thread_;
};

TEST_F(MachineTest, LeaderWhoseDiskHangs_StaysLeader) {
  ASSERT_TRUE(follows_in(Term(1)));
  other_.send(raft::TimeoutNow{Term(1)});
  ASSERT_TRUE(other_.reaches([&] { return other_.commit > Index(); })) << "node 1 is the leader";
  const Term term = other_.term;
  const std::uint64_t votes_asked = other_.votes_asked;
  disk_.block_syncs();
  tcp::socket client = connect_client();
  asio::write(client, asio::buffer("SET k v\r\n", 9));
  disk_.wait_for_blocked_sync();
  const std::uint64_t target = other_.heartbeats + kManyHeartbeats;
  EXPECT_TRUE(other_.reaches([&] { return other_.heartbeats >= target; }));
  tcp::socket reader = connect_client();
  asio::write(reader, asio::buffer("EXISTS other\r\n", 14));
  EXPECT_EQ(receive(reader, 4), ":0\r\n") << "a read needs the answer to a heartbeat";
  EXPECT_EQ(other_.term, term);
  EXPECT_EQ(other_.votes_asked, votes_asked);
  EXPECT_EQ(client.available(), 0u) << "one disk of two is not a majority";
  disk_.unblock_syncs();
  EXPECT_EQ(receive(client, 5), "+OK\r\n");
}

TEST_F(MachineTest, FollowerWhoseDiskHangs_AnswersItsLeader) {
  const Term term(1'000);
  ASSERT_TRUE(follows_in(term));
  const std::uint64_t votes_asked = other_.votes_asked;
  raft::AppendRequest append{.term = term};
  append.entries.push_back({term, raft::EntryKind::kNoop, {}});
  // Entries use another connection than heartbeats, and are dropped until it is up.
  ASSERT_TRUE(other_.reaches([&] {
    other_.send(append);
    return other_.acknowledged == Index(1);
  }));
  disk_.block_syncs();
  append.entries.push_back({term, raft::EntryKind::kNoop, {}});
  other_.send(append);
  disk_.wait_for_blocked_sync();
  for (Round round(2); round.value() < 2 + kManyHeartbeats; ++round) {
    other_.send(raft::Heartbeat{.term = term, .round = round});
    ASSERT_TRUE(other_.reaches([&] { return other_.round_answered == round; }));
    for (const Instant end = now() + kHeartbeat; now() < end;) other_.io.run_until(end);
  }
  EXPECT_EQ(other_.votes_asked, votes_asked);
  EXPECT_EQ(other_.acknowledged, Index(1)) << "the second entry is not on disk";
  disk_.unblock_syncs();
  EXPECT_TRUE(other_.reaches([&] { return other_.acknowledged == Index(2); }));
}

}  // namespace
}  // namespace holdfast::server
