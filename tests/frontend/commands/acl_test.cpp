// ACL, and what it changes for the clients of a node.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontend/core/login.hpp"
#include "frontend/node.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::frontend {
namespace {

using kv::Reply;
using testing::HasSubstr;
using testing::StartsWith;
using Words = std::vector<std::string>;

constexpr const char* kNoKey = "-NOPERM No permissions to access a key\r\n";
constexpr const char* kNoChannel = "-NOPERM No permissions to access a channel\r\n";

std::string no_command(const std::string& name, const std::string& user = "ann") {
  return "-NOPERM User " + user + " has no permissions to run the '" + name + "' command\r\n";
}

// What the replica reports with the reply to this command.
replica::Timings timings_of(const Words& command) {
  replica::Timings timings;
  timings.command.assign(std::vector<std::string_view>(command.begin(), command.end()));
  return timings;
}

// A client of a node that executes ACL SETUSER and ACL DELUSER.
class Acl : public testing::Test {
 protected:
  // Changes a user as a client of another node might do.
  void set_user(const std::string& name, const Words& rules) {
    Words words{std::string(kv::kSetUser), name, "nopass"};
    words.insert(words.end(), rules.begin(), rules.end());
    EXPECT_EQ(client_.node.machine.run(words), Reply::ok());
    client_.connection->users_changed(Instant());
  }
  void delete_user(const std::string& name) {
    EXPECT_EQ(erase_user(name), Reply::integer(1));
    client_.connection->users_changed(Instant());
  }
  // Sends a line, and executes the changes of users that it makes.
  std::string send(const std::string& line) {
    std::string replies = client_.send(line + "\r\n");
    while (!client_.node.submitted.empty() && client_.node.submitted.front().is_write) {
      const Words& words = client_.node.submitted.front().args;
      const bool changes_users = words[0] == kv::kSetUser || words[0] == kv::kDeleteUsers;
      Reply reply = changes_users ? client_.node.machine.run(words) : Reply::ok();
      client_.connection->users_changed(Instant());
      replies += client_.complete(std::move(reply));
    }
    return replies;
  }
  const kv::Users& users() const { return client_.node.services.machine.users(); }
  Reply erase_user(const std::string& name) {
    return client_.node.machine.run({std::string(kv::kDeleteUsers), name});
  }

