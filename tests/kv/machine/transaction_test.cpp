#include "kv/request/transaction.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "kv/machine.hpp"
#include "kv/snapshots.hpp"

namespace holdfast::kv {
namespace {

// Returns a transaction with these watches and commands.
Words transaction(const std::vector<std::pair<std::string, std::uint64_t>>& watches,
                  const std::vector<Words>& commands) {
  TransactionWords words(watches.size());
  for (const auto& [key, version] : watches) words.watch(key, version);
  for (const Words& command : commands) words.command(views(command));
  return words.words();
}

std::uint64_t version(const Machine& machine, const std::string& key) {
  const Reply reply = machine.read({std::string(kVersions), key});
  const auto& versions = std::get<Reply::Array>(reply.value);
  return static_cast<std::uint64_t>(std::get<std::int64_t>(versions.at(0).value));
}

TEST(TransactionCommand, Commands_AreExecutedInOrderAndErrorsAreAmongTheReplies) {
  Machine machine;
  const Reply reply = machine.run(transaction(
      {}, {{"SET", "k", "v"}, {"INCR", "k"}, {"APPEND", "k", "w"}, {"GET", "k"}, {"DBSIZE"}}));
  EXPECT_EQ(reply,
            Reply::array({Reply::ok(), Reply::error("ERR value is not an integer or out of range"),
                          Reply::integer(2), Reply::bulk("vw"), Reply::integer(1)}));
}

TEST(TransactionCommand, LocalReply_TakesThePlaceOfItsCommand) {
  Machine machine;
  TransactionWords words(0);
  words.local_reply(Reply::status("PONG"));
  words.command(views({"INCR", "n"}));
  EXPECT_EQ(machine.run(words.words()), Reply::array({Reply::status("PONG"), Reply::integer(1)}));
}

TEST(TransactionCommand, WatchedKeyThatWasChanged_ExecutesNothing) {
  Machine machine;
  machine.run({"SET", "a", "1"});
  const std::vector<std::pair<std::string, std::uint64_t>> watches = {
      {"a", version(machine, "a")}, {"absent", version(machine, "absent")}};
  EXPECT_EQ(machine.run(transaction(watches, {{"INCR", "n"}})), Reply::array({Reply::integer(1)}));
  machine.run({"SET", "a", "1"});
  EXPECT_EQ(machine.run(transaction(watches, {{"INCR", "n"}})), Reply::null_array());
  EXPECT_EQ(machine.read({"GET", "n"}), Reply::bulk("1"));
}

TEST(FreesSpace, DeletesAndWhatContainsOnlyThem) {
  const auto frees = [](const Words& words) {
    return frees_space(parse_logged_call(views(words)));
  };
  for (const Words& words : std::vector<Words>{{"DEL", "k"},
                                               {"unlink", "k"},
                                               {"FLUSHALL"},
                                               {"FlushDb", "ASYNC"},
                                               {"ONCE", "1", "2", "DEL", "k"},
                                               {"SESSION", "OPEN"}}) {
    EXPECT_TRUE(frees(words)) << words[0];
  }
  for (const Words& words : std::vector<Words>{{"SET", "k", "v"},
                                               {"EXPIRE", "k", "9"},
                                               {"RENAME", "k", "l"},
                                               {"ONCE", "1", "2", "SET", "k", "v"},
                                               {"ONCE", "malformed"}}) {
    EXPECT_FALSE(frees(words)) << words[0];
  }
  EXPECT_TRUE(frees(transaction({{"k", 1}}, {{"GET", "k"}, {"DEL", "k"}})));
  EXPECT_FALSE(frees(transaction({}, {{"DEL", "k"}, {"SET", "k", "v"}})));
}

TEST(TransactionCommand, KeyThatWasCreatedAndDeleted_CountsAsChanged) {
  Machine machine;
  const std::vector<std::pair<std::string, std::uint64_t>> watches = {{"k", version(machine, "k")}};
  machine.run_all({{"SET", "k", "v"}, {"DEL", "k"}});
  EXPECT_EQ(machine.run(transaction(watches, {{"INCR", "n"}})), Reply::null_array());
}

TEST(TransactionCommand, InOnce_IsExecutedOnce) {
  Machine machine;
  Words once = {"ONCE", std::to_string(machine.open_session()), "1"};
  const Words inside = transaction({}, {{"INCR", "n"}, {"GET", "n"}});
  once.insert(once.end(), inside.begin(), inside.end());
  const Reply first = machine.run(once);
  EXPECT_EQ(first, Reply::array({Reply::integer(1), Reply::bulk("1")}));
  EXPECT_EQ(machine.run(once), first);
  EXPECT_EQ(machine.read({"GET", "n"}), Reply::bulk("1"));
}

Words in_once(std::int64_t session, int request, const Words& inside) {
  Words once = {"ONCE", std::to_string(session), std::to_string(request)};
  once.insert(once.end(), inside.begin(), inside.end());
  return once;
}

// Clients cannot send such commands, because nodes refuse them. But if the log contains them, they
// must not stop the replicas.
TEST(TransactionCommand, InOnceThatChangesItsOwnSession_LeavesAValidState) {
  for (const Words& inner : {Words{"ONCE", "SESSION", "1", "SET", "x", "1"},
                             Words{"ONCE", "SESSION", "5", "ACK", "5", "SET", "x", "1"},
                             Words{"SESSION", "CLOSE", "SESSION"}}) {
    Machine machine;
    const std::int64_t session = machine.open_session();
    Words words = inner;
    for (std::size_t i = 1; i < words.size(); ++i) {
      if (words[i] == "SESSION") words[i] = std::to_string(session);
    }
    EXPECT_FALSE(is_executable(parse_logged_call(views(transaction({}, {words})))));
    machine.run(in_once(session, 1, transaction({}, {words})));
    machine.run({"SET", "y", "1"});
    EXPECT_TRUE(state_from(snapshot_of(machine.state()))) << inner.size();
  }
}

TEST(TransactionCommand, InOnceAfterItsOwnChange_IsTheSameRequest) {
  Machine machine;
  const std::int64_t session = machine.open_session();
  machine.run({"SET", "k", "1"});
  const auto ask = [&] {
    return machine.run(
        in_once(session, 1, transaction({{"k", version(machine, "k")}}, {{"INCR", "k"}})));
  };
  const Reply first = ask();
  EXPECT_EQ(first, Reply::array({Reply::integer(2)}));
  EXPECT_EQ(ask(), first) << "the transaction has changed its own watched key";
  EXPECT_THAT(std::get<Reply::Error>(
                  machine.run(in_once(session, 1, transaction({}, {{"INCR", "j"}}))).value)
                  .text,
              testing::StartsWith("REQUESTREUSED"));
}

TEST(TransactionCommand, RepliesThatWouldFillTheMemory_AreRefused) {
  Machine machine;
  machine.value_bytes_max = 8 << 20;
  machine.run({"SET", "k", std::string(8 << 20, 'x')});
  std::vector<Words> commands(20, {"GETRANGE", "k", "0", "-1"});
  commands.push_back({"INCR", "n"});
  const Reply reply = machine.run(transaction({}, commands));
  const auto& replies = std::get<Reply::Array>(reply.value);
  EXPECT_FALSE(replies[0].is_error());
  EXPECT_TRUE(replies[19].is_error());
  EXPECT_EQ(replies[20], Reply::integer(1)) << "writes are still executed";
}

// Catches a value that is lost, because its key is deleted or overwritten but the reply is refused.
TEST(TransactionCommand, WriteThatReturnsTooMuch_ChangesNothing) {
  Machine machine;
  machine.value_bytes_max = 40 << 20;
  machine.run({"SET", "a", std::string(40 << 20, 'a')});
  const Reply value = Reply::bulk(std::string(30 << 20, 'b'));
  machine.run({"SET", "b", std::string(30 << 20, 'b')});
  const Reply refused = Reply::error(
      "ERR the replies of the transaction would exceed 67108864 bytes; this command of it was not "
      "executed");
  const auto replies = machine.run_all({transaction({}, {{"GET", "a"},
                                                         {"GETDEL", "b"},
                                                         {"GETSET", "b", "new"},
                                                         {"SET", "b", "new", "GET"},
                                                         {"GETEX", "b", "PXAT", "1"},
                                                         {"INCR", "n"}}),
                                        {"GETDEL", "b"}});
  const auto& inside = std::get<Reply::Array>(replies[0].value);
  EXPECT_FALSE(inside[0].is_error());
  for (std::size_t i = 1; i <= 4; ++i) EXPECT_TRUE(inside[i] == refused) << i;
  EXPECT_EQ(inside[5], Reply::integer(1));
  EXPECT_TRUE(replies[1] == value) << "the limit ends with the transaction";
}

// Other builds may have another layout of objects, but must execute the same commands and record
// the same replies.
TEST(TransactionCommand, SizesThatDecideOrAreReplied_AreFixed) {
  EXPECT_EQ(full_bytes(Reply::array({Reply::integer(1), Reply::bulk("value")})), 3 * 48 + 5u);
  Machine machine;
  machine.run({"SET", "key", "value"});
  EXPECT_EQ(machine.read({"MEMORY", "USAGE", "key"}), Reply::integer(56 + 3 + 5));
}

// Catches a log entry that keeps every node busy for hours.
TEST(TransactionCommand, TooMuchWork_IsRefusedAndTheRestIsExecuted) {
  Machine machine;
  const std::string value(4000, 'a');  // nearly the longest that LCS accepts
  machine.run_all({{"SET", "a", value}, {"SET", "b", value}});
  std::vector<Words> commands(50, Words{"LCS", "a", "b", "LEN"});
  commands.push_back({"INCR", "n"});
  const Reply reply = machine.run(transaction({}, commands));
  const auto& replies = std::get<Reply::Array>(reply.value);
  EXPECT_EQ(std::ranges::count(replies, Reply::integer(4000)), 4);
  EXPECT_EQ(std::ranges::count_if(replies, [](const Reply& r) { return r.is_error(); }), 46);
  EXPECT_EQ(replies.back(), Reply::integer(1));
}

TEST(TransactionCommand, ReadingLargeValuesRepeatedly_CountsAsWork) {
  Machine machine;
  const std::string value(1 << 20, 'a');
  machine.run({"SET", "k", value});
  for (const Words& command : {Words{"BITCOUNT", "k"},
                               {"BITPOS", "k", "0"},
                               {"BITOP", "NOT", "to", "k"},
                               {"LCS", "k", "none", "LEN"}}) {
    const Reply reply = machine.run(transaction({}, std::vector<Words>(1100, command)));
    const auto& replies = std::get<Reply::Array>(reply.value);
    EXPECT_FALSE(replies.front().is_error()) << command[0];
    EXPECT_TRUE(replies.back().is_error()) << command[0];
  }
}

// Catches a transaction with very many commands that each visit all 16,384 slots, although there
// are hardly any keys.
TEST(TransactionCommand, VisitingEmptySlotsRepeatedly_CountsAsWork) {
  Machine machine;
  machine.run({"SET", "k", "v"});
  for (const Words& command :
       {Words{"SCAN", "0"}, {"KEYS", "*"}, {"RANDOMKEY"}, {"CLUSTER", "GETKEYSINSLOT", "0", "1"}}) {
    const Reply reply = machine.run(transaction({}, std::vector<Words>(1100, command)));
    const auto& replies = std::get<Reply::Array>(reply.value);
    EXPECT_FALSE(replies.at(500).is_error()) << command[0];
    EXPECT_TRUE(replies.back().is_error()) << command[0];
  }
}

TEST(TransactionCommand, MatchingLongKeysRepeatedly_CountsAsWork) {
  Machine machine;
  machine.run({"SET", std::string(60'000, 'a'), ""});
  const Reply reply = machine.run(transaction({}, std::vector<Words>(900, {"KEYS", "*ab"})));
  const auto& replies = std::get<Reply::Array>(reply.value);
  EXPECT_EQ(replies.front(), Reply::array({}));
  EXPECT_TRUE(replies.back().is_error());
}

// To rename a value takes little time, however large it is.
TEST(TransactionCommand, RenamingALargeValue_CountsAsWorkWithTheFirstRulesOnly) {
  for (const std::uint32_t rules : {kFirstRules, feature::kWorkLimits.since}) {
    Machine machine;
    machine.raise_rules(rules);
    ASSERT_EQ(machine.run({"SETRANGE", "s", "499999", "x"}), n(500'000));
    const Reply reply =
        machine.run(transaction({}, std::vector<Words>(1100, {"RENAME", "s", "s"})));
    const Reply& last = std::get<Reply::Array>(reply.value).back();
    const bool is_refused = last.is_error() && error_of(last).contains("too much work");
    EXPECT_EQ(is_refused, rules == kFirstRules);
  }
}

// Catches payloads of a few kilobytes that each replace a value by one of a megabyte. The length
// counts before the payload is checked, so this one need not be valid.
TEST(TransactionCommand, DecompressingRepeatedly_CountsAsWork) {
  using namespace std::string_literals;
  const std::string payload = "\0\xc3\1\x80\0\x10\0\0x"s + std::string(10, 'x');
  Machine machine;
  const Words restore = {"RESTORE", "k", "0", payload, "REPLACE"};
  const Reply reply = machine.run(transaction({}, std::vector<Words>(1100, restore)));
  const auto& replies = std::get<Reply::Array>(reply.value);
  EXPECT_EQ(error_of(replies.front()), "ERR DUMP payload version or checksum are wrong");
  EXPECT_THAT(error_of(replies.back()), testing::HasSubstr("too much work"));
}

// Catches a transaction that copies or creates gigabytes with a few bytes of commands.
TEST(TransactionCommand, CreatingAndMovingLargeValuesRepeatedly_CountsAsWork) {
  Machine machine;
  machine.run({"SET", "k", std::string(1 << 20, 'a')});
  std::vector<Words> moves;
  for (int i = 0; i < 600; ++i) {
    moves.push_back({"RENAME", "k", "l"});
    moves.push_back({"RENAME", "l", "k"});
  }
  std::vector<Words> growths;
  for (int i = 0; i < 1100; ++i) {
    growths.push_back({"SETRANGE", "m", std::to_string((1 << 20) - 1), "x"});
    growths.push_back({"DEL", "m"});
  }
  for (const auto& commands : {moves, growths}) {
    const Reply reply = machine.run(transaction({}, commands));
    const auto& replies = std::get<Reply::Array>(reply.value);
    EXPECT_FALSE(replies.front().is_error());
    EXPECT_TRUE(replies.back().is_error());
  }
}

TEST(TransactionCommand, DeeplyNestedLocalReply_CanBeRecorded) {
  Reply deep = Reply::integer(1);
  for (int i = 0; i < kReplyDepthMax - 1; ++i) deep = Reply::array({deep});
  TransactionWords words(0);
  words.local_reply(deep);
  Machine machine;
  const std::int64_t session = machine.open_session();
  EXPECT_EQ(machine.run(in_once(session, 1, words.words())), Reply::array({deep}));
  TransactionWords deeper(0);
  deeper.local_reply(Reply::array({deep}));
  EXPECT_FALSE(is_executable(parse_logged_call(views(deeper.words()))));
}

TEST(TransactionCommand, OnlyWellFormedCommands_AreExecutable) {
  const auto is_good = [](const Words& words) {
    return is_executable(parse_logged_call(views(words)));
  };
  const std::string exec(kExec), local_reply(kLocalReply), versions(kVersions);
  EXPECT_TRUE(is_good({exec, "0"}));
  EXPECT_TRUE(is_good({exec, "1", "k", "7", "2", "GET", "k"}));
  EXPECT_TRUE(is_good({versions, "k"}));
  EXPECT_FALSE(is_good({exec}));
  EXPECT_FALSE(is_good({exec, "x"}));
  EXPECT_FALSE(is_good({exec, "-1"}));
  EXPECT_FALSE(is_good({exec, "1", "k"}));
  EXPECT_FALSE(is_good({exec, "9223372036854775807", "k", "1"}));
  EXPECT_FALSE(is_good({exec, "1", "k", "x"}));
  EXPECT_FALSE(is_good({exec, "0", "0"}));
  EXPECT_FALSE(is_good({exec, "0", "3", "GET", "k"}));
  EXPECT_FALSE(is_good({exec, "0", "1", "GET"})) << "too few arguments";
  EXPECT_FALSE(is_good({exec, "0", "1", "NOSUCH"}));
  EXPECT_FALSE(is_good({exec, "0", "2", exec, "0"})) << "a transaction in a transaction";
  EXPECT_FALSE(is_good({exec, "0", "2", local_reply, "no reply"}));
  EXPECT_FALSE(is_good({local_reply, "no reply"}));
  EXPECT_FALSE(is_good({"ONCE", "1", "1", exec, "x"}));
  EXPECT_FALSE(is_good({"ONCE", "1", "1", local_reply, "no reply"}));
  EXPECT_FALSE(is_good({"|nosuch", "1"}));
}

}  // namespace
}  // namespace holdfast::kv
