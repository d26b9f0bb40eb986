#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "kv/machine.hpp"
#include "kv/request/transaction.hpp"
#include "kv/snapshots.hpp"
#include "kv/state/scripts.hpp"
#include "script/sha1.hpp"

// EVAL, SCRIPT, FUNCTION and FCALL. tests/script has the tests of the interpreter.

namespace holdfast::kv {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

std::string hash_of(std::string_view source) {
  return std::string(script::Sha1Hex(source).view());
}

class ScriptsTest : public testing::Test {
 protected:
  explicit ScriptsTest(std::uint32_t rules = kRules) { machine.raise_rules(rules); }

  Reply eval(const std::string& source, const Words& keys = {}, const Words& args = {}) {
    Words words{"EVAL", source, std::to_string(keys.size())};
    words.insert(words.end(), keys.begin(), keys.end());
    words.insert(words.end(), args.begin(), args.end());
    return machine.run(words);
  }

  Machine machine;
};

// With these rules, a limit does not undo a script.
struct ScriptsWithoutUndo : ScriptsTest {
  ScriptsWithoutUndo() : ScriptsTest(feature::kUndo.since - 1) {}
};

constexpr const char* kRelease =
    "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) "
    "else return 0 end";

TEST_F(ScriptsTest, Eval_ExecutesCommandsAndConvertsReplies) {
  machine.run({"SET", "lock", "token"});
  EXPECT_EQ(eval(kRelease, {"lock"}, {"other"}), n(0));
  EXPECT_EQ(eval(kRelease, {"lock"}, {"token"}), n(1));
  EXPECT_EQ(eval(kRelease, {"lock"}, {"token"}), n(0));
  EXPECT_EQ(eval("return {1, 'a', {redis.call('set', 'k', 5)}, redis.call('get', 'none')}"),
            Reply::array({n(1), b("a"), Reply::array({kOk}), kNull}));
  EXPECT_EQ(eval("redis.setresp(3) return {map = {a = true}}"),
            Reply::map({b("a"), {Reply::Boolean{true}}}));
  EXPECT_EQ(eval("return {double = 1.5}"), (Reply{Reply::Double{1.5}}));
  EXPECT_EQ(eval("return redis.call('publish', 'news', 'x')"), n(0))
      << "the number of receivers differs from node to node";
}

TEST_F(ScriptsTest, Eval_SourcesOfOneLength_AreToldApart) {
  for (const int number : {1, 2, 2, 1, 3}) {
    EXPECT_EQ(eval("return " + std::to_string(number)), n(number));
  }
  machine.run({"SCRIPT", "FLUSH"});
  EXPECT_EQ(eval("return 3"), n(3));
}

TEST_F(ScriptsTest, WrongNumberOfKeys_IsAnError) {
  EXPECT_EQ(error_of(machine.run({"EVAL", "return 1", "x"})),
            "ERR value is not an integer or out of range");
  EXPECT_EQ(error_of(machine.run({"EVAL", "return 1", "1"})),
            "ERR Number of keys can't be greater than number of args");
  EXPECT_EQ(error_of(machine.run({"EVAL", "return 1", "-1"})),
            "ERR Number of keys can't be negative");
}

TEST_F(ScriptsTest, Errors_HaveTheTextsOfRedis) {
  const std::string source = "return redis.call('incr', KEYS[1])";
  machine.run({"SET", "k", "text"});
  EXPECT_EQ(error_of(eval(source, {"k"})), "ERR value is not an integer or out of range script: " +
                                               hash_of(source) + ", on @user_script:1.");
  EXPECT_THAT(error_of(eval("return redis.call('nosuch')")),
              StartsWith("ERR Unknown Redis command called from script"));
  EXPECT_THAT(error_of(eval("return redis.call('get')")),
              StartsWith("ERR Wrong number of args calling Redis command from script"));
  EXPECT_THAT(error_of(eval("return )")), StartsWith("ERR Error compiling script"));
}

// Kills: an interpreter that is used again while a script runs, and a script that sends commands
// which only nodes make.
TEST_F(ScriptsTest, CommandsThatScriptsMustNotCall_AreRefused) {
  for (const char* call : {"'eval', 'return 1', 0", "'evalsha', 'x', 0", "'script', 'load', 'x'",
                           "'function', 'flush'", "'fcall', 'f', 0", "'session', 'open'",
                           "'once', 1, 1, 'set', 'k', 'v'"}) {
    EXPECT_THAT(error_of(eval("return redis.call(" + std::string(call) + ")")),
                StartsWith("ERR This Redis command is not allowed from script"))
        << call;
  }
  EXPECT_THAT(error_of(eval("return redis.call('|exec', '0', '2', 'incr', 'k')")),
              StartsWith("ERR Unknown Redis command"));
}

TEST_F(ScriptsTest, OwnCommands_GiveTheSameAnswerOnAllNodes) {
  machine.now_ms = 5'000'042;
  EXPECT_EQ(eval("return redis.call('time')"), Reply::array({b("5000"), b("42000")}));
  EXPECT_EQ(eval("return {redis.call('ping'), redis.call('ECHO', 'x')}"),
            Reply::array({Reply::status("PONG"), b("x")}));
  EXPECT_EQ(eval("redis.call('select', 3) return redis.call('set', 'k', 'three')"), kOk);
  EXPECT_EQ(machine.read({"|db", "3", "GET", "k"}), b("three"));
  EXPECT_EQ(eval("return redis.call('get', 'k')"), kNull) << "the next script is in database 0";
}

TEST_F(ScriptsTest, Evalsha_FindsScriptsOfEvalAndOfLoad) {
  const std::string source = "return ARGV[1]";
  const std::string no_script = "NOSCRIPT No matching script. Please use EVAL.";
  EXPECT_EQ(error_of(machine.run({"EVALSHA", hash_of(source), "0", "x"})), no_script);
  eval(source);
  EXPECT_EQ(machine.run({"EVALSHA", hash_of(source), "0", "x"}), b("x"));
  std::string upper = hash_of(source);
  std::ranges::transform(upper, upper.begin(), ::toupper);
  EXPECT_EQ(machine.run({"EVALSHA", upper, "0", "x"}), b("x"));
  EXPECT_EQ(machine.run({"SCRIPT", "LOAD", "return 7"}), b(hash_of("return 7")));
  EXPECT_EQ(machine.read({"SCRIPT", "EXISTS", hash_of("return 7"), "x"}),
            Reply::array({n(1), n(0)}));
  EXPECT_EQ(machine.read({"SCRIPT", "SHOW", hash_of("return 7")}), b("return 7"));
  EXPECT_EQ(machine.state().scripts().scripts, 2u);
  EXPECT_EQ(machine.run({"SCRIPT", "FLUSH"}), kOk);
  EXPECT_EQ(error_of(machine.run({"EVALSHA", hash_of("return 7"), "0"})), no_script);
}

TEST_F(ScriptsTest, ManyEvaluated_OnlyTheLastOnesAndLoadedOnesAreKept) {
  machine.run({"SCRIPT", "LOAD", "return 'loaded'"});
  eval("return 'first'");
  eval("return 'second'");
  for (std::size_t i = 2; i < Scripts::kEvaluatedMax; ++i) eval("return " + std::to_string(i));
  machine.run({"EVALSHA", hash_of("return 'first'"), "0"});
  eval("return 'last'");
  EXPECT_EQ(machine.read({"SCRIPT", "EXISTS", hash_of("return 'loaded'"), hash_of("return 'first'"),
                          hash_of("return 'second'"), hash_of("return 'last'")}),
            Reply::array({n(1), n(1), n(0), n(1)}));
}

TEST_F(ScriptsTest, InATransactionAndInOnce_IsExecutedOnce) {
  const std::string source = "return redis.call('incr', KEYS[1])";
  TransactionWords transaction(0);
  transaction.command(views({"EVAL", source, "1", "n"}));
  transaction.command(views({"GET", "n"}));
  EXPECT_EQ(machine.run(transaction.words()), Reply::array({n(1), b("1")}));
  const std::string session = std::to_string(machine.open_session());
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(machine.run({"ONCE", session, "1", "EVAL", source, "1", "n"}), n(2));
  }
}