  Client client_;
};

TEST_F(Acl, ClientsBeginAsDefault_WhichHasAllRights) {
  EXPECT_EQ(send("ACL WHOAMI"), "$7\r\ndefault\r\n");
  EXPECT_EQ(send("ACL USERS"), "*1\r\n$7\r\ndefault\r\n");
  EXPECT_EQ(send("ACL LIST"), "*1\r\n$34\r\nuser default on nopass ~* &* +@all\r\n");
  EXPECT_EQ(send("ACL DELUSER default"), "-ERR The 'default' user cannot be removed\r\n");
}

TEST_F(Acl, SetUser_WritesHashesInsteadOfPasswords) {
  client_.send("ACL SETUSER ann on >secret <old ~a\r\n");
  EXPECT_TRUE(client_.node.submitted.empty()) << "there is no old password to remove";
  client_.receive();
  client_.send("ACL SETUSER ann on >secret ~a\r\n");
  EXPECT_EQ(client_.node.submitted.front().args,
            (Words{std::string(kv::kSetUser), "ann", "nopass", "on",
                   "#2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b", "~a"}));
  client_.complete(Reply::ok());
  ASSERT_EQ(client_.node.audited.size(), 2U);
  EXPECT_EQ(client_.node.audited[0].arguments, Words{"ann"});
  EXPECT_EQ(client_.node.audited[1].arguments, (Words{"ann", "on", "(redacted)", "~a"}));
}

TEST_F(Acl, SetUser_RefusesWhatRedisRefuses) {
  const std::string unknown = "Unknown command or category name in ACL";
  const std::vector<std::pair<std::string, std::string>> cases{
      {"nonsense", "Syntax error"},
      {"+nosuch", unknown},
      {"+@nosuch", unknown},
      {"+client|nosuch", unknown},
      {"-select|0", unknown},
      {"+get|a|b", unknown},
      {"+select|", "Syntax error"},
      {"+config|get|save", "Allowing first-arg of a subcommand is not supported"},
      {"(+nosuch)", unknown},
      {"-migrat", unknown},
      {"-migrate|x", unknown},
      {"-cluster|mete", unknown},
      {"+commandlog|nosuch", unknown},
  };
  for (const auto& [rule, error] : cases) {
    EXPECT_EQ(send("ACL SETUSER ann " + rule),
              "-ERR Error in ACL SETUSER modifier '" + rule + "': " + error + "\r\n");
  }
  EXPECT_EQ(send("ACL SETUSER ann (+get ~a"),
            "-ERR Unmatched parenthesis in acl selector starting at '(+get'.\r\n");
  EXPECT_EQ(client_.call({"ACL", "SETUSER", "a b"}),
            "-ERR Usernames can't contain spaces or null characters\r\n");
  EXPECT_EQ(users().find("ann"), nullptr);
}

TEST_F(Acl, RulesForWhatOnlyRedisHas_AreKeptAndChangeNothingElse) {
  const std::string rules =
      "+@all -migrate -restore-asking -cluster|meet -commandlog|help -json.get -@json +migrate|x";
  EXPECT_EQ(send("ACL SETUSER ann ~* " + rules), "+OK\r\n");
  EXPECT_THAT(send("ACL LIST"), HasSubstr(rules));
  EXPECT_EQ(send("ACL DRYRUN ann RESTORE k 0 v"), "+OK\r\n");
  EXPECT_EQ(send("ACL DRYRUN ann CLUSTER INFO"), "+OK\r\n");
}

TEST_F(Acl, LinesThatRedisAndValkeyList_AreTaken) {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"~* &* alldbs +@all", "~* &* +@all"},
      {"%R~a resetchannels alldbs -@all +@json (~b resetchannels alldbs -@all +get)",
       "%R~a resetchannels -@all +@json (~b resetchannels -@all +get)"},
      {"~* ~a %R~b &* +@all (~* ~a &* -@all)", "~* &* +@all (~* &* -@all)"},
      {"&* +@all -_ft.debug -ft.config|set -bf.debug -debug +debug|jmap",
       "&* +@all -_ft.debug -ft.config|set -bf.debug -debug +debug|jmap"},
  };
  for (const auto& [line, kept] : cases) {
    EXPECT_EQ(send("ACL SETUSER ann reset on sanitize-payload " + line), "+OK\r\n");
    EXPECT_THAT(send("ACL LIST"), HasSubstr("user ann on sanitize-payload " + kept + "\r\n"));
  }
  EXPECT_THAT(send("ACL DRYRUN ann DEBUG SLEEP 0"), HasSubstr("no permissions"));
}

TEST_F(Acl, RuleThatLimitsTheDatabases_IsRefusedBecauseTheUserWouldGetAll) {
  for (const std::string rule : {"db=0,1", "DB=3", "resetdbs", "(~a db=1 +get)", "(resetdbs)"}) {
    EXPECT_THAT(send("ACL SETUSER ann on ~* &* +@all " + rule),
                HasSubstr("can't limit a user to some databases"));
  }
  EXPECT_EQ(users().find("ann"), nullptr);
}

TEST_F(Acl, GetUser_DescribesAllSelectors) {
  EXPECT_EQ(send("ACL SETUSER ann +get +select|0 +config|help (+set ~a) ( ~b &c )"), "+OK\r\n");
  EXPECT_EQ(send("ACL GETUSER ann"),
            "*12\r\n$5\r\nflags\r\n*1\r\n$3\r\noff\r\n$9\r\npasswords\r\n*0\r\n"
            "$8\r\ncommands\r\n$33\r\n-@all +get +select|0 +config|help\r\n"
            "$4\r\nkeys\r\n$0\r\n\r\n$8\r\nchannels\r\n$0\r\n\r\n$9\r\nselectors\r\n*2\r\n"
            "*6\r\n$8\r\ncommands\r\n$10\r\n-@all +set\r\n$4\r\nkeys\r\n$2\r\n~a\r\n"
            "$8\r\nchannels\r\n$0\r\n\r\n"
            "*6\r\n$8\r\ncommands\r\n$5\r\n-@all\r\n$4\r\nkeys\r\n$2\r\n~b\r\n"
            "$8\r\nchannels\r\n$2\r\n&c\r\n");
  EXPECT_EQ(send("ACL GETUSER nobody"), "$-1\r\n");
}

