#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/prng.hpp"
#include "kv/index/index_commands.hpp"
#include "kv/snapshots.hpp"
#include "kv/tiered_machine.hpp"
#include "sim/state_checks.hpp"

// How search indexes change which values may be cold.

namespace holdfast::kv {
namespace {

Words index_on(const std::string& type, const std::string& prefix) {
  return {"FT.CREATE", type + prefix, "ON",
          type,        "PREFIX",      "1",
          prefix,      "SCHEMA",      type == "JSON" ? "$.a" : "a",
          "TAG"};
}

void add_hash_and_document(Machine& machine) {
  const std::string text(1000, 'x');
  machine.run({"HSET", "key:hash", "text", text});
  machine.run({"JSON.SET", "key:document", "$", '"' + text + '"'});
}

bool may_be_cold(const StateMachine& state, std::string_view key) {
  return state.keyspace(0).tables().cold_rule().covers(*state.keyspace(0).find(key));
}

TEST(ColdRule, IndexOfOneType_KeepsOnlyThatTypeInMemory) {
  for (const bool is_on_hashes : {false, true}) {
    TieredMachine machine;
    add_hash_and_document(machine);
    ASSERT_EQ(machine.run(index_on(is_on_hashes ? "HASH" : "JSON", "k")), kOk);
    machine.cool();
    EXPECT_EQ(machine.state().keyspace(0).find("key:hash")->is_cold(), !is_on_hashes);
    EXPECT_EQ(machine.state().keyspace(0).find("key:document")->is_cold(), is_on_hashes);

    ASSERT_EQ(machine.run(index_on(is_on_hashes ? "JSON" : "HASH", "key:")), kOk);
    EXPECT_FALSE(may_be_cold(machine.state(), "key:hash"));
    EXPECT_FALSE(may_be_cold(machine.state(), "key:document"));
  }
}

TEST(ColdRule, RulesAreRaised_TheOtherTypeIsReleasedAlsoAfterASnapshot) {
  TieredMachine machine(feature::kIndexedTypes.since - 1);
  add_hash_and_document(machine);
  ASSERT_EQ(machine.run(index_on("JSON", "key:")), kOk);
  for (const bool is_raised : {false, true}) {
    if (is_raised) machine.raise_rules();
    const StateMachine loaded = state_from(snapshot_of(machine.state())).value();
    EXPECT_EQ(may_be_cold(machine.state(), "key:hash"), is_raised);
    EXPECT_EQ(may_be_cold(loaded, "key:hash"), is_raised);
    EXPECT_EQ(loaded.footprint(), machine.state().footprint());
    EXPECT_TRUE(sim::has_right_account(machine.state()));
  }
}

// Makes random changes of hashes and documents with nested prefixes. Half of the keys share a slot,
// whose table is therefore split into parts.
class PrefixedKeys {
 public:
  explicit PrefixedKeys(std::uint64_t seed) : prng_(seed) {}

  std::uint64_t below(std::uint64_t end) { return prng_.below(end); }
  std::string prefix() {
    std::string text;
    for (std::uint64_t left = below(4); left > 0; --left) text += "ab"[below(2)];
    return text;
  }
  std::vector<Words> writes(std::size_t count) {
    std::vector<Words> commands;
    while (commands.size() < count) {
      const std::string key =
          prefix() + (below(2) == 0 ? "{tag}" : "") + std::to_string(below(400));
      const std::string text(below(300), 'x');
      const std::vector<Words> choices{{"HSET", key, std::to_string(below(3)), text},
                                       {"HSET", key, "0", text},
                                       {"HSET", key, "1", text},
                                       {"JSON.SET", key, "$", '"' + text + '"'},
                                       {"HEXPIRE", key, "1000", "FIELDS", "1", "0"},
                                       {"SET", key, text},
                                       {"DEL", key}};
      commands.push_back(choices[below(choices.size())]);
    }
    return commands;
  }
  Words change_of_indexes(const std::string& prefix) {
    const std::string type = below(2) == 0 ? "HASH" : "JSON";
    if (below(10) == 0) return {"SWAPDB", "0", "1"};
    return below(3) == 0 ? Words{"FT.DROPINDEX", type + prefix} : index_on(type, prefix);
  }

