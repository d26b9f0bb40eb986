#include "kv/index/indexer.hpp"

#include <set>

#include "base/prng.hpp"
#include "kv/machine.hpp"
#include "kv/machine/state_builder.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

class IndexerTest : public testing::Test {
 protected:
  IndexerTest() { machine.raise_rules(); }

  Indexer& indexer() { return machine.state().indexer(); }
  Reply create(const std::string& name) {
    return machine.run({"FT.CREATE", name, "PREFIX", "1", "d:", "SCHEMA", "n", "NUMERIC"});
  }
  void fill(int count) {
    for (int i = 0; i < count; ++i) machine.run({"HSET", "d:" + std::to_string(i), "n", "1"});
  }
  void settle() {
    while (indexer().has_work()) indexer().step(kWorkAtOnce);
  }
  Reply count_ones(const std::string& name = "i") const {
    return machine.read({"FT.SEARCH", name, "@n:[1 1]", "LIMIT", "0", "0"});
  }
  static Reply counted(std::size_t count) {
    return {Reply::Encoded{"*1\r\n:" + std::to_string(count) + "\r\n"}};
  }

  Machine machine;
};

TEST_F(IndexerTest, WritesDuringTinySteps_AnswerIsRightOrLoading) {
  Prng prng(1);
  std::set<std::string> ones;
  int answers = 0, refusals = 0;
  for (int turn = 0; turn < 1500; ++turn) {
    const std::string key =
        "d:{" + std::to_string(prng.below(3)) + "}" + std::to_string(prng.below(40));
    const bool is_one = prng.below(3) > 0;
    machine.run({"HSET", key, "n", is_one ? "1" : "2"});
    ones.erase(key);
    if (is_one) ones.insert(key);
    if (turn == 500) create("i");
    if (turn == 510) create("late");  // the scan is inside a slot
    if (prng.below(2) == 0) indexer().step(1);
    if (turn < 510) continue;
    for (const char* name : {"i", "late"}) {
      const Reply reply = count_ones(name);
      const bool is_refused = reply.is_error(resp::ErrorCode::kLoading);
      ++(is_refused ? refusals : answers);
      ASSERT_TRUE(is_refused || reply == counted(ones.size())) << turn;
    }
  }
  EXPECT_GT(answers, 100);
  EXPECT_GT(refusals, 100);
}

TEST_F(IndexerTest, MoreChangesInEachTurnThanItsWork_StillCatchesUp) {
  create("i");
  settle();
  for (int turn = 0; turn < 20 && (turn == 0 || count_ones().is_error()); ++turn) {
    fill(20);
    indexer().step(1);
  }
  EXPECT_EQ(count_ones(), counted(20));
}

TEST_F(IndexerTest, UndoneFlush_KeepsDefinitionsAndDocuments) {
  create("i");
  fill(5);
  settle();
  const std::uint64_t before = machine.state().digest_of_data();
  const char* script = "redis.call('flushall') redis.call('setrange', 'k', 2e6, 'x')";
  EXPECT_TRUE(machine.run({"EVAL", script, "0"}).is_error());
  EXPECT_EQ(machine.state().digest_of_data(), before);
  settle();
  EXPECT_EQ(count_ones(), counted(5));
}

TEST_F(IndexerTest, Snapshot_HasDefinitionsButNoPostings) {
  create("i");
  machine.run({"FT.ALIASADD", "a", "i"});
  fill(5);
  const std::uint64_t digest = machine.state().digest();
  settle();
  StateBuilder builder;
  machine.state().begin_snapshot();
  for (std::string chunk; !(chunk = machine.state().next_state_chunk(1000)).empty();)
    ASSERT_TRUE(builder.add(chunk));
  machine.state() = builder.finish().value();
  EXPECT_EQ(machine.state().digest(), digest);
  EXPECT_TRUE(count_ones("a").is_error(resp::ErrorCode::kLoading));
  settle();
  EXPECT_EQ(count_ones("a"), counted(5));
}

TEST_F(IndexerTest, LongSearch_KeepsItsMoment) {
  create("i");
  fill(300);
  settle();
  const std::vector<std::string_view> words{"FT.SEARCH", "i", "@n:[1 1]", "LIMIT", "0", "0"};
  DetachedRead detached;
  EXPECT_EQ(machine.state().read(parse_call(words), {}, 1, detached), kNull);
  ASSERT_TRUE(detached);
  machine.run({"FLUSHALL"});
  settle();
  EXPECT_EQ(detached.execute(), counted(300));
}

TEST_F(IndexerTest, HeapIsFull_GivesUpOnlyTheNewIndexUntilThereIsRoom) {
  create("i");
  fill(50);
  settle();
  create("new");
  indexer().step(1);
  const Indexer::Memory full{.limit_bytes = 1000, .data_bytes = 900, .heap_bytes = 1001};
  EXPECT_TRUE(indexer().limit_memory(full).contains("'new'"));
  settle();
  EXPECT_EQ(indexer().limit_memory(full), "");
  EXPECT_TRUE(count_ones("new").is_error(resp::ErrorCode::kOutOfMemory));
  EXPECT_EQ(count_ones(), counted(50));

  machine.run({"DEL", "d:0"});
  settle();
  indexer().limit_memory({.limit_bytes = 1 << 30});
  settle();
  EXPECT_EQ(count_ones("new"), counted(49));
}

TEST_F(IndexerTest, TooManyAliases_ChangesNothing) {
  create("i");
  for (std::size_t i = 0; i < IndexDefinitions::kCountMax; ++i)
    ASSERT_EQ(machine.run({"FT.ALIASADD", std::to_string(i), "i"}), kOk);
  EXPECT_TRUE(machine.run({"FT.ALIASADD", "further", "i"}).is_error());
  EXPECT_EQ(machine.state().index_definitions().aliases().size(), IndexDefinitions::kCountMax);
}

}  // namespace
}  // namespace holdfast::kv
