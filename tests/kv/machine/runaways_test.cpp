#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "kv/machine.hpp"
#include "kv/snapshots.hpp"
#include "kv/state/script_guard.hpp"
#include "kv/steps.hpp"

namespace holdfast::kv {
namespace {

class RunawayScripts : public testing::Test {
 protected:
  RunawayScripts() { limit(machine, kWorkSetting, 5); }

  // Returns a script that uses `ms` milliseconds of its work budget. In scripts, os.clock()
  // measures charged work, not real time.
  static Words eval(const std::string& ms, const std::string& comment = "") {
    return {"EVAL", "while os.clock() * 1e3 < ARGV[1] + 0 do end return 1 --" + comment, "0", ms};
  }
  static Words endless(const std::string& comment = "") { return eval("1e9", comment); }
  static Words after(Words first, const Words& rest) {
    first.insert(first.end(), rest.begin(), rest.end());
    return first;
  }
  // Runs call("1") to call("12"), which must all fail. Returns how many were not throttled.
  static int full_runs_of(const std::function<Reply(const std::string&)>& call) {
    int full = 0;
    for (int i = 1; i <= 12; ++i) {
      const std::string error = error_of(call(std::to_string(i)));
      EXPECT_THAT(error, testing::HasSubstr("Nothing of it was executed"));
      full += error.contains("throttled") ? 0 : 1;
    }
    return full;
  }
  int full_runs(const Words& words) {
    return full_runs_of([&](const auto&) { return machine.run(words); });
  }
  Reply set_guard(const char* value) {
    return machine.run({std::string(kConfigure), std::string(kGuardSetting), value});
  }

  // Applies the log entry in which the leader reports how long the last aborted script ran.
  void measure(std::uint64_t ms) {
    const std::uint64_t stop = machine.state().script_guard().logged().unmeasured_stop();
    EXPECT_EQ(machine.run({std::string(kSetRunDuration), std::to_string(stop), std::to_string(ms)}),
              kOk);
  }
  void begin_under(Feature feature) {
    machine = Machine();
    machine.raise_rules(feature.since);
    machine.run({std::string(kConfigure), std::string(kWorkSetting), "1"});
  }
  void load_snapshot() {
    const std::uint64_t digest = machine.state().digest();
    machine.state() = state_from(snapshot_of(machine.state())).value();
    EXPECT_EQ(machine.state().digest(), digest);
  }