 private:
  Prng prng_;
};

TEST(ColdRule, PrefixesAreCountedBetweenWrites_TotalsEqualThoseOfAReplicaThatCountsAtOnce) {
  for (std::uint64_t seed = 1; seed <= 2; ++seed) {
    PrefixedKeys random(seed);
    TieredMachine stepwise, at_once;
    const auto run = [&](const std::vector<Words>& commands) {
      ASSERT_EQ(stepwise.run_all(commands), at_once.run_all(commands));
    };
    run(random.writes(6000));
    for (int round = 0; round < 30; ++round) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", round " + std::to_string(round));
      const Words prefixes{random.prefix(), random.prefix()};
      for (std::uint64_t steps = random.below(12); steps > 0; --steps) {
        const std::vector<std::string_view> some{prefixes[random.below(2)]};
        stepwise.state().keyspace_to_change(0).stored().tables().count_prefixes(some,
                                                                                random.below(900));
        run(random.writes(30));
        if (random.below(16) == 0) stepwise.cool();
      }
      const Words first = random.change_of_indexes(prefixes[0]);
      const Words second = random.change_of_indexes(prefixes[1]);
      const bool is_undone = random.below(4) == 0;
      for (Machine* machine : {&stepwise, &at_once}) {
        machine->memory.reset();
        if (is_undone)
          machine->memory = MemoryBudget::of(1 << 30, 1 << 30, machine->state().footprint());
      }
      run({transaction_of({first, second}), {"FT.DROPINDEX", "HASH"}, {"FT.DROPINDEX", "JSON"}});
      stepwise.memory = at_once.memory = std::nullopt;
      ASSERT_TRUE(sim::has_right_account(stepwise.state()));
      ASSERT_EQ(stepwise.state().footprint(), at_once.state().footprint());
    }
    EXPECT_EQ(state_from(snapshot_of(at_once.state())).value().footprint(),
              at_once.state().footprint());
  }
}

TEST(ColdRule, ManyKeys_AreCountedInStepsAndOnlyOnceForAnIndexThatIsRefusedOrDropped) {
  TieredMachine machine;
  const std::string keys = std::to_string(3 * kCountedKeysPerStep);
  machine.run({"EVAL", "for i = 1, " + keys + " do redis.call('set', i, 1) end", "0"});
  const auto count = [&](int step) {
    return machine.run({std::string(kCountPrefixes), std::to_string(step), "job:"});
  };
  EXPECT_EQ(count(0), n(0)) << "there is no hash that could be cold";

  for (int job = 0; job < 100; ++job)
    machine.run({"HSET", "job:" + std::to_string(job), "data", std::string(20'000, 'x')});
  const std::vector<std::string_view> prefixes{"job:"};
  const PrefixTotals& totals = machine.state().keyspace(0).tables().prefix_totals();
  for (int step = 0; step < 3; ++step) {
    EXPECT_EQ(count(step), n(step < 2 ? 1 : 0));
    EXPECT_FALSE(totals.has_walked(prefixes));
  }

  machine.memory = MemoryBudget::of(1 << 30, (1 << 30) - 1'000'000, machine.state().footprint());
  EXPECT_EQ(first_word(error_of(machine.run(index_on("HASH", "job:")))), "OOM");
  EXPECT_TRUE(totals.has_walked(prefixes));
  machine.memory.reset();
  EXPECT_EQ(machine.run(index_on("HASH", "job:")), kOk);
  EXPECT_EQ(machine.state().cold_totals().covered_weight, 0U);
  EXPECT_EQ(machine.run({"FT.DROPINDEX", "HASHjob:"}), kOk);
  EXPECT_TRUE(totals.has_walked(prefixes));
  EXPECT_TRUE(sim::has_right_account(machine.state()));
}

}  // namespace
}  // namespace holdfast::kv