TEST_F(Acl, NewUser_MustBeOnToLogIn) {
  set_user("ann", {"#" + password_hash("pw")});
  EXPECT_EQ(send("AUTH ann pw"), "") << "the node asks the leader whether that has changed";
  set_user("ann", {"on"});
  EXPECT_EQ(client_.complete(Reply::integer(0)), "+OK\r\n");
  EXPECT_EQ(send("ACL WHOAMI"), no_command("acl|whoami"));
  EXPECT_EQ(send("RESET"), "+RESET\r\n") << "everybody may log out";
  EXPECT_EQ(send("ACL WHOAMI"), "$7\r\ndefault\r\n");
}

TEST_F(Acl, EveryCommandIsChecked) {
  set_user("ann", {"on", "nopass", "+@all", "-config|set", "-@pubsub", "+publish", "+subscribe",
                   "~a*", "&c*"});
  EXPECT_EQ(send("AUTH ann x"), "+OK\r\n");
  EXPECT_EQ(send("CONFIG SET maxmemory 1"), no_command("config|set"));
  EXPECT_EQ(send("SPUBLISH c x"), no_command("spublish"));
  EXPECT_EQ(send("GET b"), kNoKey);
  EXPECT_EQ(send("WATCH a b"), kNoKey);
  EXPECT_EQ(send("PUBLISH d x"), kNoChannel);
  EXPECT_EQ(send("SUBSCRIBE c d"), kNoChannel);
  EXPECT_TRUE(client_.node.submitted.empty());
  EXPECT_EQ(send("PING"), "+PONG\r\n");
  EXPECT_EQ(send("GET a1"), "");
  EXPECT_EQ(client_.complete(Reply::null()), "$-1\r\n");
}

TEST_F(Acl, HelpIsASubcommandOfItsOwn) {
  set_user("ann", {"on", "nopass", "+config|get"});
  send("AUTH ann x");
  EXPECT_EQ(send("CONFIG HELP"), no_command("config|help"));
  set_user("ann", {"+config"});
  EXPECT_THAT(send("CONFIG HELP"), StartsWith("*"));
}

TEST_F(Acl, InATransaction_RightsCountWhenQueuedAndWhenExecuted) {
  set_user("ann", {"on", "nopass", "+@all", "~a"});
  send("AUTH ann x");
  EXPECT_EQ(send("MULTI\r\nGET b\r\nEXEC"),
            "+OK\r\n" + std::string(kNoKey) +
                "-EXECABORT Transaction discarded because of previous errors.\r\n");
  EXPECT_EQ(send("MULTI\r\nPING\r\nSET a 1"), "+OK\r\n+QUEUED\r\n+QUEUED\r\n");
  set_user("ann", {"-ping"});
  EXPECT_THAT(send("EXEC"), StartsWith("-EXECABORT Transaction discarded because of: NOPERM "));
  EXPECT_TRUE(client_.node.submitted.empty());
}

// Kills: a transaction that tries thousands of passwords without waiting between them.
TEST_F(Acl, AuthInATransaction_IsRefused) {
  send("MULTI");
  EXPECT_THAT(send("AUTH ann x"), StartsWith("-ERR "));
  EXPECT_THAT(send("EXEC"), StartsWith("-EXECABORT "));
}

TEST_F(Acl, DeletedUser_LosesItsConnectionAfterTheReplies) {
  set_user("ann", {"on", "nopass", "+acl"});
  send("AUTH ann x");
  EXPECT_EQ(send("ACL DELUSER ann"), ":1\r\n");
  EXPECT_TRUE(client_.connection->should_close());
}

