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

  // The clock of a script counts work. So this one takes that many milliseconds of it.
  static Words eval(const std::string& ms, const std::string& comment = "") {
    return {"EVAL", "while os.clock() * 1e3 < ARGV[1] + 0 do end return 1 --" + comment, "0", ms};
  }
  static Words endless(const std::string& comment = "") { return eval("1e9", comment); }
  static Words after(Words first, const Words& rest) {
    first.insert(first.end(), rest.begin(), rest.end());
    return first;
  }
  // Returns how many of twelve failing calls are not throttled. `call` gets their numbers.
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
  EXPECT_EQ(between_runs_of("1"), 8);
}

TEST_F(RunawayScripts, TextOrUserVaries_AreThrottledExceptProvenOnes) {
  EXPECT_EQ(machine.run(eval("2", "good")), n(1));
  EXPECT_EQ(full_runs_of([&](const auto& i) { return machine.run(endless(i)); }), 8);
  EXPECT_EQ(machine.run(eval("2", "good")), n(1));
  EXPECT_EQ(full_runs_of([&](const auto& i) {
              return machine.run(after({"|as", i, "1"}, endless()));
            }),
            8);
}

TEST_F(RunawayScripts, EndingAtTheLimitOfMemory_AreThrottled) {
  limit(machine, kWorkSetting, 50);
  limit(machine, kScriptMemorySetting, 2 << 20);
  const Words hungry{"EVAL", "local t = {} while true do t = {t} end", "0"};
  EXPECT_THAT(error_of(machine.run(hungry)), testing::HasSubstr(kScriptMemorySetting));
  EXPECT_EQ(full_runs(hungry), 2);
}

TEST_F(RunawayScripts, Function_IsThrottledUntilItsLibraryChanges) {
  const std::string source =
      "#!lua name=l\nredis.register_function('f', function() while true do end end)";
  for (const auto& [end, full] : {std::pair{"", 3}, {"", 0}, {" ", 3}}) {
    EXPECT_EQ(machine.run({"FUNCTION", "LOAD", "REPLACE", source + end}), b("l"));
    EXPECT_EQ(full_runs({"FCALL", "F", "0"}), full);
  }
}

TEST_F(RunawayScripts, LibraryWhoseLoadIsStopped_IsThrottled) {
  const Words load{"FUNCTION", "LOAD", "#!lua name=l\nlocal text = ('x'):rep(2e9)"};
  for (int i = 0; i < 4; ++i) EXPECT_EQ(error_of(machine.run(load)).contains("throttled"), i == 3);
}

TEST_F(RunawayScripts, RetriedForEver_GetOneFullRunInAMinute) {
  EXPECT_EQ(full_runs(endless()), 3);
  for (const int full : {0, 1, 0, 1}) {
    machine.now_ms += 30'000;
    EXPECT_EQ(full_runs(endless()), full);
  }
  machine.now_ms += 3'600'000;
  EXPECT_EQ(full_runs(endless()), 3);
}

TEST_F(RunawayScripts, FromTenThousandClients_TakeTwoFurtherLimitsTogether) {
  const ScriptRun run{.script = "s", .user = "u", .now_ms = 1, .work_max = RequestLimits().work()};
  Runaways runaways;
  for (int i = 0; i < 3; ++i) runaways.note_stop(run);
  std::uint64_t work = 0;
  for (int i = 0; i < 10'000; ++i) {
    const Runaways::Record* throttle = runaways.find_throttle(run);
    ASSERT_NE(throttle, nullptr);
    work += Runaways::work_for(run, *throttle);
    runaways.note_throttled_stop(run, *throttle);
  }
  EXPECT_LE(work, 2 * run.work_max);
}

TEST_F(RunawayScripts, HigherLimitOrTheSetting_EndsTheThrottling) {
  EXPECT_EQ(full_runs(endless()), 3);
  limit(machine, kWorkSetting, 2);
  EXPECT_EQ(full_runs(endless()), 0);
  limit(machine, kWorkSetting, 3);
  EXPECT_EQ(full_runs(endless()), 3);
  EXPECT_FALSE(machine.state().catalog(feature::kShards.since).contains(kGuardSetting))
      << "0.4.0 would refuse it";
  EXPECT_EQ(set_guard("no"), kOk);
  EXPECT_EQ(full_runs(endless()), 12);
  EXPECT_FALSE(state_from(snapshot_of(machine.state())).value().request_limits().guards_scripts);
}

TEST_F(RunawayScripts, InASnapshot_StayThrottled) {
  machine.run_all({eval("2", "good"), endless(), endless()});
  const std::uint64_t digest = machine.state().digest();
  machine.state() = state_from(snapshot_of(machine.state())).value();
  EXPECT_EQ(machine.state().digest(), digest);
  EXPECT_EQ(full_runs(endless()), 1);
}

TEST_F(RunawayScripts, UnderOlderRules_AreOnlyNamed) {
  machine = Machine();
  machine.raise_rules(feature::kShards.since);
  machine.run({std::string(kConfigure), std::string(kWorkSetting), "1"});
  EXPECT_TRUE(set_guard("yes").is_error());
  EXPECT_EQ(full_runs(endless()), 12);
  EXPECT_EQ(machine.state().script_guard().stops().at(0).count, 12U);
}

}  // namespace
}  // namespace holdfast::kv