// Kills: a CHECK that fails when the reply is recorded.
TEST_F(ScriptsTest, DeepestReplyInATransactionInOnce_IsRecorded) {
  TransactionWords transaction(0);
  transaction.command(views({"EVAL", "local t = 1 for i = 1, 20 do t = {t} end return t", "0"}));
  Words words{"ONCE", std::to_string(machine.open_session()), "1"};
  words.insert(words.end(), transaction.words().begin(), transaction.words().end());
  EXPECT_EQ(machine.run(words), machine.run(words));
}

TEST_F(ScriptsWithoutUndo, EndlessScript_IsStoppedAndItsWritesStay) {
  EXPECT_THAT(error_of(eval("redis.call('set', 'k', 'v') while true do end")),
              StartsWith("ERR The script was stopped after"));
  EXPECT_EQ(machine.read({"GET", "k"}), b("v"));
  TransactionWords transaction(0);
  transaction.command(views({"EVAL", "while true do end", "0"}));
  transaction.command(views({"EVAL", "for i = 1, 1e7 do end return 'done'", "0"}));
  const Reply reply = machine.run(transaction.words());
  EXPECT_TRUE(std::get<Reply::Array>(reply.value)[1].is_error())
      << "all scripts of a transaction share the limit";
  EXPECT_EQ(eval("for i = 1, 1e7 do end return 'done'"), b("done"));
}