TEST_F(Acl, AnotherUserWithTheSameName_DoesNotKeepTheConnection) {
  set_user("ann", {"on", "nopass", "+@all"});
  send("AUTH ann x");
  erase_user("ann");
  set_user("ann", {"on", "nopass", "+@all"});
  EXPECT_TRUE(client_.connection->should_close());
}

TEST_F(Acl, UserThatIsSwitchedOff_KeepsItsConnections) {
  set_user("ann", {"on", "nopass", "+@all"});
  send("AUTH ann x");
  set_user("ann", {"off"});
  EXPECT_EQ(send("PING"), "+PONG\r\n");
}

TEST_F(Acl, SubscribersAreClosedWhenTheyLoseAChannel) {
  set_user("ann", {"on", "nopass", "+@all", "&a", "&b*"});
  send("AUTH ann x");
  send("SUBSCRIBE a");
  client_.complete(Reply::integer(0));
  send("PSUBSCRIBE b*");
  client_.complete(Reply::integer(0));
  set_user("ann", {"&c"});
  set_user("ann", {"allchannels"});
  EXPECT_FALSE(client_.connection->should_close());
  set_user("ann", {"resetchannels", "&*a"});
  EXPECT_TRUE(client_.connection->should_close()) << "b* is not one of its patterns";
}

TEST_F(Acl, MonitorsAreClosedWhenTheyLoseTheCommand) {
  set_user("ann", {"on", "nopass", "+monitor"});
  send("AUTH ann x");
  EXPECT_EQ(send("MONITOR"), "+OK\r\n");
  set_user("ann", {"+get"});
  EXPECT_FALSE(client_.connection->should_close());
  set_user("ann", {"-monitor"});
  EXPECT_TRUE(client_.connection->should_close());
}

// 1. The user loses the right to a key. The node that was asked reports this as done.
// 2. The client reads the key from this node, which has not heard of the change yet.
// 3. The node gets the change, and then the answer to its question to the leader.
TEST_F(Acl, ReadThatWasAcceptedBeforeTheRightsChanged_IsCheckedAgain) {
  set_user("ann", {"on", "nopass", "+@all", "~a", "~b"});
  send("AUTH ann x");
  EXPECT_EQ(send("GET a"), "");
  EXPECT_EQ(send("GET b"), "");
  set_user("ann", {"resetkeys", "~b"});
  EXPECT_EQ(client_.complete(Reply::bulk("1"), {}, timings_of({"GET", "a"})), kNoKey);
  EXPECT_EQ(client_.complete(Reply::bulk("2"), {}, timings_of({"GET", "b"})), "$1\r\n2\r\n");
}

TEST_F(Acl, ReadBehindAWrite_IsCheckedAgainAsWell) {
  set_user("ann", {"on", "nopass", "+@all", "~a"});
  send("AUTH ann x");
  client_.send("SET a 1\r\nGET a\r\n");
  set_user("ann", {"resetkeys"});
  EXPECT_EQ(client_.complete(Reply::ok(), {}, timings_of({"SET", "a", "1"})), "+OK\r\n");
  EXPECT_EQ(client_.complete(Reply::bulk("1"), {}, timings_of({"GET", "a"})), kNoKey);
}

// The replicas check what the script does.
TEST_F(Acl, ScriptsOfAUserWithoutAllRights_NameTheUser) {
  const Words eval{"EVAL", "return 1", "0"};
  client_.call(eval);
  EXPECT_EQ(client_.node.submitted.back().args, eval);
  client_.complete(Reply::integer(1));
  set_user("ann", {"on", "nopass", "+@all", "~a"});
  send("AUTH ann x");
  EXPECT_EQ(client_.call({"EVAL", "return 1", "1", "b"}), kNoKey);
  client_.call(eval);
  EXPECT_EQ(client_.node.submitted.back().args, (Words{"|user", "ann", "EVAL", "return 1", "0"}));
  client_.call({"MULTI"});
  client_.call(eval);
  client_.call({"EXEC"});
  EXPECT_EQ(client_.node.submitted.back().args,
            (Words{"|user", "ann", "|exec", "0", "3", "EVAL", "return 1", "0"}));
}

