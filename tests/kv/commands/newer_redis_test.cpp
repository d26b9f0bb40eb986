#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/checksum.hpp"
#include "kv/machine.hpp"

// Tests replies in which Redis 8 and Valkey 9 differ from Redis 7.0. The expected replies are
// hard-coded, because the comparison with real servers needs those versions to be installed.

namespace holdfast::kv {
namespace {

class NewerRedis : public testing::Test {
 protected:
  NewerRedis() {
    machine.raise_rules();
    older.raise_rules(feature::kRedis8Replies.since - 1);
  }

  void run_in_both(const Words& words) {
    EXPECT_FALSE(machine.run(words).is_error()) << words[0];
    EXPECT_FALSE(older.run(words).is_error()) << words[0];
  }
  // Creates the stream s with the ids 1-0 to `count`-0, and the group g, which reads `delivered`
  // entries.
  void make_stream(int count, int delivered) {
    for (int id = 1; id <= count; ++id) run_in_both({"XADD", "s", std::to_string(id), "f", "v"});
    run_in_both({"XGROUP", "CREATE", "s", "g", "0"});
    deliver("g", delivered);
  }
  void deliver(const std::string& group, int count) {
    run_in_both(
        {"XREADGROUP", "GROUP", group, "c", "COUNT", std::to_string(count), "STREAMS", "s", ">"});
  }
  static Reply of_first_group(const Machine& of, const std::string& name) {
    const Reply groups = of.read({"XINFO", "GROUPS", "s"});
    const auto& items = std::get<Reply::Map>(items_of(groups).at(0).value).items;
    return *std::next(std::ranges::find(items, b(name)));
  }
  static const Reply::Array& items_of(const Reply& reply) {
    return std::get<Reply::Array>(reply.value);
  }
  static std::string text_of(const Reply& reply) {
    return std::string(std::get<Reply::Bulk>(reply.value).bytes.view());
  }
  // Returns the ids in a reply of XRANGE or XPENDING.
  std::string ids_in(const Words& words) const {
    const Reply rows = machine.read(words);
    std::string ids;
    for (const Reply& row : items_of(rows)) ids += text_of(items_of(row).at(0)) + " ";
    return ids;
  }
  // Continues a SCAN from `cursor` for at most `pages` pages, and returns the next cursor. Counts
  // in `scanned` how often each key was returned.
  std::string scan(const Machine& of, std::string cursor, std::size_t pages) {
    do {
      const Reply page = of.read({"SCAN", cursor, "COUNT", "1"});
      cursor = text_of(items_of(page).at(0));
      longest_cursor = std::max(longest_cursor, cursor.size());
      for (const Reply& key : items_of(items_of(page).at(1))) ++scanned[text_of(key)];
    } while (cursor != "0" && --pages > 0);
    return cursor;
  }
  void add_keys(const std::string& prefix, int count) {
    Words words = {"MSET"};
    for (int i = 0; i < count; ++i) words.insert(words.end(), {prefix + std::to_string(i), "v"});
    run_in_both(words);
  }
  bool each_was_scanned_once() const {
    return std::ranges::all_of(scanned, [](const auto& key) { return key.second == 1; });
  }

