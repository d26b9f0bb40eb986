#include "kv/index/indexer.hpp"

#include <set>

#include "base/prng.hpp"
#include "kv/index/index_reads.hpp"
#include "kv/machine.hpp"
#include "kv/machine/state_builder.hpp"
#include "resp/errors.hpp"
#include "sim/state_checks.hpp"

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
    if (turn < 600 || prng.below(8) == 0) {
      machine.run({"HSET", key, "n", is_one ? "1" : "2"});
      ones.erase(key);
      if (is_one) ones.insert(key);
    }
    if (turn == 500) create("i");
    if (turn == 510) create("late");  // while the indexer's scan is partway through a slot
    indexer().step(prng.below(2) == 0 ? 1 : 20'000);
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

// Each turn writes two documents, and gives the indexer too small a budget to keep up. A search
// must still finish. It must see all documents written before its start, and both or neither of the
// documents of each later turn.
TEST_F(IndexerTest, WritesThatOutrunTheIndex_SearchSeesAMomentSinceItsStart) {
  machine.run({"FT.CREATE", "i", "SCHEMA", "n", "NUMERIC", "t", "TEXT"});
  settle();
  const std::vector<std::string_view> words{"FT.SEARCH", "i", "@n:[1 1]", "LIMIT", "0", "0"};
  Call search = parse_call(words);
  std::size_t written = 0;
  const auto turn = [&] {
    for (int i = 0; i < 2; ++i)
      machine.run({"HSET", std::to_string(written++), "n", "1", "t", "a b c d e f g h"});
    indexer().step(5000);
  };
  for (int i = 0; i < 5; ++i) turn();
  search.indexer_turn = indexer().turn();
  const std::size_t least = written;
  while (machine.state().awaits_indexer(search) && written < 2000) turn();

  DetachedRead never;
  const Reply reply = machine.state().read(search, {}, UINT64_MAX, never);
  std::size_t seen = least;
  while (seen < written && reply != counted(seen)) seen += 2;
  EXPECT_LT(seen, written);
  EXPECT_TRUE(count_ones().is_error(resp::ErrorCode::kLoading));
}

TEST_F(IndexerTest, ManyIndexesOfALongText_ShareTheWorkOfATurn) {
  std::string text;
  for (int i = 0; i < 800; ++i) text += "w" + std::to_string(i) + " ";
  create("i");
  for (int i = 0; i < 12; ++i)
    machine.run({"FT.CREATE", "t" + std::to_string(i), "SCHEMA", "t", "TEXT"});
  settle();
  machine.run({"HSET", "d:1", "t", text, "n", "1"});
  const std::uint64_t written_in = indexer().turn();
  int turns = 0;
  int turns_without_the_number = 0;
  for (; !indexer().have_read({0, "d:1"}, written_in); ++turns) {
    indexer().step(100'000);
    turns_without_the_number += count_ones() == counted(1) ? 0 : 1;
  }
  EXPECT_GE(turns, 12 * 2);
  EXPECT_LE(turns_without_the_number, 13);
  EXPECT_FALSE(indexer().has_work());
}

TEST_F(IndexerTest, DuringAlter_OnlyTheNewFieldsWait) {
  create("i");
  fill(50);
  settle();
  machine.run({"FT.ALTER", "i", "SCHEMA", "ADD", "t", "TEXT"});
  machine.run({"FT.ALTER", "i", "SCHEMA", "ADD", "g", "TAG"});
  machine.run({"HSET", "d:new", "n", "1", "t", "word"});
  indexer().step(10'000);
  EXPECT_EQ(count_ones(), counted(51));
  const std::vector<std::vector<std::string_view>> waiting{
      {"FT.SEARCH", "i", "word"},
      {"FT.SEARCH", "i", "@g:{x}"},
      {"FT.SEARCH", "i", "*", "SORTBY", "t"},
      {"FT.AGGREGATE", "i", "*", "GROUPBY", "1", "@g"},
      {"FT.TAGVALS", "i", "g"}};
  for (const auto& words : waiting)
    EXPECT_TRUE(machine.state().awaits_indexer(parse_call(words))) << words[2];
  settle();
  EXPECT_EQ(machine.read({"FT.SEARCH", "i", "word", "LIMIT", "0", "0"}), counted(1));
}

TEST_F(IndexerTest, UndoneFlush_KeepsDefinitionsAndDocuments) {
  create("i");
  fill(5);
  settle();
  const std::uint64_t before = sim::digest_of_data(machine.state());
  const char* script = "redis.call('flushall') redis.call('setrange', 'k', 2e6, 'x')";
  EXPECT_TRUE(machine.run({"EVAL", script, "0"}).is_error());
  EXPECT_EQ(sim::digest_of_data(machine.state()), before);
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

TEST_F(IndexerTest, SearchThatTurnsOutSlow_GoesOnInTheNextLanes) {
  create("i");
  fill(3000);
  settle();
  std::string slow;
  for (int i = 1; i < 6000; ++i) slow += "@n:[0 " + std::to_string(i) + "] ";
  const auto detach = [&](std::string_view query) {
    const std::vector<std::string_view> words{"FT.SEARCH", "i", query, "LIMIT", "0", "0"};
    DetachedRead detached;
    machine.state().read(parse_call(words), {}, 1, detached);
    return detached;
  };
  EXPECT_EQ(lane_of(detach("@n:[1 1]").work), 0U);
  DetachedRead next = detach(slow);
  while (lane_of(next.work) + 1 < kLanes) {
    const DetachedRead failed = std::move(next);
    ASSERT_EQ(failed.execute(), kNull);
    next = std::move(*failed.longer);
    ASSERT_GT(lane_of(next.work), lane_of(failed.work));
  }
  EXPECT_EQ(next.execute(), counted(3000));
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

TEST_F(IndexerTest, HigherLimitForKeptIndexes_SparesThoseOfTheStartButNoNewOne) {
  Indexer::Memory full{
      .limit_bytes = 1000, .kept_bytes_max = 2000, .data_bytes = 1500, .heap_bytes = 1600};
  fill(50);
  create("i");
  indexer().step(1);
  EXPECT_EQ(indexer().limit_memory(full), "");
  indexer().note_caught_up();
  settle();
  EXPECT_EQ(indexer().limit_memory(full), "");

  create("new");
  indexer().step(1);
  EXPECT_TRUE(indexer().limit_memory(full).contains("'new'"));
  settle();
  EXPECT_EQ(indexer().limit_memory(full), "");
  EXPECT_EQ(count_ones(), counted(50));

  full.data_bytes = 2001;
  EXPECT_TRUE(indexer().limit_memory(full).contains("'i'"));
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