// Kills: a reply of a million copies of one long string, for which no node has the memory.
TEST_F(ScriptsWithoutUndo, ReplyThatWouldFillTheMemory_IsRefused) {
  const char* const source =
      "local t = {('x'):rep(1e6)} for i = 1, 10 do local u = {} for j = 1, 100 do u[j] = t end "
      "t = u end return t";
  TransactionWords transaction(0);
  transaction.command(views({"EVAL", source, "0"}));
  const Reply reply = machine.run(transaction.words());
  EXPECT_THAT(error_of(std::get<Reply::Array>(reply.value).at(0)),
              StartsWith("ERR the script was executed, but its reply is longer than 67108864"));
}

TEST_F(ScriptsWithoutUndo, TooLongArguments_AreRefused) {
  machine.value_bytes_max = 1000;
  EXPECT_THAT(error_of(eval("return redis.call('set', 'k', ('x'):rep(1001))")),
              StartsWith("ERR string exceeds maximum allowed size"));
  EXPECT_EQ(eval("return redis.call('set', 'k', ('x'):rep(1000))"), kOk);
}

TEST_F(ScriptsTest, AsReads_TheyMustNotWrite) {
  machine.run({"SET", "k", "v"});
  EXPECT_EQ(machine.read({"EVAL_RO", "return redis.call('get', KEYS[1])", "1", "k"}), b("v"));
  for (const char* command : {"set", "publish"}) {
    const std::string source = "return redis.call('" + std::string(command) + "', 'k', 'w')";
    const std::string expected = "ERR Write commands are not allowed from read-only scripts.";
    EXPECT_THAT(error_of(machine.read({"EVAL_RO", source, "0"})), StartsWith(expected));
    EXPECT_THAT(error_of(machine.run({"EVAL_RO", source, "0"})), StartsWith(expected));
    EXPECT_THAT(error_of(eval("#!lua flags=no-writes\n" + source)), StartsWith(expected));
  }
  EXPECT_EQ(error_of(machine.read({"EVAL_RO", "#!lua\nreturn 1", "0"})),
            "ERR Can not execute a script with write flag using *_ro command.");
}

TEST_F(ScriptsTest, IsRead_IfTheScriptIsKeptAndSaysSo) {
  const auto is_read = [&](const Words& words) {
    return machine.state().is_read(parse_logged_call(views(words)));
  };
  const std::string reads = "#!lua flags=no-writes\nreturn 1";
  EXPECT_FALSE(is_read({"EVAL", reads, "0"})) << "the other nodes must keep it as well";
  EXPECT_FALSE(is_read({"EVAL_RO", "return 1", "0"}));
  eval(reads);
  eval("return 1");
  EXPECT_TRUE(is_read({"EVAL", reads, "0"}));
  EXPECT_TRUE(is_read({"EVALSHA", hash_of(reads), "0"}));
  EXPECT_TRUE(is_read({"EVAL_RO", "return 1", "0"}));
  EXPECT_TRUE(is_read({"EVALSHA_RO", "x", "0"}));
  EXPECT_TRUE(is_read({"FCALL_RO", "f", "0"}));
  EXPECT_FALSE(is_read({"EVAL", "return 1", "0"}));
  EXPECT_FALSE(is_read({"EVALSHA", hash_of("return 1"), "0"}));
  EXPECT_FALSE(is_read({"FCALL", "f", "0"}));
  EXPECT_EQ(machine.read({"EVAL", reads, "0"}), n(1));
}

