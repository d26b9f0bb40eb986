// Tests what the state machine does with the elements that pops have taken.

#include "kv/store/holds.hpp"

#include "kv/listener.hpp"
#include "kv/snapshots.hpp"
#include "sim/state_checks.hpp"

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kProcess = 77;

Words as_pop(std::uint64_t number, const Words& words, std::uint64_t note = 1) {
  const Pop::Bytes marker = Pop{NodeId(1), kProcess, number, note}.encoded();
  Words marked{"|pop", {marker.data(), marker.size()}};
  marked.insert(marked.end(), words.begin(), words.end());
  return marked;
}

Words returning(NumberSet::Run unsent = {1, UINT64_MAX}, std::uint64_t serial = 1) {
  return Settlement{.process = kProcess, .note = {serial, NumberSet(unsent)}}.words();
}

class HoldsTest : public testing::Test {
 protected:
  HoldsTest() { machine.raise_rules(); }

  // Returns the elements of the key `q` as one text, with the scores of a sorted set.
  std::string contents(const std::string& database = "0") {
    Words in_database = database == "0" ? Words() : Words{"|db", database};
    const auto run = [&](const Words& words) {
      Words whole = in_database;
      whole.insert(whole.end(), words.begin(), words.end());
      return machine.run(whole);
    };
    constexpr const char* kScript = R"(
        local reads = {list = {'lrange', 'q', 0, -1}, set = {'sort', 'q', 'alpha'},
                       zset = {'zrange', 'q', 0, -1, 'withscores'}}
        local type = redis.call('type', 'q').ok
        if not reads[type] then return type end
        return table.concat(redis.call(unpack(reads[type])), ' '))";
    return std::string(std::get<Reply::Bulk>(run({"EVAL", kScript, "0"}).value).bytes.view());
  }
  const Holds& holds() { return machine.state().holds(); }

  Machine machine;
};

struct HoldCase {
  Words fill;
  Words pop;
  std::vector<Words> meanwhile;
  std::string afterwards;
};

const Words kThreeInList{"RPUSH", "q", "a", "b", "c"};
const Words kOneInList{"RPUSH", "q", "a"};
const Words kOneInSet{"SADD", "q", "a"};
const Words kScored{"ZADD", "q", "1", "a", "2", "b", "3", "c"};