TEST_F(Acl, ScriptThatHasReadWithAllRights_IsNotAnsweredAfterTheyAreLost) {
  set_user("ann", {"on", "nopass", "+@all", "~*", "&*"});
  send("AUTH ann x");
  const Words eval{"EVAL", client_.node.read_script(), "0"};
  client_.call(eval);
  set_user("ann", {"resetkeys"});
  EXPECT_THAT(client_.complete(Reply::bulk("secret"), {}, timings_of(eval)),
              StartsWith("-NOPERM the rights of this user have changed"));
}

TEST_F(Acl, DefaultWithAPassword_IsForThoseWhoKnowIt) {
  set_user("default", {"#" + password_hash("pw")});
  EXPECT_EQ(send("PING"), "+PONG\r\n") << "the client was logged in before";
  send("RESET");
  EXPECT_THAT(send("PING"), StartsWith("-NOAUTH "));
  EXPECT_EQ(send("AUTH pw"), "+OK\r\n");
  send("RESET");
  set_user("default", {"nopass"});
  EXPECT_EQ(send("PING"), "+PONG\r\n");
}

TEST(AclOfANodeWithAPassword, DefaultKeepsItUntilItIsRemoved) {
  Settings settings;
  settings.password = "old";
  Client client(settings);
  client.call({"AUTH", "old"});
  EXPECT_THAT(client.call({"ACL", "LIST"}), HasSubstr("on #" + password_hash("old") + " ~* &*"));
  client.call({"ACL", "SETUSER", "default", ">new"});
  EXPECT_EQ(client.node.submitted.front().args,
            (Words{std::string(kv::kSetUser), "default", "#" + password_hash("old"),
                   "#" + password_hash("new")}));
}

TEST_F(Acl, Log_CountsWhatWasRefused) {
  set_user("ann", {"on", "nopass", "+get", "+multi", "~a"});
  send("AUTH ann x");
  send("GET b\r\nGET b\r\nSET a 1\r\nMULTI\r\nPUBLISH c x");
  const auto& entries = client_.node.shared.statistics.acl_log.entries();
  ASSERT_EQ(entries.size(), 3u);
  EXPECT_EQ(entries[0].context, "multi");
  EXPECT_EQ(entries[0].object, "publish");
  EXPECT_EQ(entries[1].object, "set");
  EXPECT_EQ(entries[2].reason, "key");
  EXPECT_EQ(entries[2].object, "b");
  EXPECT_EQ(entries[2].user, "ann");
  EXPECT_EQ(entries[2].count, 2u);
  send("RESET");
  EXPECT_THAT(send("ACL LOG 1"), StartsWith("*1\r\n*20\r\n$5\r\ncount\r\n:1\r\n$6\r\nreason\r\n"));
  EXPECT_EQ(send("ACL LOG RESET"), "+OK\r\n");
  EXPECT_EQ(send("ACL LOG"), "*0\r\n");
}

TEST_F(Acl, DryRun_TellsWhatTheUserLacks) {
  set_user("ann", {"+@all", "-set", "~a", "&c"});
  EXPECT_EQ(send("ACL DRYRUN ann GET a"), "+OK\r\n");
  EXPECT_THAT(send("ACL DRYRUN ann SET a 1"),
              HasSubstr("User ann has no permissions to run the 'set' command"));
  EXPECT_THAT(send("ACL DRYRUN ann GET b"),
              HasSubstr("User ann has no permissions to access the 'b' key"));
  EXPECT_THAT(send("ACL DRYRUN ann SUBSCRIBE d"),
              HasSubstr("User ann has no permissions to access the 'd' channel"));
  EXPECT_EQ(send("ACL DRYRUN bob GET a"), "-ERR User 'bob' not found\r\n");
  EXPECT_EQ(send("ACL DRYRUN ann NOSUCH a"), "-ERR Command 'NOSUCH' not found\r\n");
  EXPECT_THAT(send("ACL DRYRUN ann GET"), StartsWith("-ERR wrong number of arguments"));
}

