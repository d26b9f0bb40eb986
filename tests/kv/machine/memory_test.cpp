// Tests memory accounting, the memory limits that log entries carry, expiry, and compaction.

#include <gmock/gmock.h>

#include "kv/machine.hpp"
#include "sim/state_checks.hpp"

namespace holdfast::kv {
namespace {

using testing::HasSubstr;

class Memory : public testing::Test {
 protected:
  Memory() { machine_.raise_rules(); }

  Reply eval(const std::string& script) { return machine_.run({"EVAL", script, "0"}); }
  // Lets the data grow by only `room` more bytes, and limits the memory of one request to 100 kB.
  void limit_requests(std::uint64_t room) {
    machine_.memory = MemoryBudget{.maxmemory = 1 << 30,
                                   .footprint_max = machine_.state().footprint() + room,
                                   .request_bytes_max = 100'000};
  }
  // Compacts all data in small steps, and returns the number of steps.
  int compact_all() {
    const collection::Compaction::IsSparse is_sparse = [](const void* /*block*/) { return true; };
    for (int steps = 1;; ++steps) {
      collection::Compaction compaction(is_sparse, 20);
      if (machine_.state().compact(compaction)) return steps;
    }
  }

  Machine machine_;
};

TEST_F(Memory, Compaction_MovesAllTypesInStepsAndChangesNothing) {
  ASSERT_EQ(machine_.run({"|configure", "maxmemory-policy", "allkeys-lru"}), kOk);
  ASSERT_EQ(eval("for i = 1, 1500 do local v = ('v'):rep(i) "
                 "redis.call('set', '{s}' .. i, v, 'ex', 100 + i) redis.call('rpush', 'l', v) "
                 "redis.call('hset', 'h', i, v) redis.call('hexpire', 'h', 99, 'fields', 1, i) "
                 "redis.call('sadd', 's', v) redis.call('zadd', 'z', i, i) "
                 "redis.call('json.set', 'j', '$', '[]', 'nx') redis.call('bf.add', 'b', i) "
                 "redis.call('json.arrappend', 'j', '$', 1e9 + i) "
                 "redis.call('xadd', 'x', '*', 'f', v) end "
                 "redis.call('copy', 'z', 'shared') redis.call('copy', 'l', 'l', 'db', 3)"),
            kNull);
  const std::vector<Words> reads{{"GET", "{s}1000"},       {"LRANGE", "l", "0", "-1"},
                                 {"HGETALL", "h"},         {"SMEMBERS", "s"},
                                 {"JSON.GET", "j"},        {"DUMP", "b"},
                                 {"XRANGE", "x", "-", "+"}};
  const std::vector<Reply> replies = machine_.run_all(reads);
  const std::uint64_t digest = machine_.state().digest(), memory = machine_.state().memory();
  EXPECT_GT(compact_all(), 50);
  EXPECT_EQ(machine_.state().digest(), digest);
  EXPECT_EQ(machine_.state().memory(), memory);
  EXPECT_TRUE(sim::has_right_account(machine_.state()));
  EXPECT_EQ(machine_.run_all(reads), replies);
  machine_.now_ms += 200'000;
  EXPECT_EQ(machine_.run({"EXISTS", "{s}100", "{s}101", "h"}), n(1));
}

TEST_F(Memory, ManyDatabases_AreSummedUndoneAndExpiredAlike) {
  const std::string in_all = "for db = 0, 39 do redis.call('select', db) ";
  ASSERT_EQ(eval(in_all + "redis.call('set', 'k', 'v', 'px', 1000 - db) end"), kNull);
  EXPECT_EQ(machine_.state().key_count(), 40U);
  EXPECT_EQ(machine_.state().next_expiry_ms(), machine_.now_ms + 961);
  const std::uint64_t digest = sim::digest_of_data(machine_.state());
  limit_requests(0);
  EXPECT_THAT(error_of(eval(in_all + "redis.call('set', 'k', ('v'):rep(999)) end")),
              HasSubstr("OOM"));
  EXPECT_EQ(sim::digest_of_data(machine_.state()), digest);
  machine_.now_ms += 970;
  machine_.run({"GET", "k"});
  EXPECT_EQ(machine_.state().key_count(), 30U);
  EXPECT_TRUE(sim::has_right_account(machine_.state()));
}

TEST_F(Memory, LimitOfARequest_BoundsLuaRepliesAndUndoButNoDeletion) {
  const std::string rewrite = "for i = 1, 300 do redis.call('set', i, ('v'):rep(1000)) end";
  ASSERT_EQ(eval(rewrite + " for i = 1, 300 do redis.call('rpush', 'l', ('v'):rep(1000)) end"),
            kNull);
  limit_requests(0);
  EXPECT_THAT(error_of(eval("return #('v'):rep(200000)")), HasSubstr("--memory-limit"));
  EXPECT_THAT(error_of(machine_.run({"LRANGE", "l", "0", "-1"})), HasSubstr("50000"));
  EXPECT_THAT(error_of(eval(rewrite)), HasSubstr("OOM"));
  EXPECT_EQ(eval("for i = 1, 300 do redis.call('del', i) end redis.call('set', 'k', 1)").is_error(),
            false);
}

TEST_F(Memory, ScriptOutsideTheLog_HasTheLimitOfItsNode) {
  const Words words{"EVAL_RO", "return #('v'):rep(2000000)", "0"};
  EXPECT_EQ(machine_.state().read(views(words)), n(2'000'000));
  const ReadContext context{.memory = {1 << 30, UINT64_MAX, 1 << 20}};
  EXPECT_THAT(error_of(machine_.state().read(views(words), context)), HasSubstr("memory in Lua"));
}

TEST_F(Memory, WriteThatFeedsMultiply_IsUndoneBeforeItFillsTheMemory) {
  for (int feed = 0; feed < 50; ++feed) {
    machine_.run({"FEED", "CREATE", "feed" + std::to_string(feed), "k", "VALUES", "9000"});
  }
  limit_requests(1000);
  EXPECT_THAT(error_of(machine_.run({"SET", "k", std::string(9000, 'v')})), HasSubstr("OOM"));
  EXPECT_EQ(machine_.run({"XLEN", "feed0"}), n(0));
  EXPECT_EQ(machine_.run({"SET", "other", std::string(9000, 'v')}), kOk);
}

TEST_F(Memory, FeedWithMaxbytes_KeepsTheNewestEntriesThatFit) {
  ASSERT_EQ(machine_.run({"FEED", "CREATE", "feed", "k", "VALUES", "1000", "MAXBYTES", "20000"}),
            n(0));
  for (int write = 0; write < 50; ++write) machine_.run({"SET", "k", std::string(1000, 'v')});
  eval("for i = 1, 200 do redis.call('set', 'k', ('v'):rep(1000)) end");
  const auto kept = std::get<std::int64_t>(machine_.run({"XLEN", "feed"}).value);
  EXPECT_THAT(kept, testing::AllOf(testing::Ge(15), testing::Le(19)));
  EXPECT_EQ(eval("return redis.call('xrevrange', 'feed', '+', '-', 'count', 1)[1][1]"), b("250-0"));
}

TEST_F(Memory, WritesWithExpiries_RemoveExpiredKeysAndFieldsAsFast) {
  for (int round = 0; round < 4; ++round) {
    machine_.now_ms += 10;
    std::string script = "local name = " + std::to_string(round);
    script +=
        " for i = 1, 1500 do redis.call('set', name .. ':' .. i, 1, 'px', 5) "
        "redis.call('hsetex', 'h' .. name .. ':' .. i % 5, 'px', 5, 'fields', 1, i, 1) end";
    eval(script);
    EXPECT_EQ(machine_.state().key_count(), 1505U);
  }
}

TEST_F(Memory, Read_MaySeeADueKeyOnlyIfItNamesOneOrNone) {
  machine_.run_all({{"SET", "soon", "v", "PX", "10"}, {"SET", "lasting", "v"}});
  const auto may_see = [&](const Words& words, std::uint64_t later_ms) {
    return machine_.state().may_see_due_key(parse_call(views(words)), machine_.now_ms + later_ms);
  };
  EXPECT_FALSE(may_see({"GET", "soon"}, 9));
  EXPECT_TRUE(may_see({"MGET", "lasting", "soon"}, 10));
  EXPECT_FALSE(may_see({"GET", "lasting"}, 10));
  EXPECT_TRUE(may_see({"DBSIZE"}, 10));
  EXPECT_TRUE(may_see({"FCALL_RO", "f", "1", "lasting"}, 10));
  EXPECT_FALSE(may_see({"FCALL_RO", "f", "1", "lasting"}, 9));
}

TEST_F(Memory, ObjectFreq_UsesUpNoRandomSeed) {
  Machine other;
  other.raise_rules();
  const Words add{"SADD", "s", "a", "b", "c", "d", "e", "f", "g", "h"}, pop{"SPOP", "s", "4"};
  EXPECT_EQ(machine_.run_all({add, {"OBJECT", "FREQ", "s"}, pop}).back(),
            other.run_all({add, {"OBJECT", "REFCOUNT", "s"}, pop}).back());
}

TEST_F(Memory, FunctionOfALargeLibrary_CostsAsInASmallOneAndSeesItsVariables) {
  const auto work_with = [&](int functions) {
    std::string source = "#!lua name=app\nlocal shared = {calls = 7}\n";
    for (int i = 0; i < functions; ++i) {
      source += "redis.register_function('f" + std::to_string(i) +
                "', function() shared.calls = shared.calls + 1 local t = {} "
                "for j = 1, 20 do t[j] = 'text' .. j end collectgarbage() return shared.calls + " +
                std::to_string(i) + " end)\n";
    }
    machine_.run({"FUNCTION", "LOAD", "REPLACE", source});
    for (const int i : {0, functions - 1, 0}) {
      EXPECT_EQ(machine_.run({"FCALL", "f" + std::to_string(i), "0"}), n(8 + i));
    }
    return machine_.state().work_of_last_entry();
  };
  const std::uint64_t alone = work_with(1);
  EXPECT_LT(work_with(600), 2 * alone);
}

}  // namespace
}  // namespace holdfast::kv