TEST_F(HoldsTest, PopIsReturned_TheKeyIsAsIfItHadNotHappened) {
  const std::vector<HoldCase> cases{
      {kThreeInList, {"LPOP", "q"}, {}, "a b c"},
      {kThreeInList, {"RPOP", "q", "2"}, {}, "a b c"},
      {kThreeInList, {"LPOP", "q", "9"}, {}, "a b c"},
      {kThreeInList, {"LMPOP", "2", "none", "q", "RIGHT", "COUNT", "2"}, {}, "a b c"},
      {kThreeInList, {"BLPOP", "none", "q", "0"}, {{"LPUSH", "q", "x"}}, "a x b c"},
      {kThreeInList, {"BRPOP", "q", "0"}, {{"LPUSH", "q", "x"}}, "x a b c"},
      {kThreeInList, {"BLMPOP", "0", "1", "q", "LEFT"}, {{"LPOP", "q"}}, "a c"},
      {{"SADD", "q", "a", "b"}, {"SPOP", "q"}, {}, "a b"},
      {{"SADD", "q", "a", "b"}, {"SPOP", "q", "2"}, {kOneInSet}, "a b"},
      {kScored, {"ZPOPMIN", "q", "2"}, {}, "a 1 b 2 c 3"},
      {kScored, {"ZPOPMAX", "q"}, {}, "a 1 b 2 c 3"},
      {kScored, {"ZMPOP", "1", "q", "MAX", "COUNT", "9"}, {}, "a 1 b 2 c 3"},
      {kScored, {"BZPOPMIN", "q", "0"}, {{"ZADD", "q", "9", "a"}}, "b 2 c 3 a 9"},
      {kScored, {"BZPOPMAX", "q", "0"}, {}, "a 1 b 2 c 3"},
      {kScored, {"BZMPOP", "0", "1", "q", "MIN"}, {}, "a 1 b 2 c 3"},
      // These remove the key, whether it is empty or not.
      {kThreeInList, {"LPOP", "q"}, {{"DEL", "q"}}, "none"},
      {kOneInList, {"LPOP", "q"}, {{"DEL", "q"}, {"RPUSH", "q", "x"}}, "x"},
      {kOneInList, {"LPOP", "q"}, {{"UNLINK", "other", "q"}}, "none"},
      {kOneInList, {"LPOP", "q"}, {as_transaction({{"DEL", "q"}})}, "none"},
      {kOneInList, {"LPOP", "q"}, {{"SET", "q", "x"}, {"GETDEL", "q"}}, "none"},
      {kOneInList, {"LPOP", "q"}, {{"HSET", "q", "f", "v"}}, "hash"},
      {kOneInList, {"LPOP", "q"}, {{"RPUSH", "new", "x"}, {"RENAME", "new", "q"}}, "x"},
      {kThreeInList, {"LPOP", "q"}, {{"RENAME", "q", "elsewhere"}}, "none"},
      {kThreeInList, {"LPOP", "q"}, {{"MOVE", "q", "1"}}, "none"},
      {kOneInList, {"LPOP", "q"}, {{"FLUSHDB"}}, "none"},
      {kOneInList, {"LPOP", "q"}, {{"FLUSHALL"}}, "none"},
      {kOneInList, {"LPOP", "q"}, {{"|db", "1", "FLUSHDB"}}, "a"},
      {kOneInList, {"LPOP", "q"}, {{"EXPIRE", "q", "0"}}, "none"},
      {kOneInSet, {"SPOP", "q"}, {{"SUNIONSTORE", "q", "none"}}, "none"},
      // These would have removed the element.
      {kOneInSet, {"SPOP", "q"}, {{"SREM", "q", "x", "a"}}, "none"},
      {kOneInSet, {"SPOP", "q"}, {{"SREM", "q", "x"}}, "a"},
      {kScored, {"ZPOPMIN", "q", "2"}, {{"ZREM", "q", "a"}}, "b 2 c 3"},
      {kScored, {"ZPOPMIN", "q", "2"}, {{"ZREMRANGEBYSCORE", "q", "(1", "2"}}, "a 1 c 3"},
      {kScored, {"ZPOPMIN", "q", "2"}, {{"ZREMRANGEBYLEX", "q", "-", "(b"}}, "b 2 c 3"},
      {kScored, {"ZPOPMAX", "q", "3"}, {{"ZREMRANGEBYRANK", "q", "0", "-1"}}, "none"},
      {kScored, {"ZPOPMAX", "q"}, {{"ZREMRANGEBYRANK", "q", "0", "0"}}, "b 2 c 3"},
      {kThreeInList, {"LPOP", "q", "2"}, {{"LREM", "q", "0", "a"}}, "b c"},
      {{"RPUSH", "q", "a", "a"}, {"LPOP", "q"}, {{"LREM", "q", "1", "a"}}, "a"},
      {kOneInList, {"LPOP", "q"}, {{"LTRIM", "q", "1", "0"}}, "none"},
      {kThreeInList, {"RPOP", "q"}, {{"LTRIM", "q", "0", "1"}}, "a b"},
      {kThreeInList, {"RPOP", "q", "3"}, {{"LTRIM", "q", "0", "1"}}, "a b"},
      {kThreeInList, {"LPOP", "q", "3"}, {{"LTRIM", "q", "1", "-1"}}, "b c"},
      {kScored, {"ZPOPMIN", "q", "3"}, {{"ZREMRANGEBYRANK", "q", "0", "0"}}, "b 2 c 3"},
      {kOneInList, {"LPOP", "q"}, {{"EXPIRE", "q", "0", "XX"}}, "a"},
      {kOneInList, {"LPOP", "q"}, {{"EXPIRE", "q", "9"}, {"EXPIRE", "q", "0", "XX"}}, "none"},
      {kThreeInList, {"RPOP", "q"}, {{"LTRIM", "q", "0", "99"}}, "a b c"},
      {kThreeInList, {"LPOP", "q"}, {{"LTRIM", "q", "0", "0"}}, "a b"},
  };
  for (const auto& [fill, pop, meanwhile, afterwards] : cases) {
    SCOPED_TRACE(testing::PrintToString(pop) + testing::PrintToString(meanwhile));
    machine.run({"FLUSHALL"});
    machine.run(fill);
    EXPECT_FALSE(machine.run(as_pop(1, pop)).is_error());
    EXPECT_FALSE(holds().empty());
    for (const Words& command : meanwhile) EXPECT_FALSE(machine.run(command).is_error());
    machine.run(returning());
    EXPECT_EQ(contents(), afterwards);
    EXPECT_TRUE(holds().empty());
    EXPECT_EQ(holds().bytes(), 0U);
  }
}