TEST_F(ScriptsTest, NoWritesFlag_IsFoundInScriptsThatAreNotKept) {
  const auto has_flag = [&](const Words& words) {
    return machine.state().has_no_writes_flag(parse_logged_call(views(words)));
  };
  machine.run({"FUNCTION", "LOAD",
               "#!lua name=l\n"
               "redis.register_function('writes', function() end)\n"
               "redis.register_function{function_name='reads', callback=function() end, "
               "flags={'no-writes'}}"});
  EXPECT_TRUE(has_flag({"EVAL", "#!lua flags=no-writes\nreturn 1", "0"}));
  EXPECT_FALSE(has_flag({"EVAL", "#!lua\nreturn 1", "0"}));
  EXPECT_FALSE(has_flag({"EVAL", "return 1", "0"}));
  EXPECT_FALSE(has_flag({"EVALSHA", hash_of("return 1"), "0"}));
  EXPECT_TRUE(has_flag({"FCALL", "reads", "0"}));
  EXPECT_FALSE(has_flag({"FCALL", "writes", "0"}));
  EXPECT_FALSE(has_flag({"SET", "k", "v"}));
}

TEST_F(ScriptsWithoutUndo, MemoryIsFull_ScriptsCanStillDelete) {
  const auto when_full = [&](const std::string& source) {
    return machine.run({"|full", "EVAL", source, "0"});
  };
  machine.run({"SET", "k", "v"});
  const std::string set = "return redis.call('set', 'l', 'w')";
  EXPECT_THAT(error_of(when_full(set)), StartsWith("OOM command not allowed"));
  EXPECT_EQ(when_full("return redis.call('del', 'k')"), n(1));
  EXPECT_EQ(when_full("redis.call('del', 'k') " + set), kOk) << "it has written already";
  EXPECT_THAT(error_of(when_full("#!lua\nreturn 1")), StartsWith("OOM command not allowed"));
  EXPECT_EQ(when_full("#!lua flags=allow-oom\n" + set), kOk);
}

TEST(ScriptsOfOlderRules, VersionAndInfo_ChangeWithTheRulesAndLibrariesStay) {
  Machine machine;
  machine.raise_rules(feature::kRedis74Identity.since - 1);
  const Words version{"EVAL", "return redis.REDIS_VERSION", "0"};
  const Words info{"EVAL", "return #redis.call('info') > 0", "0"};
  EXPECT_EQ(machine.run(version), b("7.2.4"));
  EXPECT_THAT(error_of(machine.run(info)), StartsWith("ERR Unknown Redis command"));
  machine.run({"FUNCTION", "LOAD",
               "#!lua name=strict\nif redis.REDIS_VERSION ~= '7.2.4' then fail() end "
               "redis.register_function('one', function() return 1 end)"});
  machine.raise_rules();
  EXPECT_EQ(machine.run(version), b("7.4.0"));
  EXPECT_EQ(machine.run(info), n(1));
  EXPECT_EQ(machine.run({"FCALL", "one", "0"}), n(1));
}

// A node writes scripts to the log in this form if their user does not have all rights.
TEST_F(ScriptsTest, UserWithoutAllRights_EachCommandIsChecked) {
  const auto as_ann = [&](const std::string& source) {
    return machine.run({"|user", "ann", "EVAL", source, "0"});
  };
  const std::string refused = "ERR ACL failure in script: ";
  const std::string no_command = refused + "User ann has no permissions to run the ";
  machine.run({"|set-user", "ann", "nopass", "+get", "+set", "+eval", "+publish", "~a*", "&news"});
  EXPECT_EQ(as_ann("return redis.call('set', 'a1', 'v')"), kOk);
  EXPECT_EQ(machine.read({"|user", "ann", "EVAL_RO", "return redis.call('get', 'a1')", "0"}),
            b("v"));
  EXPECT_EQ(error_of(as_ann("return redis.pcall('del', 'a1')")), no_command + "'del' command");
  EXPECT_EQ(error_of(as_ann("return redis.pcall('ping')")), no_command + "'ping' command");
  EXPECT_EQ(error_of(as_ann("return redis.pcall('get', 'b')")),
            refused + "No permissions to access a key");
  EXPECT_EQ(error_of(as_ann("return redis.pcall('publish', 'other', 'x')")),
            refused + "No permissions to access a channel");
  const auto may = [&](const std::string& command) {
    return as_ann("return redis.acl_check_cmd(" + command + ")") == n(1);
  };
  for (const char* command : {"'get', 'a'", "'get'", "'set'", "'eval'", "'eval', 'x', '1', 'a'"}) {
    EXPECT_TRUE(may(command)) << command;
  }
  for (const char* command : {"'del'", "'get', 'b'", "'set', 'b'", "'eval', 'x', '1', 'b'"}) {
    EXPECT_FALSE(may(command)) << command;
  }
}

