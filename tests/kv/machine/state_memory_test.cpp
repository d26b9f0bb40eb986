// Tests the memory limits for replicated state other than keys, and for commands exempt from
// maxmemory.

#include <gmock/gmock.h>

#include <functional>

#include "kv/machine.hpp"
#include "kv/snapshots.hpp"
#include "kv/state/scripts.hpp"
#include "sim/state_checks.hpp"

namespace holdfast::kv {
namespace {

class StateMemory : public testing::Test {
 protected:
  static constexpr std::uint64_t kRequestBytes = 4 << 20;
  using Numbered = std::function<Words(const std::string& number)>;

  explicit StateMemory(std::uint32_t rules = kRules) { machine_.raise_rules(rules); }

  void leave_room(std::uint64_t bytes, std::uint64_t request_bytes = kRequestBytes) {
    machine_.memory = MemoryBudget{.maxmemory = 8 << 20,
                                   .footprint_max = machine_.state().footprint() + bytes,
                                   .request_bytes_max = request_bytes};
  }
  // Sends 100 requests in one batch, and returns how many were not refused.
  int accepted(const Numbered& request) {
    std::vector<Words> requests(100);
    for (int number = 0; Words & words : requests) words = request(std::to_string(number++));
    int count = 0;
    for (const Reply& reply : machine_.run_all(requests)) {
      EXPECT_THAT(first_word(error_of(reply)), testing::AnyOf("(no", "OOM")) << error_of(reply);
      count += reply.is_error() ? 0 : 1;
    }
    return count;
  }
  void expect_same_from_snapshot() {
    auto loaded = state_from(snapshot_of(machine_.state()));
    ASSERT_TRUE(loaded);
    EXPECT_EQ(loaded->digest(), machine_.state().digest());
    EXPECT_EQ(loaded->footprint(), machine_.state().footprint());
  }
  Reply loop(int count, const std::string& call) {
    return machine_.run(
        {"EVAL", "for i = 0, " + std::to_string(count - 1) + " do redis.call(" + call + ") end",
         "0"});
  }