TEST_F(HoldsTest, SettlementNamesSomePops_EachHasItsOwnFate) {
  machine.run({"RPUSH", "q", "sent", "returned", "open", "in doubt"});
  for (std::uint64_t number = 1; number <= 4; ++number)
    machine.run(as_pop(number, {"LPOP", "q"}, number == 4 ? 6 : 5));
  const Words settlement = Settlement{kProcess, NumberSet({3, 3}), {5, NumberSet({2, 9})}}.words();
  machine.run(settlement);
  machine.run(settlement);
  EXPECT_EQ(contents(), "returned");
  EXPECT_EQ(machine.state().removals().pops_returned, 1U);
  EXPECT_EQ(machine.state().removals().pops_in_doubt, 1U);
  machine.run(returning({1, 9}, 9));
  EXPECT_EQ(contents(), "open returned");
}

TEST_F(HoldsTest, PopInASessionTransactionOrScript_IsNotHeld) {
  machine.run({"RPUSH", "q", "a", "b", "c", "d"});
  machine.run(as_pop(1, {"ONCE", std::to_string(machine.open_session()), "1", "LPOP", "q"}));
  machine.run(as_transaction({{"LPOP", "q"}}));
  machine.run({"EVAL", "return redis.call('lpop', 'q')", "0"});
  EXPECT_TRUE(machine.run(as_pop(2, {"LMOVE", "q", "other", "LEFT", "LEFT"})).is_error());
  EXPECT_TRUE(holds().empty());
  EXPECT_EQ(contents(), "d");
}

TEST_F(HoldsTest, KeyHadAnExpiry_ItReturnsWithItUnlessThatHasPassed) {
  for (const std::uint64_t waited_ms : {4000U, 5000U}) {
    machine.run({"DEL", "q"});
    machine.run(kOneInList);
    machine.run({"PEXPIRE", "q", "5000"});
    machine.run(as_pop(1, {"LPOP", "q"}));
    machine.now_ms += waited_ms;
    machine.run(returning());
    EXPECT_EQ(machine.run({"PTTL", "q"}), n(waited_ms == 4000 ? 1000 : -2));
  }
}

TEST_F(HoldsTest, ExpiryChangesMeanwhile_TheHoldFollowsIt) {
  machine.run(kThreeInList);
  machine.run(as_pop(1, {"LPOP", "q"}));
  machine.run({"PEXPIRE", "q", "100"});
  machine.now_ms += 100;
  machine.run({"RPUSH", "q", "x"});
  machine.run(returning());
  EXPECT_EQ(contents(), "x");

  machine.run({"PEXPIRE", "q", "100"});
  machine.run(as_pop(2, {"LPOP", "q"}));
  machine.run({"PERSIST", "q"});
  machine.now_ms += 100;
  machine.run(returning());
  EXPECT_EQ(contents(), "x");
}