  Machine machine;
  Machine older;
  std::map<std::string, int> scanned;
  std::size_t longest_cursor = 0;
};

TEST_F(NewerRedis, StreamTrimmedPastAGroup_LagCountsOnlyWhatIsLeft) {
  make_stream(10, 2);
  run_in_both({"XTRIM", "s", "MAXLEN", "3"});
  EXPECT_EQ(of_first_group(machine, "lag"), n(3));
  EXPECT_EQ(of_first_group(older, "lag"), n(8));
  deliver("g", 3);
  EXPECT_EQ(of_first_group(machine, "lag"), n(0));
  EXPECT_EQ(of_first_group(machine, "entries-read"), n(10));
  EXPECT_EQ(of_first_group(older, "entries-read"), n(5));
}

TEST_F(NewerRedis, StreamEmptiedBeforeAGroupHasReadIt_HasNoLag) {
  make_stream(5, 2);
  run_in_both({"XTRIM", "s", "MAXLEN", "0"});
  EXPECT_EQ(of_first_group(machine, "lag"), n(0));
  EXPECT_EQ(of_first_group(older, "lag"), n(3));
}

TEST_F(NewerRedis, GroupReadsPastADeletedEntry_HasNoLagAtTheEnd) {
  make_stream(5, 2);
  run_in_both({"XDEL", "s", "3"});
  deliver("g", 2);
  EXPECT_EQ(of_first_group(machine, "lag"), n(0));
  EXPECT_EQ(of_first_group(older, "lag"), n(1));
}

TEST_F(NewerRedis, TrimmingWithDelref_AlsoRemovesThePendingEntries) {
  make_stream(5, 4);
  EXPECT_EQ(machine.run({"XTRIM", "s", "MAXLEN", "4", "KEEPREF"}), n(1));
  EXPECT_EQ(machine.run({"XTRIM", "s", "DELREF", "MINID", "~", "3"}), n(1));
  EXPECT_EQ(machine.run({"XADD", "s", "DELREF", "MAXLEN", "3", "6", "f", "v"}), b("6-0"));
  EXPECT_EQ(ids_in({"XRANGE", "s", "-", "+"}), "4-0 5-0 6-0 ");
  EXPECT_EQ(ids_in({"XPENDING", "s", "g", "-", "+", "9"}), "1-0 4-0 ");
  EXPECT_EQ(error_of(older.run({"XTRIM", "s", "MAXLEN", "4", "DELREF"})), "ERR syntax error");
}

TEST_F(NewerRedis, TrimmingWithAcked_PassesOverEntriesThatAGroupNeeds) {
  make_stream(8, 7);
  run_in_both({"XGROUP", "CREATE", "s", "h", "0"});
  deliver("h", 6);
  run_in_both({"XACK", "s", "g", "2", "3", "4", "5", "6", "7"});
  run_in_both({"XACK", "s", "h", "1", "2", "3", "5", "6"});
  EXPECT_EQ(machine.run({"XTRIM", "s", "MAXLEN", "5", "ACKED"}), n(3));
  EXPECT_EQ(ids_in({"XRANGE", "s", "-", "+"}), "1-0 4-0 6-0 7-0 8-0 ");
  EXPECT_EQ(machine.run({"XTRIM", "s", "MINID", "6", "ACKED"}), n(0));
  EXPECT_EQ(machine.run({"XADD", "s", "ACKED", "MAXLEN", "~", "0", "9", "f", "v"}), b("9-0"));
  EXPECT_EQ(ids_in({"XRANGE", "s", "-", "+"}), "1-0 4-0 7-0 8-0 9-0 ");
  EXPECT_EQ(error_of(machine.run({"XTRIM", "s", "MAXLEN", "0", "ACKED", "DELREF"})),
            "ERR syntax error");
}

TEST_F(NewerRedis, DeletionWithThePolicyAfterTheIds_IsAccepted) {
  make_stream(2, 1);
  const Words words = {"XDELEX", "s", "IDS", "1", "1", "ACKED"};
  EXPECT_EQ(machine.run(words), Reply::array({n(2)}));
  EXPECT_TRUE(older.run(words).is_error());
}

TEST_F(NewerRedis, DeletionWithAckedOfAnIdThatAGroupMayStillGet_SaysThatItIsNeeded) {
  make_stream(2, 1);
  const Words words = {"XDELEX", "s", "ACKED", "IDS", "1", "9"};
  EXPECT_EQ(machine.run(words), Reply::array({n(2)}));
  EXPECT_EQ(older.run(words), Reply::array({n(-1)}));
}

TEST_F(NewerRedis, FieldThatIsDeletedTwice_IsReturnedOnce) {
  for (const Words& words : {Words{"HGETDEL", "h", "FIELDS", "2", "f", "f"},
                             {"HGETEX", "h", "PXAT", "1", "FIELDS", "2", "f", "f"}}) {
    run_in_both({"HSET", "h", "f", "v"});
    EXPECT_EQ(machine.run(words), Reply::array({b("v"), kNull}));
    EXPECT_EQ(older.run(words), Reply::array({b("v"), b("v")}));
  }
}

TEST_F(NewerRedis, ApproximateCapOfLargeEntries_IsExceededByLessThanANode) {
  for (const std::size_t bytes : {100u, 1000u, 5000u}) {
    run_in_both({"DEL", "s"});
    for (int i = 0; i < 90; ++i) {
      run_in_both({"XADD", "s", "MAXLEN", "~", "2", "*", "f", std::string(bytes, 'x')});
      const auto length = std::get<std::int64_t>(machine.read({"XLEN", "s"}).value);
      ASSERT_GE(length, std::min(i + 1, 2));
      ASSERT_LE(length, static_cast<std::int64_t>(2 + 4096 / bytes));
    }
    EXPECT_EQ(older.read({"XLEN", "s"}), n(90));
  }
}

TEST_F(NewerRedis, ScanOfManySlotsAndALargeOne_HasCursorsThatLuaPrintsExactly) {
  add_keys("key", 300);
  add_keys("{tag}", 600);
  EXPECT_EQ(scan(machine, "0", 2000), "0");
  EXPECT_EQ(scanned.size(), 900u);
  EXPECT_TRUE(each_was_scanned_once());
  EXPECT_LE(longest_cursor, 14u);
}

TEST_F(NewerRedis, KeysThatShareACursor_AreOnOnePage) {
  std::map<std::uint64_t, std::string> by_cursor;
  for (int i = 0, pairs = 0; pairs < 3; ++i) {
    const std::string key = "{tag}" + std::to_string(i);
    const auto [other, is_new] = by_cursor.emplace(checksum(key) >> 40, key);
    if (is_new) continue;
    machine.run({"MSET", key, "v", other->second, "v"});
    ++pairs;
  }
  EXPECT_EQ(scan(machine, "0", 10), "0");
  EXPECT_EQ(scanned.size(), 6u);
  EXPECT_TRUE(each_was_scanned_once());
}

TEST_F(NewerRedis, RulesRaisedDuringAScan_EachKeyIsReturnedOnce) {
  add_keys("key", 100);
  add_keys("{tag}", 100);
  for (const std::size_t pages : {1u, 50u, 100u, 150u}) {
    scanned.clear();
    EXPECT_EQ(scan(machine, scan(older, "0", pages), 1000), "0");
    EXPECT_EQ(scanned.size(), 200u);
    EXPECT_TRUE(each_was_scanned_once());
  }
}

TEST_F(NewerRedis, EmptyOrNegativeCursor_IsRefused) {
  for (Words words : {Words{"SCAN"}, {"HSCAN", "k"}, {"SSCAN", "k"}, {"ZSCAN", "k"}}) {
    words.emplace_back();
    for (const char* cursor : {"", "-1"}) {
      words.back() = cursor;
      EXPECT_EQ(error_of(machine.run(words)), "ERR invalid cursor");
      EXPECT_FALSE(older.run(words).is_error());
    }
  }
}

TEST_F(NewerRedis, NewerBitOperations_TreatShortValuesAsZeros) {
  run_in_both({"MSET", "x", "\x0f\x0f", "y", "\x33", "z", "\x15\x01\x07"});
  const std::map<std::string, std::string> results = {{"DIFF", {"\x08\x0e\x00", 3}},
                                                      {"DIFF1", {"\x30\x00\x07", 3}},
                                                      {"ANDOR", {"\x07\x01\x00", 3}},
                                                      {"ONE", "\x28\x0e\x07"}};
  for (const auto& [operation, result] : results) {
    EXPECT_EQ(machine.run({"BITOP", operation, "to", "x", "y", "z"}), n(3));
    EXPECT_EQ(machine.read({"GET", "to"}), b(result)) << operation;
    EXPECT_EQ(error_of(older.run({"BITOP", operation, "to", "x", "y"})), "ERR syntax error");
  }
  EXPECT_EQ(error_of(machine.run({"BITOP", "diff1", "to", "x"})),
            "ERR BITOP DIFF1 must be called with at least two source keys.");
}

TEST_F(NewerRedis, WrongRangeOfBitsInAMissingKey_IsRefused) {
  for (const Words& words : {Words{"BITCOUNT", "k", "0", "x"},
                             {"BITCOUNT", "k", "-1", "-2", "WORD"},
                             {"BITPOS", "k", "0", "x"}}) {
    EXPECT_TRUE(machine.run(words).is_error());
    EXPECT_EQ(older.run(words), n(0));
  }
}

TEST_F(NewerRedis, SortOfAnEmptyElement_IsRefused) {
  run_in_both({"RPUSH", "l", ""});
  for (const char* name : {"SORT", "SORT_RO"}) {
    EXPECT_TRUE(machine.run({name, "l"}).is_error());
    EXPECT_EQ(older.run({name, "l"}), Reply::array({b("")}));
  }
}

TEST_F(NewerRedis, LargeWholeScore_HasAllItsDigitsInScriptsAndScans) {
  run_in_both({"ZADD", "z", "1700000000000000000", "m"});
  const Words script = {"EVAL", "return redis.call('zscore', 'z', 'm')", "0"};
  EXPECT_EQ(machine.run(script), b("1700000000000000000"));
  EXPECT_EQ(older.run(script), b("1.7e+18"));
  const auto page = [](const char* score) {
    return Reply::array({b("0"), Reply::array({b("m"), b(score)})});
  };
  EXPECT_EQ(machine.run({"ZSCAN", "z", "0"}), page("1700000000000000000"));
  EXPECT_EQ(older.run({"ZSCAN", "z", "0"}), page("1.7e+18"));
}

TEST_F(NewerRedis, NewMemberIncrementedByNegativeZero_RepliesWithIt) {
  EXPECT_EQ(machine.run({"ZINCRBY", "z", "-0", "m"}), Reply::number(-0.0));
  EXPECT_EQ(older.run({"ZINCRBY", "z", "-0", "m"}), Reply::number(0));
}

}  // namespace
}  // namespace holdfast::kv
