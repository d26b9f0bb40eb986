#include <gtest/gtest.h>

#include <string>

#include "kv/machine.hpp"
#include "resp/errors.hpp"

// Tests the limit on the memory that one command takes while it runs.

namespace holdfast::kv {
namespace {

constexpr MemoryBudget kTight{
    .maxmemory = 1 << 20, .footprint_max = 0, .request_bytes_max = 2 << 10};

class ScratchMemory : public testing::Test {
 protected:
  void fill(std::uint32_t rules) {
    machine.raise_rules(rules);
    for (int i = 0; i < 1000; ++i) {
      const std::string member = std::to_string(i);
      machine.run_all({{"SADD", "s", "m" + member},
                       {"SADD", "other", "o" + member},
                       {"RPUSH", "l", "1"},
                       {"GEOADD", "z", "1", "1", member},
                       {"SET", "k" + member, "v"}});
    }
    machine.run({"SET", "text", std::string(100, 't')});
    machine.run({"SET", "out", "old"});
  }

  Machine machine;
};

const std::vector<Words> kLargeResults{
    {"SORT", "l", "LIMIT", "0", "1"},
    {"SORT", "l", "STORE", "out"},
    {"ZUNIONSTORE", "out", "2", "s", "z"},
    {"ZINTERSTORE", "out", "2", "z", "z"},
    {"ZDIFF", "1", "z"},
    {"ZRANGESTORE", "out", "z", "0", "-1"},
    {"SUNIONSTORE", "out", "s", "other"},
    {"SINTERSTORE", "out", "s", "s"},
    {"SDIFFSTORE", "out", "s", "other"},
    {"SPOP", "s", "999"},
    {"GEOSEARCH", "z", "FROMLONLAT", "1", "1", "BYRADIUS", "1", "km", "ASC", "COUNT", "1"},
    {"LPOS", "l", "1", "COUNT", "0"},
    {"KEYS", "k*"},
    {"DUMP", "s"},
    {"LCS", "text", "text"},
};

TEST_F(ScratchMemory, CommandNeedsMoreThanIsFree_IsRefusedAndChangesNothing) {
  fill(kRules);
  for (const Words& words : kLargeResults) {
    machine.memory = kTight;
    EXPECT_TRUE(machine.run(words).is_error(resp::ErrorCode::kTooMuchMemory)) << words[0];
  }
  EXPECT_EQ(machine.run({"GET", "out"}), b("old"));
  EXPECT_EQ(machine.run({"SCARD", "s"}), n(1000));
}

TEST_F(ScratchMemory, DataLeavesRoom_CommandUsesIt) {
  fill(kRules);
  machine.memory =
      MemoryBudget{.maxmemory = 64 << 20, .footprint_max = 64 << 20, .request_bytes_max = 2 << 10};
  EXPECT_EQ(machine.run({"ZUNIONSTORE", "out", "2", "s", "z"}), n(2000));
}

TEST_F(ScratchMemory, ReadOutsideTheLog_IsLimitedToo) {
  fill(kRules);
  const Words words{"SORT_RO", "l", "LIMIT", "0", "1"};
  EXPECT_TRUE(machine.read(words, {.memory = kTight}).is_error(resp::ErrorCode::kTooMuchMemory));
  EXPECT_EQ(machine.read(words), Reply::array({b("1")}));
}

TEST_F(ScratchMemory, OlderRules_HaveNoSuchLimit) {
  fill(feature::kTiering.since);
  machine.memory = kTight;
  EXPECT_EQ(machine.run({"SORT", "l", "LIMIT", "0", "1"}), Reply::array({b("1")}));
}

TEST_F(ScratchMemory, CommandOfAScriptIsRefused_TheScriptIsUndone) {
  fill(kRules);
  machine.memory =
      MemoryBudget{.maxmemory = 1 << 20, .footprint_max = 0, .request_bytes_max = 256 << 10};
  const char* const script =
      "redis.call('DEL', 'out') redis.call('SET', 'a', ('a'):rep(1000)) "
      "redis.pcall('LCS', 'a', 'a')";
  EXPECT_TRUE(machine.run({"EVAL", script, "0"}).is_error(resp::ErrorCode::kStepUndone));
  EXPECT_EQ(machine.run({"GET", "out"}), b("old"));
}

TEST_F(ScratchMemory, ScriptPassesOneStringManyTimes_IsStoppedBeforeTheCommand) {
  machine.raise_rules();
  machine.memory =
      MemoryBudget{.maxmemory = 64 << 20, .footprint_max = 64 << 20, .request_bytes_max = 1 << 20};
  const std::string script =
      "local text, all = ('x'):rep(1e4), {} for i = 1, ARGV[1] do all[i] = text end "
      "return redis.call('RPUSH', 'l', unpack(all))";
  EXPECT_TRUE(machine.run({"EVAL", script, "0", "200"}).is_error(resp::ErrorCode::kStepUndone));
  EXPECT_EQ(machine.run({"EVAL", script, "0", "50"}), n(50));
}

}  // namespace
}  // namespace holdfast::kv