// Kills: a node that does nothing but compare long keys with the patterns of a user.
TEST_F(ScriptsWithoutUndo, ChecksOfRights_CountAsWork) {
  machine.run({"|set-user", "ann", "nopass", "+get", "~*x"});
  for (const char* check : {"pcall", "acl_check_cmd"}) {
    const std::string source = "local key = ('y'):rep(1e6) for i = 1, 200 do redis." +
                               std::string(check) +
                               "('get', key) end return redis.pcall('get', key)";
    EXPECT_THAT(error_of(machine.run({"|user", "ann", "EVAL", source, "0"})),
                StartsWith("ERR the script takes too much work"))
        << check;
  }
}

// The log may contain the script before or after the change. All replicas see the same order.
TEST_F(ScriptsTest, UserThatHasChangedSince_HasItsRightsAtThisPlaceInTheLog) {
  TransactionWords transaction(0);
  transaction.command(views({"EVAL", "return redis.call('incr', 'n')", "0"}));
  Words as_ann{"|user", "ann"};
  as_ann.insert(as_ann.end(), transaction.words().begin(), transaction.words().end());
  machine.run({"|set-user", "ann", "nopass", "+@all"});
  EXPECT_TRUE(std::get<Reply::Array>(machine.run(as_ann).value).at(0).is_error());
  machine.run({"|set-user", "ann", "nopass", "~n"});
  EXPECT_EQ(machine.run(as_ann), Reply::array({n(1)}));
  machine.run({"|delete-users", "ann"});
  EXPECT_EQ(machine.run(as_ann),
            Reply::array({Reply::error("NOPERM the user of this script was deleted")}));
}

constexpr const char* kLibrary =
    "#!lua name=lib\n"
    "redis.register_function('Add', function(keys, args) "
    "return redis.call('incrby', keys[1], args[1]) end)\n"
    "redis.register_function{function_name='look', flags={'no-writes'}, description='d', "
    "callback=function(keys) return redis.call('get', keys[1]) end}";

TEST_F(ScriptsTest, Functions_AreLoadedCalledListedAndDeleted) {
  EXPECT_EQ(machine.run({"FUNCTION", "LOAD", kLibrary}), b("lib"));
  EXPECT_EQ(machine.run({"FCALL", "add", "1", "n", "5"}), n(5)) << "case is ignored";
  EXPECT_EQ(machine.read({"FCALL_RO", "look", "1", "n"}), b("5"));
  EXPECT_EQ(error_of(machine.read({"FCALL_RO", "Add", "1", "n", "5"})),
            "ERR Can not execute a script with write flag using *_ro command.");
  EXPECT_EQ(error_of(machine.run({"FCALL", "none", "0"})), "ERR Function not found");
  EXPECT_EQ(error_of(machine.run({"FUNCTION", "LOAD", kLibrary})),
            "ERR Library 'lib' already exists");
  EXPECT_EQ(machine.run({"FUNCTION", "LOAD", "REPLACE", kLibrary}), b("lib"));
  std::string other(kLibrary);
  other.replace(other.find("name=lib"), 8, "name=two");
  EXPECT_EQ(error_of(machine.run({"FUNCTION", "LOAD", other})), "ERR Function Add already exists");
  const Reply list = machine.read({"FUNCTION", "LIST", "LIBRARYNAME", "l*", "WITHCODE"});
  const auto& library = std::get<Reply::Map>(std::get<Reply::Array>(list.value).at(0).value);
  EXPECT_EQ(library.items.at(1), b("lib"));
  EXPECT_EQ(library.items.at(7), b(kLibrary));
  EXPECT_EQ(machine.run({"FUNCTION", "DELETE", "lib"}), kOk);
  EXPECT_EQ(error_of(machine.run({"FCALL", "Add", "1", "n", "5"})), "ERR Function not found");
  EXPECT_EQ(error_of(machine.run({"FUNCTION", "DELETE", "lib"})), "ERR Library not found");
}