TEST_F(HoldsTest, DatabasesAreSwapped_TheElementFollowsItsKey) {
  machine.run(kThreeInList);
  machine.run(as_pop(1, {"LPOP", "q"}));
  machine.run({"SWAPDB", "0", "1"});
  machine.run(returning());
  EXPECT_EQ(contents("1"), "a b c");
  EXPECT_EQ(contents(), "none");
}

TEST_F(HoldsTest, DeleteIsUndone_TheElementStillReturns) {
  machine.run(kThreeInList);
  machine.run(as_pop(1, {"LPOP", "q"}));
  machine.run({"|configure", "max-work-ms", "10"});
  const std::uint64_t digest = sim::digest_of_data(machine.state());
  constexpr const char* kScript =
      "redis.call('pexpire', 'q', 1) redis.call('swapdb', 0, 1) redis.call('flushall') "
      "while true do end";
  EXPECT_TRUE(machine.run({"EVAL", kScript, "0"}).is_error());
  EXPECT_EQ(sim::digest_of_data(machine.state()), digest);
  machine.now_ms += 100;
  machine.run(returning());
  EXPECT_EQ(contents(), "a b c");
}

TEST_F(HoldsTest, StoreIsFull_AReturnIsNotRefused) {
  machine.run(kThreeInList);
  machine.run(as_pop(1, {"LPOP", "q"}));
  machine.memory = MemoryBudget{.maxmemory = 1, .footprint_max = 0};
  EXPECT_EQ(first_word(error_of(machine.run({"RPUSH", "q", std::string(1000, 'x')}))), "OOM");
  machine.run(returning());
  EXPECT_EQ(machine.run({"LLEN", "q"}), n(3));
}

TEST_F(HoldsTest, Snapshot_HasTheHoldsAndTestimonies) {
  machine.run(kScored);
  machine.run(as_pop(1, {"ZPOPMIN", "q", "2"}));
  const std::uint64_t without_testimony = digest_of(snapshot_of(machine.state())).value();
  EXPECT_EQ(without_testimony, machine.state().digest());
  const PopNote note{4, NumberSet({2, UINT64_MAX})};
  machine.run(Testimony{kProcess, note}.words());
  machine.run(Testimony{kProcess, {3, {}}}.words());

  auto loaded = state_from(snapshot_of(machine.state()));
  ASSERT_TRUE(loaded.has_value());
  EXPECT_EQ(loaded->digest(), machine.state().digest());
  EXPECT_EQ(loaded->holds().encoded(), holds().encoded());
  EXPECT_EQ(loaded->holds().bytes(), holds().bytes());
  EXPECT_EQ(loaded->testimonies().note_of(kProcess), note);
}

TEST_F(HoldsTest, MalformedSettlement_ChangesNothing) {
  machine.run(kThreeInList);
  machine.run(as_pop(1, {"LPOP", "q"}));
  for (std::size_t at = 1; at <= 3; ++at) {
    Words words = returning();
    words[at] += "x";
    EXPECT_TRUE(machine.run(words).is_error());
  }
  EXPECT_FALSE(holds().empty());
}

TEST(HoldsUnderOlderRules, MarkedPop_IsRefused) {
  Machine machine;
  machine.raise_rules(feature::kTiering.since);
  machine.run(kThreeInList);
  EXPECT_TRUE(machine.run(as_pop(1, {"LPOP", "q"})).is_error());
  EXPECT_EQ(machine.run({"LLEN", "q"}), n(3));
}

TEST(ReturnedElement, Listeners_SeeAPush) {
  expect_events({{{"RPUSH", "l", "a"}, "rpush l"},
                 {{"SADD", "s", "a"}, "sadd s"},
                 {{"ZADD", "z", "1", "a"}, "zadd z"},
                 {as_pop(1, {"LPOP", "l"}), "lpop l, del l"},
                 {as_pop(2, {"SPOP", "s"}), "spop s, del s"},
                 {as_pop(3, {"ZPOPMIN", "z"}), "zpopmin z, del z"},
                 {returning(), "lpush l, sadd s, zadd z"}});
}

}  // namespace
}  // namespace holdfast::kv