  Machine machine;
};

TEST_F(RunawayScripts, Throttled_HarmlessCallsAndOtherScriptsAndUsersPass) {
  EXPECT_EQ(full_runs(endless()), 3);
  EXPECT_EQ(machine.run(eval("0.1")), n(1));
  EXPECT_TRUE(machine.run(eval("2")).is_error());
  EXPECT_EQ(machine.run(eval("2", "other")), n(1));
  EXPECT_EQ(machine.run(after({"|as", "ann", "1"}, eval("2"))), n(1));
  EXPECT_EQ(machine.run(transaction_of({eval("0"), eval("2", "other")})),
            Reply::array({n(1), n(1)}));
}

TEST_F(RunawayScripts, InATransactionOrSession_AreThrottled) {
  EXPECT_EQ(full_runs(transaction_of({{"INCR", "n"}, endless("a")})), 3);
  limit(machine, kWorkSetting, 6);
  EXPECT_EQ(machine.read({"EXISTS", "n"}), n(0));
  const std::string session = std::to_string(machine.open_session());
  EXPECT_EQ(full_runs_of([&](const auto& i) {
              return machine.run(after({"ONCE", session, i}, endless("b")));
            }),
            3);
}

TEST_F(RunawayScripts, AsReads_AreThrottledWithoutChangingTheState) {
  const std::uint64_t before = machine.state().digest();
  EXPECT_EQ(full_runs_of([&](const auto&) { return machine.read(endless()); }), 3);
  EXPECT_EQ(machine.state().digest(), before);
  EXPECT_EQ(full_runs(endless()), 3);
}

TEST_F(RunawayScripts, EndlessOnlyForSomeArguments_AreThrottled) {
  const auto between_runs_of = [&](const std::string& ms) {
    return full_runs_of([&](const auto&) {
      return machine.run_all({eval(ms, ms), endless(ms)}).at(1);
    });
  };
  EXPECT_EQ(between_runs_of("0"), 3);
  EXPECT_EQ(between_runs_of("1"), 1) << "the stops of the first script still count";
}

TEST_F(RunawayScripts, TextVaries_AreThrottledExceptProvenOnesAndOtherUsers) {
  EXPECT_EQ(machine.run(eval("2", "good")), n(1));
  EXPECT_EQ(full_runs_of([&](const auto& i) { return machine.run(endless(i)); }), 3);
  EXPECT_EQ(machine.run(eval("2", "good")), n(1));
  EXPECT_EQ(machine.run(after({"|as", "ann", "1"}, eval("2", "new"))), n(1));
}

TEST_F(RunawayScripts, UserVaries_AreThrottledExceptOtherScripts) {
  const auto as = [&](const auto& i) { return machine.run(after({"|as", i, "1"}, endless())); };
  EXPECT_EQ(full_runs_of(as), 3);
  EXPECT_EQ(machine.run(eval("2", "other")), n(1));
}

TEST_F(RunawayScripts, TextAndUserVary_AreThrottled) {
  const auto as = [&](const auto& i) { return machine.run(after({"|as", i, "1"}, endless(i))); };
  EXPECT_EQ(full_runs_of(as), 3);
}

TEST_F(RunawayScripts, StoppedEarlyAtAnotherLimit_AreNotThrottled) {
  limit(machine, kWorkSetting, 5000);
  limit(machine, kScriptMemorySetting, 2 << 20);
  EXPECT_EQ(full_runs({"EVAL", "while os.clock() < 0.006 do end return ('x'):rep(3e6)", "0"}), 12);
}

TEST_F(RunawayScripts, EndingAtTheLimitOfMemory_AreThrottled) {
  limit(machine, kWorkSetting, 10);
  limit(machine, kScriptMemorySetting, 2 << 20);
  const Words hungry{"EVAL", "local t = {} while true do t = {t} end", "0"};
  EXPECT_THAT(error_of(machine.run(hungry)), testing::HasSubstr(kScriptMemorySetting));
  EXPECT_EQ(full_runs(hungry), 2);
}

TEST_F(RunawayScripts, Function_GetsAFullRunWhenItsLibraryChanges) {
  const std::string source =
      "#!lua name=l\nredis.register_function('f', function() while true do end end)";
  for (const auto& [end, full] : {std::pair{"", 3}, {"", 0}, {" ", 1}}) {
    EXPECT_EQ(machine.run({"FUNCTION", "LOAD", "REPLACE", source + end}), b("l"));
    EXPECT_EQ(full_runs({"FCALL", "F", "0"}), full);
  }
}

TEST_F(RunawayScripts, LibraryWhoseLoadIsStopped_IsThrottled) {
  const Words load{"FUNCTION", "LOAD", "#!lua name=l\nlocal text = ('x'):rep(2e9)"};
  for (int i = 0; i < 4; ++i) EXPECT_EQ(error_of(machine.run(load)).contains("throttled"), i == 3);
}

TEST_F(RunawayScripts, RetriedForEver_GetOneFullRunInTenTimesItsDuration) {
  EXPECT_EQ(full_runs(endless()), 3);
  for (const std::uint64_t took_ms : {65'000U, 20U}) {
    machine.now_ms += 3'600'000;
    EXPECT_EQ(full_runs(endless()), 0) << "no pause begins before the measurement";
    measure(took_ms);
    machine.now_ms += 10 * took_ms - 1;
    EXPECT_EQ(full_runs(endless()), 0);
    machine.now_ms += 1;
    EXPECT_EQ(full_runs(endless()), 1);
  }
  measure(20);
  machine.now_ms += 600;
  EXPECT_EQ(full_runs(endless()), 3);
}

TEST_F(RunawayScripts, MeasurementIsLateOrRepeated_HasNoEffect) {
  const auto tell = [&](const char* stop, const char* ms) {
    EXPECT_EQ(machine.run({std::string(kSetRunDuration), stop, ms}), kOk);
  };
  EXPECT_EQ(full_runs(endless()), 3);
  tell("2", "1");
  tell("3", "100");
  machine.now_ms += 999;
  tell("3", "5000");
  EXPECT_EQ(full_runs(endless()), 0);
  machine.now_ms += 1;
  EXPECT_EQ(full_runs(endless()), 1);
}

TEST_F(RunawayScripts, FromTenThousandClients_TakeATenthOfALimitBesideTheHarmlessWork) {
  const ScriptRun run{.script = "s", .user = "u", .work_max = RequestLimits().work()};
  Throttle throttle;
  for (int i = 0; i < 3; ++i) throttle.note_stop(run);
  std::uint64_t work = 0;
  for (int i = 0; i < 10'000; ++i) {
    ASSERT_TRUE(throttle.find(run));
    work += throttle.work_for(run) - kHarmlessWork;
    throttle.note_throttled_stop();
  }
  EXPECT_LE(work, run.work_max / 10);
}

TEST_F(RunawayScripts, HigherLimitOrTheSetting_EndsTheThrottling) {
  EXPECT_EQ(full_runs(endless()), 3);
  limit(machine, kWorkSetting, 2);
  EXPECT_EQ(full_runs(endless()), 0);
  limit(machine, kWorkSetting, 3);
  EXPECT_EQ(full_runs(endless()), 3);
  EXPECT_EQ(set_guard("no"), kOk);
  EXPECT_EQ(full_runs(endless()), 12);
  EXPECT_FALSE(state_from(snapshot_of(machine.state())).value().request_limits().guards_scripts);
}

TEST_F(RunawayScripts, InASnapshot_KeepTheirCountAndPause) {
  machine.run_all({eval("2", "good"), endless(), endless()});
  load_snapshot();
  EXPECT_EQ(full_runs(endless()), 1);
  measure(100);
  load_snapshot();
  machine.now_ms += 999;
  EXPECT_EQ(full_runs(endless()), 0);
  machine.now_ms += 1;
  EXPECT_EQ(full_runs(endless()), 1);
}

TEST_F(RunawayScripts, UnderTheRulesOfTheFifthRelease_GetOneFullRunInAMinute) {
  begin_under(feature::kRunawayScripts);
  EXPECT_EQ(full_runs(endless()), 3);
  load_snapshot();
  for (const int full : {0, 1, 0, 1}) {
    machine.now_ms += 30'000;
    EXPECT_EQ(full_runs(endless()), full);
  }
  machine.now_ms += 3'600'000;
  EXPECT_EQ(full_runs_of([&](const auto& i) { return machine.run(endless(i)); }), 8);
  machine.raise_rules(feature::kMeasuredThrottle.since);
  load_snapshot();
  EXPECT_EQ(full_runs(endless()), 3);
}

TEST_F(RunawayScripts, UnderOlderRules_AreOnlyNamed) {
  begin_under(feature::kShards);
  EXPECT_TRUE(set_guard("yes").is_error());
  EXPECT_EQ(full_runs(endless()), 12);
  EXPECT_EQ(machine.state().script_guard().stops().at(0).count, 12U);
}

}  // namespace
}  // namespace holdfast::kv
