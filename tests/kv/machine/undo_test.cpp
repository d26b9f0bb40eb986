#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "kv/listener.hpp"
#include "kv/machine.hpp"
#include "kv/random_changes.hpp"
#include "kv/snapshots.hpp"
#include "kv/steps.hpp"
#include "sim/state_checks.hpp"

// Tests that a transaction or script which hits a limit is rolled back; see kv/state/journal.hpp.

namespace holdfast::kv {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;

// Both state machines get the same successful transactions, and must stay equal. The one named
// `with` also gets transactions that are undone, and takes snapshots meanwhile.
TEST(Undo, OfRandomChanges_IsAsIfTheyWereNeverSent) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    RandomChanges random(seed);
    Machine with, without;
    for (Machine* machine : {&with, &without}) limit(*machine, kReplySetting, 200'000);
    Chunks chunks;
    std::uint64_t digest_of_snapshot = 0;
    for (int round = 0; round < 250; ++round) {
      without.now_ms = with.now_ms += random.one_in(2) ? 3 : 0;
      std::vector<Words> undone = random.next(20);
      undone.push_back({"PUBLISH", "channel", std::string(200'000, 'x')});
      ASSERT_THAT(error_of(with.run(transaction_of(undone))), StartsWith("EXECABORT "));
      without.run({"DBSIZE"});
      ASSERT_EQ(sim::digest_of_data(with.state()), sim::digest_of_data(without.state())) << round;

      const std::vector<Words> executed = random.next(8);
      ASSERT_EQ(with.run(transaction_of(executed)), Reply::array(without.run_all(executed)));
      ASSERT_EQ(sim::digest_of_data(with.state()), sim::digest_of_data(without.state())) << round;
      ASSERT_EQ(with.state().removals(), without.state().removals());
      static_cast<void>(with.state().take_dropped());

      if (!with.state().is_taking_snapshot()) {
        digest_of_snapshot = with.state().digest();
        with.state().begin_snapshot();
      }
      for (int i = 0; i < 6 && with.state().is_taking_snapshot(); ++i) {
        std::string chunk = with.state().next_state_chunk(2000);
        if (!chunk.empty()) chunks.push_back(std::move(chunk));
      }
      if (with.state().is_taking_snapshot()) continue;
      ASSERT_EQ(digest_of(std::exchange(chunks, {})), digest_of_snapshot) << round;
    }
    // The incrementally maintained digest must also match one that is recomputed from a snapshot.
    with.state().abandon_snapshot();
    EXPECT_EQ(digest_of(snapshot_of(with.state())), with.state().digest());
  }
}

TEST(Undo, EachLimit_LeavesNothingAndNamesItsSetting) {
  Machine machine;
  limit(machine, kWorkSetting, 20);
  limit(machine, kReplySetting, 10'000);
  limit(machine, kScriptMemorySetting, 1 << 20);
  ASSERT_EQ(machine.run({std::string(kConfigure), std::string(kGuardSetting), "no"}), kOk);
  machine.run({"SET", "payer", "100"});
  const std::string pay = "redis.call('decrby', 'payer', 30) ";
  const std::vector<std::pair<std::string, std::string_view>> ends{
      {"while true do end", kWorkSetting},
      {"while true do pcall(redis.call, 'incr', 'n') end", kWorkSetting},
      {"pcall(function() local text = ('x'):rep(2e6) end)", kScriptMemorySetting},
      {"for i = 1, 100 do redis.pcall('publish', 'c', ('x'):rep(1000)) end", kReplySetting}};
  const std::uint64_t before = sim::digest_of_data(machine.state());
  for (const auto& [end, setting] : ends) {
    const auto names_setting =
        HasSubstr("Nothing of it was executed. CONFIG SET " + std::string(setting));
    EXPECT_THAT(error_of(machine.run({"EVAL", pay + end, "0"})),
                AllOf(StartsWith("ERR "), names_setting));
    EXPECT_THAT(error_of(machine.run(transaction_of({{"DEL", "payer"}, {"EVAL", end, "0"}}))),
                AllOf(StartsWith("EXECABORT "), names_setting));
    EXPECT_EQ(sim::digest_of_data(machine.state()), before) << end;
  }
  EXPECT_THAT(error_of(machine.read({"EVAL_RO", "while true do end", "0"})),
              HasSubstr(kWorkSetting));
}

TEST(Undo, ReplyAboveTheLimit_KeepsWhatWasRead) {
  Machine machine;
  limit(machine, kReplySetting, 10'000);
  machine.run({"RPUSH", "events", std::string(6000, 'a'), std::string(6000, 'b')});
  const Words take = transaction_of({{"LRANGE", "events", "0", "-1"}, {"DEL", "events"}});
  EXPECT_THAT(error_of(machine.run(take)), HasSubstr(kReplySetting));
  EXPECT_EQ(machine.read({"LLEN", "events"}), n(2));
  limit(machine, kReplySetting, 20'000);
  EXPECT_EQ(std::get<Reply::Array>(machine.run(take).value).at(1), n(1));
}

TEST(Undo, OneReplyThatNoClientCanGet_KeepsWhatWasRead) {
  Machine machine;
  machine.raise_rules();
  machine.run({"SET", "k", std::string(1 << 20, 'x')});
  Words read(600, "k");
  read[0] = "MGET";
  EXPECT_THAT(error_of(machine.run(transaction_of({read, {"DEL", "k"}}))),
              HasSubstr("Nothing of it was executed"));
  EXPECT_EQ(machine.read({"EXISTS", "k"}), n(1));
}

TEST(Undo, SizesThatOnlyHoldfastRefuses_UndoTheStep) {
  Machine machine;
  machine.raise_rules();
  machine.run({"SET", "a", std::string(5000, 'a')});
  for (const Words& words :
       {Words{"LCS", "a", "a", "LEN"}, Words{"SETBIT", "b", "1000000000", "1"},
        Words{"BITFIELD", "b", "SET", "u8", "1000000000", "1"},
        Words{"SETRANGE", "b", "100000000", "x"}, Words{"KEYS", std::string(2000, '?')},
        Words{"XREADGROUP", "GROUP", "g", std::string(2000, 'c'), "STREAMS", "s", ">"}}) {
    EXPECT_THAT(error_of(machine.run(transaction_of({words, {"DEL", "a"}}))),
                HasSubstr("Nothing of it was executed"))
        << words[0];
  }
  EXPECT_FALSE(
      machine.run(transaction_of({{"SETRANGE", "b", "600000000", "x"}, {"DEL", "a"}})).is_error())
      << "Redis refuses this size, too";
}

TEST(Undo, ErrorsThatRedisHasToo_UndoNothing) {
  Machine machine;
  machine.raise_rules();
  const Reply replies = machine.run(transaction_of({{"SET", "a", "1"}, {"LPOP", "a"}}));
  EXPECT_THAT(error_of(std::get<Reply::Array>(replies.value).at(1)), StartsWith("WRONGTYPE"));
  EXPECT_TRUE(machine.run({"EVAL", "redis.call('set', 'b', 2) error('no')", "0"}).is_error());
  EXPECT_EQ(machine.read({"MGET", "a", "b"}), Reply::array({b("1"), b("2")}));
}

TEST(Undo, MessagesAndInvalidations_AreSentOnlyIfTheStepEnds) {
  Listener listener;
  listener.run({std::string(kConfigure), std::string(kWorkSetting), "5"});
  const std::string script = "redis.call('incr', 'n') redis.call('spublish', 'c', 'text') ";
  const Heard undone = listener.run({"EVAL", script + "while true do end", "0"});
  EXPECT_THAT(undone.messages, IsEmpty());
  EXPECT_THAT(undone.changes, IsEmpty());
  const Heard done = listener.run({"EVAL", script + "redis.call('del', 'n')", "0"});
  EXPECT_THAT(done.messages, testing::ElementsAre("__keyevent@0__:incrby n", "shard c text",
                                                  "__keyevent@0__:del n"));
  EXPECT_THAT(done.changes, testing::ElementsAre("n"));
}

TEST(Undo, FunctionsAndLoadedScripts_ComeBack) {
  Machine machine;
  limit(machine, kWorkSetting, 5);
  const auto library = [](const std::string& result) {
    return "#!lua name=l\nredis.register_function('f', function() return " + result + " end)";
  };
  machine.run({"FUNCTION", "LOAD", library("1")});
  const Reply hash = machine.run({"SCRIPT", "LOAD", "return 3"});
  EXPECT_TRUE(machine
                  .run(transaction_of({{"FUNCTION", "LOAD", "REPLACE", library("2")},
                                       {"SCRIPT", "FLUSH"},
                                       {"EVAL", "while true do end", "0"}}))
                  .is_error());
  EXPECT_EQ(machine.run({"FCALL", "f", "0"}), n(1));
  const std::string sha(std::get<Reply::Bulk>(hash.value).bytes.view());
  EXPECT_EQ(machine.run({"EVALSHA", sha, "0"}), n(3));
}

TEST(Undo, InOnce_TheRefusalIsTheRecordedReply) {
  Machine machine;
  limit(machine, kWorkSetting, 1);
  const Words once{"ONCE", std::to_string(machine.open_session()),          "1",
                   "EVAL", "for i = 1, 1e4 do redis.call('incr', 'n') end", "0"};
  const Reply refusal = machine.run(once);
  EXPECT_THAT(error_of(refusal), HasSubstr(kWorkSetting));
  limit(machine, kWorkSetting, 5000);
  EXPECT_EQ(machine.run(once), refusal);
  EXPECT_EQ(machine.read({"EXISTS", "n"}), n(0));
}

// The undo must reverse both an APPEND and a MOVE. If it shortened the string while database 1
// still counted the longer value, the memory accounting would be off afterwards.
TEST(Undo, StringThatWasExtendedAndMoved_LeavesTheFootprintAsItWas) {
  Machine machine;
  limit(machine, kWorkSetting, 1);
  machine.run({"SET", "k", std::string(5000, 'x')});
  const std::uint64_t before = machine.state().footprint();
  const Words steps = transaction_of(
      {{"APPEND", "k", "more"}, {"MOVE", "k", "1"}, {"EVAL", "while true do end", "0"}});
  EXPECT_TRUE(machine.run(steps).is_error());
  EXPECT_EQ(machine.state().footprint(), before);
}

// Catches an undo journal that copies a large bitmap for each script that sets one of its bits.
TEST(Undo, LongStringThatAScriptChanges_IsNotCopied) {
  Machine machine;
  machine.raise_rules();
  machine.run({"SET", "bits", std::string(100'000, '\0')});
  const auto address = [&] {
    return std::get<Reply::Bulk>(machine.read({"GET", "bits"}).value).bytes.view().data();
  };
  const void* const before = address();
  machine.run({"EVAL", "for i = 1, 100 do redis.call('setbit', 'bits', i * 99, 1) end", "0"});
  EXPECT_EQ(machine.read({"BITCOUNT", "bits"}), n(100));
  EXPECT_EQ(static_cast<const void*>(address()), before);
}

}  // namespace
}  // namespace holdfast::kv