  static std::string padded(const std::string& text) { return text + std::string(100'000, 'x'); }
  static Words script(const std::string& number) {
    return {"SCRIPT", "LOAD", padded("--" + number)};
  }
  static Words user(const std::string& number) {
    return {"|set-user", padded(number), "nopass", "on", "~a*", "(%R~b* +get)"};
  }
  static Words library_with(const std::string& number, const std::string& code) {
    return {"FUNCTION", "LOAD",
            "#!lua name=l" + number + "\nlocal t = 'x' for i = 1, 15 do t = t .. t end " + code +
                " redis.register_function('f" + number + "', function() return #t end)"};
  }
  static Words library(const std::string& number) { return library_with(number, ""); }
  static Words renaming(const std::string& number) { return {"RENAME", number, padded(number)}; }

  Machine machine_;
};

class StateMemoryOfOlderRules : public StateMemory {
 protected:
  StateMemoryOfOlderRules() : StateMemory(feature::kShards.since) {}
};

TEST_F(StateMemory, Definitions_EachKindEndsAtItsShare) {
  leave_room(1 << 30);
  for (const auto request : {script, user, library}) {
    const std::uint64_t before = machine_.state().footprint();
    EXPECT_LT(accepted(request), 50);
    EXPECT_THAT(machine_.state().footprint() - before,
                testing::AllOf(testing::Gt(kRequestBytes * 9 / 10), testing::Le(kRequestBytes)));
  }
  expect_same_from_snapshot();
  leave_room(1 << 30, 0);
  EXPECT_EQ(accepted(script), 100) << "without a memory-limit, they may take what is free";
}

TEST_F(StateMemory, FullStore_TakesAFewScriptsAndKnownOnesAndRevocations) {
  leave_room(0);
  EXPECT_EQ(accepted(script), 20);
  EXPECT_EQ(accepted(script), 20);
  EXPECT_EQ(accepted(user), 19);
  EXPECT_EQ(machine_.run({"|set-user", padded("0"), "nopass", "off"}), kOk);
  Words once = script("99");
  once.insert(once.begin(), {"ONCE", std::to_string(machine_.open_session()), "1"});
  EXPECT_THAT(error_of(machine_.run(once)), testing::HasSubstr("SCRIPT FLUSH"));
  EXPECT_EQ(machine_.run({"SCRIPT", "FLUSH"}), kOk);
  EXPECT_FALSE(machine_.run(once).is_error()) << "the refusal is not recorded";
}

TEST_F(StateMemoryOfOlderRules, Log_ReplaysWithoutTheLimitsAndItsStateStays) {
  loop(100, "'set', i, 1");
  leave_room(100'000);
  for (const auto request : {library, script, user, renaming}) EXPECT_EQ(accepted(request), 100);
  machine_.raise_rules();
  expect_same_from_snapshot();
  EXPECT_EQ(accepted(script), 100);
  EXPECT_EQ(first_word(error_of(machine_.run(script("100")))), "OOM");
}

TEST_F(StateMemory, LoadingAndCompiling_HaveTheLimitOfARequest) {
  leave_room(1 << 30, 500'000);
  for (const Words& words :
       {library_with("1", "for i = 1, 5 do t = t .. t end"),
        library_with("2",
                     "for i = 1, 20 do redis.register_function{function_name = 'g' .. i, callback "
                     "= function() end, description = t} end"),
        Words{"SCRIPT", "LOAD", "return '" + std::string(400'000, 'x') + "'"}}) {
    EXPECT_THAT(error_of(machine_.run(words)), testing::HasSubstr("500000 bytes of memory"));
  }
}

TEST_F(StateMemory, ScriptsOfEval_GiveWay) {
  leave_room(0);
  machine_.state().limit_compiled_code(8 << 20);
  EXPECT_EQ(accepted([](const auto& number) {
              return Words{"EVAL", padded("return #'" + number) + "'", "0"};
            }),
            100);
  EXPECT_EQ(machine_.state().kept_scripts().size(), 20U);
  EXPECT_LE(machine_.state().kept_scripts().compiled_bytes(), 2U << 20);
}

TEST_F(StateMemory, DroppedCompiledCopies_ChangeNeitherRepliesNorWork) {
  Machine other;
  other.raise_rules();
  other.state().limit_compiled_code(1);
  std::vector<Words> requests{library_with("",
                                           "for i = 0, 299 do redis.register_function('g' .. i, "
                                           "function() return tostring({}) .. i end) end")};
  for (int i = 0; i < 600; ++i) {
    requests.push_back({"FCALL", "g" + std::to_string(i % 300), "0"});
    requests.push_back({"EVAL", "return tostring({}) .. " + std::to_string(i % 100), "0"});
  }
  const std::vector<Reply> replies = machine_.run_all(requests);
  for (const Reply& reply : replies) ASSERT_FALSE(reply.is_error()) << error_of(reply);
  EXPECT_EQ(other.run_all(requests), replies);
  EXPECT_EQ(other.state().work_of_last_entry(), machine_.state().work_of_last_entry());
  EXPECT_LT(other.state().kept_scripts().compiled_bytes(),
            machine_.state().kept_scripts().compiled_bytes());
}

TEST_F(StateMemory, LargeRecordedReplies_DisplaceOnlySessionsWithLargeOnes) {
  machine_.run({"SETRANGE", "k", "900000", "x"});
  const Words small{"ONCE", std::to_string(machine_.open_session()), "1", "INCR", "n"};
  machine_.run(small);
  leave_room(0);
  std::vector<Words> large(20);
  for (Words& words : large) {
    words = {"ONCE", std::to_string(machine_.open_session()), "1", "GETEX", "k"};
    EXPECT_FALSE(machine_.run(words).is_error());
  }
  EXPECT_LT(machine_.state().session_reply_bytes(), 9U << 20);
  EXPECT_EQ(first_word(error_of(machine_.run(large.front()))), "NOSESSION");
  EXPECT_EQ(machine_.run(small), n(1));
  expect_same_from_snapshot();
}

TEST_F(StateMemory, CommandsThatMaxmemoryLetsPass_EndWithTheReserves) {
  loop(100, "'set', i, 1");
  loop(3000, "'xadd', 's', i + 1, 'f', 1");
  machine_.run_all({{"XGROUP", "CREATE", "s", "g", "0"}, {"RPUSH", "l", "a", "b"}});
  leave_room(0);
  EXPECT_THAT(error_of(machine_.run(
                  {"XREADGROUP", "GROUP", "g", std::string(1000, 'c'), "STREAMS", "s", ">"})),
              testing::HasSubstr("Ask for fewer"));
  const Words read{"XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "s", ">"};
  EXPECT_FALSE(machine_.run(read).is_error());
  EXPECT_EQ(accepted(renaming), 53);
  const std::uint64_t digest = sim::digest_of_data(machine_.state());
  for (const Words& words :
       {read, Words{"RPOPLPUSH", "l", "other"},
        Words{"EVAL", "#!lua flags=allow-oom\nreturn redis.call('incr', 'n')", "0"}}) {
    EXPECT_EQ(first_word(error_of(machine_.run(words))), "OOM") << words[0];
  }
  EXPECT_EQ(sim::digest_of_data(machine_.state()), digest);
  EXPECT_EQ(machine_.run({"XACK", "s", "g", "1"}), n(1));
  EXPECT_EQ(machine_.run({"DEL", padded("0")}), n(1));
  EXPECT_FALSE(machine_.run(read).is_error());
}

TEST_F(StateMemory, CopyThatWouldEndBeyondTheReserves_IsUndone) {
  loop(60, "'sadd', 's', ('x'):rep(1e5) .. i");
  leave_room(1000);
  EXPECT_EQ(first_word(error_of(machine_.run({"COPY", "s", "copy"}))), "OOM");
  EXPECT_EQ(first_word(error_of(machine_.run({"SUNIONSTORE", "copy", "s"}))), "OOM");
  EXPECT_EQ(machine_.run({"EXISTS", "copy"}), n(0));
}

TEST_F(StateMemory, TrimmedSortedSet_IsSweptWhereverItGoesAndDuringASnapshot) {
  machine_.run({"|configure", "maxmemory-policy", "allkeys-lru"});
  loop(5000, "'zadd', 'z', i, i");
  machine_.run_all({{"ZREMRANGEBYRANK", "z", "0", "3899"},
                    {"COPY", "z", "c", "DB", "3"},
                    {"RENAME", "z", "y"},
                    {"SWAPDB", "3", "5"}});
  StateMachine& state = machine_.state();
  const std::uint64_t digest = state.digest(), memory = state.memory();
  state.begin_snapshot();
  while (state.needs_sweep()) {
    state.sweep(1000);
    ASSERT_TRUE(sim::has_right_account(state));
  }
  EXPECT_LT(state.memory(), memory / 2);
  EXPECT_EQ(digest_of(remaining_chunks(state, 1000)), digest);
  EXPECT_EQ(machine_.run({"ZRANK", "y", "4000"}), n(100));
}

}  // namespace
}  // namespace holdfast::kv