TEST_F(ScriptsTest, FunctionDump_IsRestored) {
  machine.run({"FUNCTION", "LOAD", kLibrary});
  const Reply dump = machine.read({"FUNCTION", "DUMP"});
  std::string payload(std::get<Reply::Bulk>(dump.value).bytes.view());
  EXPECT_EQ(error_of(machine.run({"FUNCTION", "RESTORE", payload})),
            "ERR Library 'lib' already exists");
  EXPECT_EQ(machine.run({"FUNCTION", "RESTORE", payload, "REPLACE"}), kOk);
  EXPECT_EQ(machine.run({"FUNCTION", "FLUSH"}), kOk);
  EXPECT_EQ(machine.run({"FUNCTION", "RESTORE", payload}), kOk);
  EXPECT_EQ(machine.run({"FCALL", "Add", "1", "n", "5"}), n(5));
  payload[3] ^= 1;
  EXPECT_EQ(error_of(machine.run({"FUNCTION", "RESTORE", payload, "FLUSH"})),
            "ERR DUMP payload version or checksum are wrong");
  EXPECT_EQ(machine.state().scripts().functions, 2u);
}

// A replica that has replayed the log and one that was built from a snapshot must stay equal.
TEST_F(ScriptsTest, Snapshot_HasScriptsAndFunctions) {
  machine.run({"FUNCTION", "LOAD", kLibrary});
  machine.run({"SCRIPT", "LOAD", kRelease});
  const std::string draws = "return tostring(math.random())";
  eval(draws);
  auto copy = state_from(snapshot_of(machine.state(), 100));
  ASSERT_TRUE(copy);
  EXPECT_EQ(copy->digest(), machine.state().digest());
  EXPECT_EQ(copy->state_bytes(), machine.state().state_bytes());
  const Index next = machine.state().applied_index().next();
  const std::uint64_t seq = machine.state().progress_of(NodeId(1)).next_seq;
  EntryText entry(machine.now_ms);
  entry.commands(1, 1, seq,
                 {{"EVALSHA", hash_of(draws), "0"},
                  {"EVALSHA", hash_of(draws), "0"},
                  {"EVALSHA", hash_of(kRelease), "1", "k", "v"},
                  {"FCALL", "Add", "1", "n", "5"}});
  RecordedEvents one, other;
  machine.state().apply(next, entry.bytes(), one);
  copy->apply(next, entry.bytes(), other);
  EXPECT_EQ(one.replies, other.replies);
  EXPECT_NE(one.replies[0], one.replies[1]) << "each script draws other numbers";
  EXPECT_EQ(one.replies[3], n(5));
  EXPECT_EQ(copy->digest(), machine.state().digest());
}

TEST(ScriptRules, CodeFromOlderRules_RunsAlikeAfterAReplayAndAfterASnapshot) {
  const std::string body =
      "local seen = tostring({}) .. os.clock() for key in pairs(t) do seen = seen .. #key end "
      "return {redis.call('echo', 19.99), seen}";
  const std::string table = "local t = {} for i = 1, 50 do t[('x'):rep(9 * i)] = i end ";
  const Words by_hash = {"EVALSHA_RO", hash_of(table + body), "0"};
  const Words by_name = {"FCALL_RO", "f", "0"};
  Machine machine;
  machine.raise_rules(feature::kUndo.since - 1);
  machine.run({"SCRIPT", "LOAD", table + body});
  machine.run({"FUNCTION", "LOAD",
               "#!lua name=lib\n" + table +
                   "redis.register_function{function_name = 'f', flags = {'no-writes'}, callback = "
                   "function() " +
                   body + " end}"});
  for (const char* price : {"19.989999999999998", "19.99"}) {
    const auto copy = state_from(snapshot_of(machine.state()));
    ASSERT_TRUE(copy);
    for (const Words& words : {by_hash, by_name}) {
      const Reply reply = machine.read(words);
      EXPECT_EQ(std::get<Reply::Array>(reply.value).at(0), b(price));
      EXPECT_EQ(copy->read(views(words), {}), reply);
    }
    machine.raise_rules(feature::kUndo.since);
  }
}

TEST(ScriptRules, FirstRules_ScriptsAreRefused) {
  Machine machine;
  EXPECT_THAT(error_of(machine.run({"EVAL", "return 1", "0"})), HasSubstr("as soon as all nodes"));
}

}  // namespace
}  // namespace holdfast::kv