TEST_F(Acl, Cat_ListsTheAdministratorsCommands) {
  const std::string admin = send("ACL CAT admin");
  for (const char* name : {"\nraft|remove\r", "\nraft|status\r", "\nshutdown\r", "\nconfig|set\r",
                           "\nacl|setuser\r"}) {
    EXPECT_THAT(admin, HasSubstr(name));
  }
  EXPECT_EQ(send("ACL CAT nosuch"), "-ERR Unknown category 'nosuch'\r\n");
  EXPECT_THAT(send("ACL CAT"), StartsWith("*24\r\n$8\r\nkeyspace\r\n"));
}

TEST_F(Acl, GenPass_ReturnsAsManyBitsAsAskedFor) {
  EXPECT_THAT(send("ACL GENPASS"), StartsWith("$64\r\n"));
  EXPECT_THAT(send("ACL GENPASS 5"), StartsWith("$2\r\n"));
  for (const char* bits : {"0", "-236", "5000"}) {
    EXPECT_THAT(send("ACL GENPASS " + std::string(bits)),
                StartsWith("-ERR ACL GENPASS argument must be the number of bits"));
  }
}

TEST_F(Acl, ConsumerThatIsNamedLikeTheKeyword_HidesNoKey) {
  set_user("default", {"resetkeys", "~stream*"});
  EXPECT_EQ(send("XREADGROUP COUNT 9 GROUP g streams streams private >"), kNoKey);
}

TEST_F(Acl, OnceWithExec_NeedsTheRightsToBoth) {
  set_user("default", {"-once"});
  send("MULTI");
  EXPECT_EQ(send("ONCE 1 1 EXEC"), no_command("once", "default"));
  set_user("default", {"+once", "-exec"});
  EXPECT_EQ(send("ONCE 1 1 EXEC"), no_command("exec", "default"));
  set_user("default", {"+exec", "-flushall"});
  EXPECT_THAT(send("ONCE 1 1 EXEC"), StartsWith("-EXECABORT"));
}

// Kills: a revoked password that gets in after a restart, before the node has applied its log.
TEST_F(Acl, LoginAtANodeThatIsBehind_IsCheckedAgainBeforeAWrite) {
  set_user("default", {"#" + password_hash("old")});
  client_.node.is_behind = true;
  EXPECT_EQ(send("AUTH old\r\nPING\r\nSET k v"), "+OK\r\n+PONG\r\n");
  set_user("default", {"resetpass", "#" + password_hash("new")});
  EXPECT_THAT(client_.complete(Reply::integer(0)), StartsWith("-NOAUTH"));
  EXPECT_FALSE(client_.node.has_requests());
}

TEST_F(Acl, LoginAtANodeThatIsBehind_IsConfirmedOnceThereIsAMajority) {
  set_user("default", {"#" + password_hash("right")});
  client_.node.is_behind = true;
  send("AUTH right\r\nSET a 1\r\nSET b 1");
  EXPECT_EQ(client_.complete(Reply::error("CLUSTERDOWN")), "-CLUSTERDOWN\r\n-CLUSTERDOWN\r\n");
  EXPECT_EQ(send("SET c 1"), "");
  EXPECT_EQ(client_.complete(Reply::integer(0)), "");
  EXPECT_EQ(send("SET d 1"), "+OK\r\n+OK\r\n");
}

TEST_F(Acl, PasswordThatEndsLikeASelector_IsNotLogged) {
  send("ACL SETUSER ann >secret)");
  EXPECT_EQ(client_.node.audited.at(0).arguments, (Words{"ann", "(redacted)"}));
}

TEST(LoginDelays, ManyConnectionsOfOneHost_WaitOneAfterAnother) {
  LoginDelays delays;
  delays.add_wrong_password(Instant(), "10.0.0.1:1");
  for (int i = 0; i < 1000; ++i) delays.delay(Instant(), "10.0.0.1:2");
  EXPECT_GE(delays.delay(Instant(), "10.0.0.1:3"), std::chrono::seconds(10));
  EXPECT_EQ(delays.delay(Instant(), "10.0.0.2:3"), Duration());
}

}  // namespace
}  // namespace holdfast::frontend
