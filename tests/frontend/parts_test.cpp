#include <gtest/gtest.h>

#include "frontend/core/text.hpp"
#include "frontend/node.hpp"
#include "frontend/requests/multi_exec.hpp"

namespace holdfast::frontend {
namespace {

// Tests the components of a client connection directly, without a Connection object to drive them.
struct ConnectionParts : testing::Test {
  ConnectionParts() { c.client.authenticated = true; }
  std::string output() {
    c.write_replies();
    return std::exchange(c.out.bytes, {}).joined();
  }

  void SetUp() override { c.executor = std::make_unique<Executor>(c); }

  FakeNode node;
  Settings settings;
  ConnectionContext c{settings, node.services, Instant()};
};

TEST_F(ConnectionParts, BlockedCommandFindsNothing_WaitsAndEndsWithItsTimeout) {
  const std::vector<std::string_view> words{"BLPOP", "k", "1"};
  const ClientCall call = resolve(words);
  BlockedCommand blocked(c);
  EXPECT_TRUE(blocked.begin(c.expect(ReplyQueue::Path::kLog, {}, *call.row, words), call));
  replica::Completion done{{}, kv::Reply::null_array()};
  EXPECT_TRUE(blocked.keeps_waiting(done));
  EXPECT_TRUE(blocked.has_found_nothing());
  done.reply = blocked.end(kv::Reply::error("UNBLOCKED")).value_or(kv::Reply::ok());
  EXPECT_FALSE(blocked.keeps_waiting(done));
  EXPECT_EQ(done.reply, kv::Reply::error("UNBLOCKED"));
  EXPECT_FALSE(blocked.exists());
}

TEST_F(ConnectionParts, WrongPassword_IsHeldOnceForTheNewestUsers) {
  node.fake_status.leader = NodeId(1);
  const std::vector<std::string_view> words{"AUTH", "nobody", "wrong"};
  LoginGuard guard(c);
  EXPECT_EQ(guard.hold_for_login(words), c.earlier.hold_for_all());
  EXPECT_EQ(guard.hold_for_login(words), Verdict::pass());
  EXPECT_EQ(c.out.replies.waiting(ReplyQueue::Path::kRead), 1u);
}

TEST_F(ConnectionParts, UnknownCommandIsQueued_ExecIsRefused) {
  c.client.transaction.open();
  EXPECT_EQ(queue(c, resolve(std::vector<std::string_view>{"NOSUCH"})), Verdict::done());
  EXPECT_TRUE(output().starts_with("-ERR unknown command"));
  EXPECT_EQ(run_exec(c, resolve(std::vector<std::string_view>{"EXEC"}), ReplyQueue::Path::kLog),
            Verdict::done());
  EXPECT_TRUE(output().starts_with("-EXECABORT"));
}

TEST(LocalCommandInALog, PasswordsAreNotShown) {
  const auto shown = [](const std::vector<std::string_view>& words) {
    std::string text;
    for (const auto word : kv::without_passwords(resolve(words).spec(), words)) {
      text += std::string(word) + ' ';
    }
    return text;
  };
  EXPECT_EQ(shown({"ACL", "SETUSER", "ann", "on", ">pw", "<pw", "#aa", "!aa", "~k"}),
            "ACL SETUSER ann on (redacted) (redacted) (redacted) (redacted) ~k ");
  EXPECT_EQ(shown({"acl", "setuser", "pw", "pw", "nopass", "(+get", "~a)"}),
            "acl setuser pw (redacted) nopass (+get ~a) ")
      << "the '>' was forgotten";
  EXPECT_EQ(shown({"CONFIG", "SET", "maxmemory", "1", "requirepass", "pw"}),
            "CONFIG SET maxmemory 1 requirepass (redacted) ");
}

}  // namespace
}  // namespace holdfast::frontend
