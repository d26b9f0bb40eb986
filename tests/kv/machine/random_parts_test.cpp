// Compares random commands on lists and streams in parts with the same commands in memory.

#include <gtest/gtest.h>

#include <array>

#include "kv/random_queues.hpp"
#include "kv/store/snapshot_chunk.hpp"
#include "kv/tiered_machine.hpp"
#include "sim/state_checks.hpp"

namespace holdfast::kv {
namespace {

struct Sizes {
  std::uint64_t element_bytes;
  std::uint64_t part_weight;
  int rounds;
};

class RandomParts : public testing::TestWithParam<Sizes> {
 protected:
  RandomParts() {
    cold.set_part_weight(GetParam().part_weight);
    cold.when_halted = [&] { ++halts; };
    for (int i = 0; i < 500; ++i) run({random.growth()});
  }

  void run(const std::vector<Words>& requests) {
    hot.now_ms = ++cold.now_ms;
    ASSERT_EQ(cold.run_all(requests), hot.run_all(requests))
        << testing::PrintToString(requests).substr(0, 1000);
  }

  // Runs single commands, a transaction or a script, which is sometimes undone.
  void run_some() {
    std::vector<Words> commands(1 + random.below(6));
    for (Words& words : commands) words = random.any();
    if (random.one_in(4)) return run({transaction_of(commands)});
    if (!random.one_in(3)) return run(commands);
    Words script = script_of(commands);
    if (random.one_in(4)) script[1].replace(script[1].find("return"), 6, "redis.call('none') --");
    run({script});
  }

  void expect_equal_states() {
    const std::uint64_t reads = cold.file().reads;
    ASSERT_EQ(cold.state().digest(), hot.state().digest());
    ASSERT_EQ(cold.state().work_of_last_entry(), hot.state().work_of_last_entry());
    ASSERT_EQ(cold.state().footprint(), hot.state().footprint());
    ASSERT_EQ(cold.state().footprint_on_disk(), hot.state().footprint_on_disk());
    ASSERT_TRUE(sim::has_right_account(cold.state()));
    ASSERT_EQ(cold.file().reads, reads);
    const Words words = random.read();
    ASSERT_EQ(cold.read(words), hot.read(words)) << testing::PrintToString(words);
    cold.file().loaded_values().trim();
  }

  void cool() { cold.cool(random.one_in(3) ? random.below(100) : 0); }

  RandomQueues random{
      GetParam().part_weight + static_cast<std::uint64_t>(GTEST_FLAG_GET(random_seed)),
      GetParam().element_bytes};
  TieredMachine cold, hot;
  int halts = 0;
};

TEST_P(RandomParts, Commands_HaveTheSameResultsAlsoIfReadsFail) {
  for (int round = 0; round < GetParam().rounds && !HasFailure(); ++round) {
    SCOPED_TRACE("round " + std::to_string(round));
    // The cells of this batch may change before its stubs arrive.
    const CoolingBatch late = random.one_in(4) ? cold.write_all() : CoolingBatch();
    // After a failed read, the file is suspect, and its parts are no longer merged.
    if (2 * round > GetParam().rounds)
      cold.file().failing_read = cold.file().reads + random.below(4);
    run_some();
    cold.file().failing_read = 0;
    cold.state().cooler().finish(late);
    if (!random.one_in(4)) cool();
    expect_equal_states();
  }
  EXPECT_GT(halts, 3);
}

TEST_P(RandomParts, Snapshots_ReadNoPartAndBecomeBackups) {
  for (int round = 0; round < GetParam().rounds / 20 && !HasFailure(); ++round) {
    SCOPED_TRACE("round " + std::to_string(round));
    cool();
    const std::uint64_t digest = cold.state().digest();
    cold.state().begin_snapshot();
    Chunks chunks;
    do {
      run_some();
      if (random.one_in(3)) cool();
      const std::uint64_t reads = cold.file().reads;
      chunks.push_back(cold.state().next_state_chunk(40 * GetParam().element_bytes));
      ASSERT_EQ(cold.file().reads, reads);
    } while (!chunks.back().empty());
    chunks.pop_back();
    if (!cold.state().take_snapshot_files().empty())
      chunks.push_back(chunk_of_files(std::vector<ListedFile>{{1, 1 << 30}}));

    const std::uint64_t reads = cold.file().reads;
    StateBuilder builder({}, {.storage = &cold.storage});
    for (const std::string& chunk : chunks) ASSERT_TRUE(builder.add(chunk));
    StateMachine loaded = builder.finish().value();
    EXPECT_EQ(loaded.digest(), digest);
    EXPECT_TRUE(sim::has_right_account(loaded));
    EXPECT_EQ(cold.file().reads, reads);
    EXPECT_EQ(digest_of(cold.backup_from(chunks)), digest);
  }
}

TEST_P(RandomParts, FileIsEmptiedAndTieringEnds_NoValueChanges) {
  const auto tidy = [&](bool warms) {
    for (bool has_ended = false; !has_ended && !HasFailure();) {
      CoolingBatch batch;
      has_ended =
          cold.state().cooler().collect_misplaced(warms, 30 * GetParam().part_weight, batch);
      ASSERT_TRUE(batch.write(cold.storage));
      run_some();
      cold.state().cooler().finish(batch);
      expect_equal_states();
    }
  };
  cold.cool();
  cold.file().begin_emptying();
  const std::uint64_t written = cold.storage.written_bytes;
  tidy(false);
  EXPECT_GT(cold.storage.written_bytes, written + written / 2);
  run({{std::string(kSetRoom), "1", "1000000000", "1000000000", "1", "1"},
       {std::string(kConfigure), std::string(kTieringSetting), "no"}});
  for (int pass = 0; pass < 5; ++pass) tidy(true);
  EXPECT_EQ(cold.state().cold_totals(), ColdTotals());
}

// With the last sizes, the values are long, so that their work counts what a command passes.
INSTANTIATE_TEST_SUITE_P(Sizes, RandomParts,
                         testing::Values(Sizes{10, 40, 1000}, Sizes{200, 300, 600},
                                         Sizes{900, 20'000, 400},
                                         Sizes{20'000, collection::kPartWeight, 100}),
                         [](const auto& sizes) { return std::to_string(sizes.param.part_weight); });

}  // namespace
}  // namespace holdfast::kv
