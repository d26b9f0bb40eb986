#include "kv/core/request_limits.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "kv/machine.hpp"
#include "kv/snapshots.hpp"
#include "kv/steps.hpp"
#include "sim/state_checks.hpp"

// Tests the limits on requests: their settings, maxmemory, ACLs, and pauses within a log entry.

namespace holdfast::kv {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

TEST(LimitSettings, InASnapshot_AreKept) {
  Machine machine;
  limit(machine, kWorkSetting, 77);
  auto copy = state_from(snapshot_of(machine.state()));
  EXPECT_EQ(copy.transform([](auto& state) { return state.request_limits().work_ms; }), 77u);
}

TEST(LimitSettings, WithOneWrongValue_ChangeNothing) {
  Machine machine;
  machine.raise_rules();
  EXPECT_TRUE(
      machine.run({"|configure", "max-reply-bytes", "5000", "max-work-ms", "0"}).is_error());
  EXPECT_EQ(machine.state().request_limits(), RequestLimits());
}

// Large but legitimate requests must fit the default limits. To keep the test fast, both the work
// limit and the requests are scaled down by a factor of 50.
TEST(DefaultLimits, LieAboveLargeScriptsAndTransactions) {
  Machine machine;
  limit(machine, kWorkSetting, RequestLimits().work_ms / 50);
  const char* const fill = "for i = 1, 20000 do redis.call('rpush', 'paused', 'job:' .. i) end";
  EXPECT_EQ(machine.run({"EVAL", fill, "0"}), kNull);
  const char* const remove = "for i = 1, 20000 do redis.call('lrem', 'paused', 1, 'job:' .. i) end";
  EXPECT_EQ(machine.run({"EVAL", remove, "0"}), kNull);
  const Words add{"EVAL", "redis.call('hset', KEYS[1], 'a', 1) return redis.call('lpush', 'l', 1)",
                  "1", "job"};
  machine.run(transaction_of(std::vector(2000, add)));
  EXPECT_EQ(machine.read({"LLEN", "l"}), n(2000));
}

TEST(ReadsThatStopEarly, CountTheWorkThatTheyHaveDone) {
  Machine machine;
  machine.raise_rules();
  machine.run(
      {"EVAL",
       "for i = 1, 5000 do redis.call('rpush', 'l', i) redis.call('sadd', 's', i) "
       "redis.call('geoadd', 'z', i / 1e6, 0, i) end redis.call('set', 'b', ('x'):rep(1e6))",
       "0"});
  limit(machine, kWorkSetting, 5);
  const auto repeated = [&](const Words& words) {
    return machine.run(transaction_of(std::vector(500, words)));
  };
  for (const Words& words :
       {Words{"SINTERCARD", "2", "s", "s", "LIMIT", "1"},
        Words{"ZINTERCARD", "2", "z", "s", "LIMIT", "1"},
        Words{"GEOSEARCH", "z", "FROMLONLAT", "0", "0", "BYRADIUS", "5", "km", "COUNT", "1", "ANY"},
        Words{"BITPOS", "b", "1"}, Words{"LPOS", "l", "no", "MAXLEN", "10"}}) {
    EXPECT_FALSE(repeated(words).is_error()) << words[0];
  }
  EXPECT_THAT(error_of(repeated({"SINTERCARD", "2", "s", "s"})), HasSubstr(kWorkSetting));
}

TEST(RequestsInOneEntry, HaveTheResultsThatTheyHaveAlone) {
  Machine machine;
  limit(machine, kWorkSetting, 1);
  std::vector<Words> requests(30, {"EVAL", "while true do end", "0"});
  requests.push_back({"EVAL", "return redis.call('incr', 'n')", "0"});
  EXPECT_EQ(machine.run_all(requests).back(), n(1));
}

TEST(RequestsInOneEntry, WithPausesBetweenThem_HaveTheSameResults) {
  const Words random{"EVAL", "return redis.call('incrby', 'n', math.random(1e6))", "0"};
  EntryText entry(5);
  entry.commands(1, 1, 1, {random, random}).commands(1, 1, 1, {random, random, random}).open(2, 8);
  StateMachine whole, paused;
  RecordedEvents of_whole, of_paused;
  whole.apply(Index(1), EntryText().open(1, 7).raise_rules(kRules).bytes(), of_whole);
  paused.apply(Index(1), EntryText().open(1, 7).raise_rules(kRules).bytes(), of_paused);
  whole.apply(Index(2), entry.bytes(), of_whole);
  for (std::size_t done = 1; done <= 3; ++done) {
    paused.apply(Index(2), entry.bytes(), of_paused, 1);
    EXPECT_EQ(of_paused.replies.size(), done);
    EXPECT_EQ(paused.is_inside_entry(), done < 3);
    EXPECT_EQ(paused.applied_index(), Index(done < 3 ? 1 : 2));
  }
  EXPECT_EQ(of_paused.replies, of_whole.replies);
  EXPECT_EQ(of_paused.lines, of_whole.lines);
  EXPECT_EQ(paused.digest(), whole.digest());
}

class Maxmemory : public testing::Test {
 protected:
  static constexpr std::uint64_t kMaxmemory = 1'600'000;

