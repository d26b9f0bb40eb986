#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontend/node.hpp"

namespace holdfast::frontend {
namespace {

using Words = std::vector<std::string>;
using kv::Reply;

TEST(Scripts, AreWritesUnlessTheNodeKnowsThatTheyOnlyRead) {
  Client client;
  client.call({"EVAL", "return 1", "0"});
  EXPECT_TRUE(client.node.submitted.back().is_write);
  client.complete(Reply::integer(1));
  client.call({"EVAL", client.node.read_script(), "0"});
  EXPECT_FALSE(client.node.submitted.back().is_write);
  client.call({"EVAL_RO", "return 1", "0"});
  EXPECT_EQ(client.node.submitted.size(), 1u) << "as a write, it waits for the read before it";
  client.complete(Reply::integer(1));
  EXPECT_TRUE(client.node.submitted.back().is_write) << "so that all nodes keep it";
}

TEST(Scripts, KeysAreFound) {
  Client client;
  EXPECT_EQ(client.call({"COMMAND", "GETKEYS", "EVAL", "return 1", "2", "a", "b", "c"}),
            "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  EXPECT_EQ(client.call({"COMMAND", "GETKEYS", "ONCE", "1", "1", "FCALL", "f", "1", "a", "b"}),
            "*1\r\n$1\r\na\r\n");
  EXPECT_EQ(client.call({"COMMAND", "GETKEYS", "EVALSHA", "x", "0", "a"}), "*0\r\n");
  client.call({"CLUSTER", "SLOTS"});
  client.node.fake_status.leader = NodeId(2);
  EXPECT_EQ(client.call({"EVALSHA", "x", "1", "foo"}), "-MOVED 12182 two:7002\r\n");
}

// A lock can be released while the memory is full: the replicas decide for each command.
TEST(Scripts, MemoryIsFull_IsToldToTheReplicas) {
  Client client;
  client.settings.maxmemory = 1;
  client.call({"EVAL", "return 1", "0"});
  EXPECT_EQ(client.node.submitted.back().args, (Words{"|full", "EVAL", "return 1", "0"}));
  client.call({"DEL", "k"});
  EXPECT_EQ(client.node.submitted.back().args, (Words{"DEL", "k"}));
  client.call({"MULTI"});
  client.call({"EVAL", "return 1", "0"});
  client.call({"EXEC"});
  EXPECT_EQ(client.node.submitted.back().args,
            (Words{"|full", "|exec", "0", "3", "EVAL", "return 1", "0"}));
}

TEST(Scripts, Kill_FindsNoneThatRuns) {
  Client client;
  const std::string none = "-NOTBUSY No scripts in execution right now.\r\n";
  EXPECT_EQ(client.call({"SCRIPT", "KILL"}), none);
  EXPECT_EQ(client.call({"FUNCTION", "KILL"}), none);
}

TEST(Scripts, RepliesOfResp3_AreConvertedForResp2) {
  Client client;
  const Reply reply = Reply::array(
      {{Reply::Boolean{true}}, {Reply::Double{1.5}}, {Reply::BigNumber{"12345678901234567890"}}});
  client.call({"EVAL", "return 1", "0"});
  EXPECT_EQ(client.complete(reply), "*3\r\n:1\r\n$3\r\n1.5\r\n$20\r\n12345678901234567890\r\n");
  client.call({"HELLO", "3"});
  client.call({"EVAL", "return 1", "0"});
  EXPECT_EQ(client.complete(reply), "*3\r\n#t\r\n,1.5\r\n(12345678901234567890\r\n");
}

}  // namespace
}  // namespace holdfast::frontend
