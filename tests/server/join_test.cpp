#include "server/join.hpp"

#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <thread>

#include "base/version.hpp"
#include "resp/reply_writer.hpp"
#include "resp/request_parser.hpp"
#include "server/net/asio.hpp"

namespace holdfast::server {
namespace {

using resp::ReplyWriter;

struct Standing {
  std::string_view role;
  std::int64_t term = 0, commit_index = 0;
  std::int64_t rules_known = kOldestServedRules;
};

// Imitates the client port of a cluster member, in a thread of its own. Its list of members is
// empty.
class Member {
 public:
  Member(std::int64_t id, Standing standing) : id_(id), standing_(standing) {
    accept();
    thread_ = std::jthread([this] { io_.run(); });
  }
  ~Member() { io_.stop(); }

  Address address() const { return {"127.0.0.1", acceptor_.local_endpoint().port()}; }

 private:
  struct Client {
    explicit Client(asio::io_context& io) : socket(io) {}
    tcp::socket socket;
    std::array<char, 1024> bytes{};
    resp::RequestParser parser;
  };

  void accept() {
    auto client = std::make_shared<Client>(io_);
    acceptor_.async_accept(client->socket, [this, client](const ErrorCode& error) {
      if (error) return;
      read(client);
      accept();
    });
  }
  void read(const std::shared_ptr<Client>& client) {
    client->socket.async_read_some(
        asio::buffer(client->bytes), [this, client](const ErrorCode& error, std::size_t size) {
          if (error) return;
          client->parser.feed({client->bytes.data(), size});
          while (client->parser.next() == resp::RequestParser::Event::kCommand) {
            asio::write(client->socket, asio::buffer(answer(client->parser.args()[1])));
          }
          read(client);
        });
  }
  std::string answer(std::string_view subcommand) {
    std::string reply;
    ReplyWriter out(reply, resp::Protocol::kResp2);
    if (subcommand == "JOIN") {
      out.array(3);
      for (const std::int64_t number : {standing_.term, id_, standing_.commit_index}) {
        out.integer(number);
      }
    } else if (subcommand == "ID") {
      out.bulk("a1");
    } else if (subcommand == "MEMBERS") {
      out.array(0);
    } else {
      out.map(6);
      out.bulk("rules_known"), out.integer(standing_.rules_known);
      out.bulk("id"), out.integer(id_);
      out.bulk("role"), out.bulk(standing_.role);
      out.bulk("term"), out.integer(standing_.term);
      out.bulk("commit_index"), out.integer(standing_.commit_index);
      out.bulk("membership_settled"), out.integer(1);
    }
    return reply;
  }

  std::int64_t id_;
  const Standing standing_;
  asio::io_context io_;
  tcp::acceptor acceptor_{io_, tcp::endpoint(asio::ip::address_v4::loopback(), 0)};
  std::jthread thread_;
};

Options joining(const std::vector<Address>& members) {
  Options options;
  options.id = NodeId(4);
  options.join = members;
  options.join_as_learner = true;
  return options;
}

const Address kOwnAddress{"127.0.0.1", 1};

TEST(JoinCluster, Reply_IsTheStateThatTheNodeStartsWith) {
  const Member follower(1, {"follower", 6, 10});
  const Member leader(2, {"leader", 7, 30});
  const Options options = joining({follower.address(), leader.address()});
  node::Joiner joiner = make_joiner(options, false);
  ASSERT_TRUE(joiner.find());
  const auto state = joiner.add(kOwnAddress, 4711);
  ASSERT_TRUE(state) << state.error();
  EXPECT_EQ(state->term, Term(7));
  EXPECT_EQ(state->voted_for, NodeId(2));
  EXPECT_EQ(state->votes_from, (raft::Position{Index(30), Term(7)}));
}

TEST(JoinCluster, LeaderOfAnOldRelease_IsRefusedForGood) {
  const Member leader(1, {"leader", 7, 30, kOldestServedRules - 1});
  const Options options = joining({leader.address()});
  node::Joiner joiner = make_joiner(options, false);
  const auto state = joiner.add(kOwnAddress, 4711);
  ASSERT_FALSE(state);
  EXPECT_TRUE(state.error().ends_with(kHowToUpgrade)) << state.error();
  EXPECT_FALSE(joiner.has_timed_out());
}

// The log of such a leader may end before the entry that added the node.
TEST(WasRemoved, LeaderOfAnEarlierTerm_IsNotBelieved) {
  const Member leader(1, {"leader", 7, 30});
  const Options options = joining({leader.address()});
  EXPECT_TRUE(was_removed(options, {Index(30), Term(7)}, {}));
  EXPECT_TRUE(was_removed(options, {Index(31), Term(6)}, {}));
  EXPECT_FALSE(was_removed(options, {Index(31), Term(7)}, {}));
  EXPECT_FALSE(was_removed(options, {Index(1), Term(8)}, {}));
}

}  // namespace
}  // namespace holdfast::server