  Maxmemory() {
    machine.raise_rules();
    machine.run({"RPUSH", "queue", "first", "second", "third"});
    machine.run({"SET", "key", "old"});
  }
  void leave_room(std::uint64_t bytes) {
    machine.memory = MemoryBudget::of(kMaxmemory, kMaxmemory - bytes, machine.state().footprint());
  }
  void expect_refused(const Words& words) {
    const std::uint64_t before = sim::digest_of_data(machine.state());
    EXPECT_THAT(error_of(machine.run(words)), HasSubstr("OOM command not allowed"));
    EXPECT_EQ(sim::digest_of_data(machine.state()), before);
  }

  Machine machine;
};

TEST_F(Maxmemory, Pipeline_ExceedsItByOneCommandAtMost) {
  leave_room(1'000'000);
  std::vector<Words> days(30);
  for (int day = 0; Words & words : days) words = {"SETBIT", std::to_string(day++), "3200000", "1"};
  EXPECT_EQ(std::ranges::count(machine.run_all(days), n(0)), 3);
}

TEST_F(Maxmemory, StepThatWouldExceedIt_IsUndone) {
  leave_room(100'000);
  expect_refused({"EVAL", "while true do redis.call('rpush', 'l', ('x'):rep(1e4)) end", "0"});
  expect_refused(transaction_of({{"SET", "a", "1"}, {"SETRANGE", "b", "200000", "x"}}));
  EXPECT_FALSE(machine.run(transaction_of({{"SETRANGE", "b", "50000", "x"}})).is_error());
}

TEST_F(Maxmemory, WhenFull_WhatDoesNotGrowIsExecuted) {
  leave_room(0);
  EXPECT_EQ(machine.run({"SET", "key", "new"}), kOk);
  EXPECT_EQ(machine.run({"EVAL", "#!lua\nreturn 1", "0"}), n(1));
  const Words copies_first =
      transaction_of({{"SETRANGE", "copy", "500000", "x"}, {"DEL", "copy"}, {"SET", "key", "NEW"}});
  EXPECT_FALSE(machine.run(copies_first).is_error());
  expect_refused({"SET", "key", std::string(2000, 'x')});
  expect_refused(transaction_of({{"DEL", "missing"}, {"HSET", "missing", "field", "value"}}));
  EXPECT_EQ(machine.run({"EVAL", "#!lua flags=allow-oom\nreturn redis.call('incr', 'n')", "0"}),
            n(1));
}

TEST_F(Maxmemory, WhenFull_AWorkerCanStillTakeJobs) {
  leave_room(0);
  EXPECT_EQ(machine.run({"LMOVE", "queue", "active", "LEFT", "RIGHT"}), b("first"));
  const auto take_and_store = [](const char* bytes) {
    return Words{"EVAL",
                 "local job = redis.call('lpop', 'queue') "
                 "redis.call('set', job, ('x'):rep(ARGV[1])) return job",
                 "0", bytes};
  };
  expect_refused(take_and_store("300000"));
  EXPECT_EQ(machine.run(take_and_store("100")), b("second"));
}

TEST_F(Maxmemory, Reserves_AreBounded) {
  leave_room(0);
  const auto growth_until_refused = [&](const std::string& script) {
    const std::uint64_t before = machine.state().footprint();
    for (int i = 0; i < 1000; ++i) machine.run({"EVAL", script, "0", std::to_string(i)});
    return machine.state().footprint() - before;
  };
  const std::string lock = "redis.call('set', ARGV[1], ('x'):rep(500), 'PX', 1000)";
  EXPECT_THAT(growth_until_refused(lock),
              testing::AllOf(testing::Gt(0u), testing::Le(kMaxmemory / 32)));
  const std::string feeds_itself =
      "redis.call('lmove', 'queue', 'queue', 'LEFT', 'RIGHT') redis.call('set', 'r' .. ARGV[1], "
      "('x'):rep(500))";
  EXPECT_THAT(growth_until_refused(feeds_itself),
              testing::AllOf(testing::Gt(0u), testing::Le(kMaxmemory / 8)));
}

TEST_F(Maxmemory, RefusalInOnce_IsNotRecorded) {
  const Words once{"ONCE", std::to_string(machine.open_session()), "1", "INCR", "n"};
  leave_room(0);
  expect_refused(once);
  leave_room(1000);
  EXPECT_EQ(machine.run(once), n(1));
  leave_room(0);
  EXPECT_EQ(machine.run(once), n(1));
}

// Regression test: the session cached the OOM error, so that every retry got it again. The prefix
// `|full` marks a request from a node that is out of memory.
TEST_F(Maxmemory, ScriptThatItsNodeMarked_MayBeRepeatedInItsSession) {
  const Words once{"ONCE", std::to_string(machine.open_session()), "1",
                   "EVAL", "return redis.call('incr', 'n')",       "0"};
  Words marked = once;
  marked.insert(marked.begin(), "|full");
  expect_refused(marked);
  EXPECT_EQ(machine.run(once), n(1));
  EXPECT_EQ(machine.run(marked), n(1));
}

class RightsInTheLog : public testing::Test {
 protected:
  RightsInTheLog() {
    machine.raise_rules();
    machine.memory = MemoryBudget();
    machine.run({"|set-user", "ann", "nopass", "on", "+@all", "~*"});
    created = std::to_string(machine.state().applied_index().value());
  }
  Reply as_ann(Words words) {
    words.insert(words.begin(), {"|as", "ann", created});
    return machine.run(words);
  }

  Machine machine;
  std::string created;
};

TEST_F(RightsInTheLog, UserThatWasDeleted_CanDoNothing) {
  EXPECT_EQ(as_ann({"SET", "k", "1"}), kOk);
  machine.run({"|delete-users", "ann"});
  EXPECT_THAT(error_of(as_ann({"SET", "k", "2"})), StartsWith("NOPERM "));
  EXPECT_THAT(error_of(as_ann({"|set-user", "ann", "nopass", "on"})), StartsWith("NOPERM "));
  machine.run({"|set-user", "ann", "nopass", "on", "+@all", "~*"});
  EXPECT_THAT(error_of(as_ann({"GET", "k"})), StartsWith("NOPERM ")) << "this is another user";
}

TEST_F(RightsInTheLog, UserThatLostARight_CannotUseItInAnyWay) {
  const std::string session = std::to_string(machine.open_session());
  machine.run({"|set-user", "ann", "nopass", "resetkeys", "~open", "-@admin"});
  Words once = transaction_of({{"SET", "open", "1"}, {"GET", "secret"}});
  EXPECT_THAT(error_of(as_ann(once)), StartsWith("EXECABORT "));
  once.insert(once.begin(), {"ONCE", session, "1"});
  EXPECT_THAT(error_of(as_ann(once)), StartsWith("EXECABORT "));
  EXPECT_EQ(machine.read({"EXISTS", "open"}), n(0));
  EXPECT_THAT(error_of(as_ann({"EVAL", "return redis.call('get', 'secret')", "0"})),
              HasSubstr("No permissions to access a key"));
  EXPECT_THAT(error_of(as_ann({"|configure", "max-work-ms", "9"})), StartsWith("NOPERM "));
  EXPECT_EQ(as_ann({"SET", "open", "1"}), kOk);
}

TEST_F(RightsInTheLog, DefaultUser_IsCheckedToo) {
  machine.run({"|set-user", "default", "nopass", "-set"});
  EXPECT_THAT(error_of(machine.run({"SET", "k", "1"})), StartsWith("NOPERM "));
  machine.memory.reset();  // ACLs are not checked in a batch without a MemoryBudget
  EXPECT_EQ(machine.run({"SET", "k", "1"}), kOk);
}

}  // namespace
}  // namespace holdfast::kv
