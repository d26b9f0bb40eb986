#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "kv/machine.hpp"
#include "kv/request/transaction.hpp"
#include "kv/snapshots.hpp"
#include "kv/store/databases.hpp"

namespace holdfast::kv {
namespace {

// Returns the command as a node writes it if the client has selected this database.
Words in(std::uint32_t database, const Words& command) {
  const auto args = views(command);
  const LoggedWords placed({.words = args, .database = database});
  return {placed.words().begin(), placed.words().end()};
}

class DatabasesTest : public testing::Test {
 protected:
  DatabasesTest() { machine.raise_rules(); }

  Reply run(std::uint32_t database, const Words& command) {
    return machine.run(in(database, command));
  }
  Reply read(std::uint32_t database, const Words& command) const {
    return machine.read(in(database, command));
  }
  std::string version(std::uint32_t database, const std::string& key) const {
    const Reply reply = read(database, {std::string(kVersions), key});
    return std::to_string(std::get<std::int64_t>(std::get<Reply::Array>(reply.value)[0].value));
  }

  Machine machine;
};

TEST_F(DatabasesTest, EachHasItsOwnKeys) {
  EXPECT_EQ(run(0, {"SET", "k", "zero"}), kOk);
  EXPECT_EQ(run(3, {"SET", "k", "three"}), kOk);
  EXPECT_EQ(run(3, {"SET", "l", "three"}), kOk);
  EXPECT_EQ(read(0, {"GET", "k"}), b("zero"));
  EXPECT_EQ(read(3, {"GET", "k"}), b("three"));
  EXPECT_EQ(run(3, {"GET", "k"}), b("three"));
  EXPECT_EQ(read(2, {"GET", "k"}), kNull);
  EXPECT_EQ(read(900, {"GET", "k"}), kNull);
  EXPECT_EQ(read(0, {"DBSIZE"}), n(1));
  EXPECT_EQ(read(3, {"DBSIZE"}), n(2));
  EXPECT_EQ(read(0, {"KEYS", "*"}), Reply::array({b("k")}));
  EXPECT_EQ(read(0, {"SCAN", "0"}), Reply::array({b("0"), Reply::array({b("k")})}));
  EXPECT_EQ(read(2, {"SCAN", "0"}), Reply::array({b("0"), Reply::array({})}));
  EXPECT_EQ(read(2, {"RANDOMKEY"}), kNull);
  EXPECT_EQ(machine.state().key_count(), 3u);
}

TEST_F(DatabasesTest, FlushDb_EmptiesOneAndFlushAllEach) {
  for (const std::uint32_t database : {0, 1, 2}) run(database, {"SET", "k", "v"});
  EXPECT_EQ(run(1, {"FLUSHDB"}), kOk);
  EXPECT_EQ(read(0, {"DBSIZE"}), n(1));
  EXPECT_EQ(read(1, {"DBSIZE"}), n(0));
  EXPECT_EQ(read(2, {"DBSIZE"}), n(1));
  EXPECT_EQ(run(1, {"FLUSHALL"}), kOk);
  EXPECT_EQ(machine.state().key_count(), 0u);
}

TEST_F(DatabasesTest, Move_TakesTheExpiryAndNeverOverwrites) {
  run(0, {"SET", "k", "v", "PXAT", "2000000"});
  EXPECT_EQ(run(0, {"MOVE", "absent", "1"}), n(0));
  EXPECT_EQ(run(0, {"MOVE", "k", "1"}), n(1));
  EXPECT_EQ(read(0, {"EXISTS", "k"}), n(0));
  EXPECT_EQ(read(1, {"GET", "k"}), b("v"));
  EXPECT_EQ(read(1, {"PEXPIRETIME", "k"}), n(2'000'000));
  run(0, {"SET", "k", "other"});
  EXPECT_EQ(run(0, {"MOVE", "k", "1"}), n(0)) << "the key exists there";
  EXPECT_EQ(read(0, {"GET", "k"}), b("other"));
  EXPECT_EQ(error_of(run(1, {"MOVE", "k", "1"})),
            "ERR source and destination objects are the same");
  EXPECT_EQ(error_of(run(1, {"MOVE", "k", "-1"})), "ERR DB index is out of range");
  EXPECT_EQ(error_of(run(1, {"MOVE", "k", "x"})), "ERR value is not an integer or out of range");
}

TEST_F(DatabasesTest, Copy_WritesToTheNamedDatabase) {
  run(2, {"SET", "k", "v"});
  EXPECT_EQ(run(2, {"COPY", "k", "k", "DB", "0"}), n(1));
  EXPECT_EQ(read(0, {"GET", "k"}), b("v"));
  EXPECT_EQ(run(2, {"COPY", "k", "l"}), n(1));
  EXPECT_EQ(read(2, {"GET", "l"}), b("v")) << "without DB, the selected one";
  run(2, {"SET", "k", "w"});
  EXPECT_EQ(run(2, {"COPY", "k", "k", "DB", "0"}), n(0));
  EXPECT_EQ(run(2, {"COPY", "k", "k", "DB", "0", "REPLACE"}), n(1));
  EXPECT_EQ(read(0, {"GET", "k"}), b("w"));
  EXPECT_NE(error_of(run(2, {"COPY", "k", "k", "DB", "2"})), "(no error)");
}

TEST_F(DatabasesTest, SwapDb_ExchangesAllKeys) {
  run(0, {"SET", "k", "zero"});
  run(5, {"SET", "k", "five"});
  EXPECT_EQ(run(1, {"SWAPDB", "0", "5"}), kOk);
  EXPECT_EQ(read(0, {"GET", "k"}), b("five"));
  EXPECT_EQ(read(5, {"GET", "k"}), b("zero"));
  EXPECT_EQ(run(0, {"SWAPDB", "5", "9"}), kOk);
  EXPECT_EQ(read(5, {"DBSIZE"}), n(0));
  EXPECT_EQ(read(9, {"GET", "k"}), b("zero"));
  EXPECT_EQ(error_of(run(0, {"SWAPDB", "x", "1"})), "ERR invalid first DB index");
  EXPECT_EQ(error_of(run(0, {"SWAPDB", "1", "x"})), "ERR invalid second DB index");
  EXPECT_EQ(error_of(run(0, {"SWAPDB", "1", "-1"})), "ERR DB index is out of range");
}

// Clients use the revision as a fencing token, so it must not go back.
TEST_F(DatabasesTest, Revision_RisesWithSwapDb) {
  for (int i = 0; i < 5; ++i) run(0, {"SET", "k", "v"});
  run(1, {"SET", "k", "v"});
  const auto revision = [&] { return std::get<std::int64_t>(read(0, {"REVISION", "k"}).value); };
  const std::int64_t before = revision();
  run(0, {"SWAPDB", "0", "1"});
  const std::int64_t after = revision();
  EXPECT_GT(after, before);
  run(0, {"SET", "k", "v"});
  EXPECT_GT(revision(), after);
}

TEST_F(DatabasesTest, WatchedKey_IsThatOfItsDatabase) {
  run(1, {"SET", "k", "1"});
  TransactionWords words(2);
  words.watch("k", std::stoull(version(0, "k")));
  words.watch("k", std::stoull(version(1, "k")), 1);
  words.command(views({"INCR", "k"}), 1);
  run(2, {"SET", "k", "v"});
  EXPECT_EQ(machine.run(words.words()), Reply::array({n(2)}));
  EXPECT_EQ(machine.run(words.words()), Reply::null_array()) << "k has changed in database 1";
}

TEST_F(DatabasesTest, SwapDb_ChangesTheVersionsOfWatchedKeys) {
  run(0, {"SET", "k", "v"});
  const std::string before = version(0, "k");
  run(0, {"SWAPDB", "0", "1"});
  EXPECT_NE(version(0, "k"), before);
  EXPECT_NE(version(1, "k"), before);
  run(0, {"SWAPDB", "0", "1"});
  EXPECT_NE(version(0, "k"), before) << "the key was away in the meantime";
}

TEST_F(DatabasesTest, RepeatedRequest_MustBeInTheSameDatabase) {
  const std::string session = std::to_string(machine.open_session());
  const Words increment = {"ONCE", session, "1", "INCR", "k"};
  EXPECT_EQ(run(4, increment), n(1));
  EXPECT_EQ(run(4, increment), n(1));
  EXPECT_EQ(first_word(error_of(run(5, increment))), "REQUESTREUSED");
  EXPECT_EQ(read(5, {"EXISTS", "k"}), n(0));
}

TEST_F(DatabasesTest, ExpiredKeys_AreRemovedFromAll) {
  for (const std::uint32_t database : {0, 1, 2}) run(database, {"SET", "k", "v", "PX", "100"});
  EXPECT_EQ(machine.state().next_expiry_ms(), machine.now_ms + 100);
  machine.now_ms += 100;
  machine.run({"PERSIST", "absent"});
  EXPECT_EQ(machine.state().key_count(), 0u);
  EXPECT_EQ(machine.state().removals().keys_expired, 3u);
  EXPECT_EQ(machine.state().next_expiry_ms(), std::nullopt);
}

TEST(Databases, Advance_RemovesNoMoreKeysThanTheCount) {
  Databases databases;
  for (const std::uint32_t number : {0, 3}) {
    for (const char* key : {"a", "b", "c"}) databases[number].set(key, "v", 10);
  }
  databases.advance(10, 4);
  EXPECT_EQ(databases.size(), 2u);
  EXPECT_EQ(databases[0].size(), 0u);
}

// Another replica may have been built from a snapshot, which does not have the database.
TEST(Databases, Digest_IgnoresThoseThatWereNeverChanged) {
  Databases one;
  Databases other;
  for (Databases* databases : {&one, &other}) (*databases)[0].set("k", "v");
  one[7].erase("absent");
  EXPECT_EQ(one.digest(), other.digest());
  one[7].set("k", "v");
  other[6].set("k", "v");
  EXPECT_NE(one.digest(), other.digest());
}

TEST_F(DatabasesTest, Snapshot_HasTheDatabasesOfItsBeginning) {
  run(0, {"SET", "k", "zero"});
  run(3, {"SET", "k", "three"});
  run(3, {"DEL", "absent"});
  machine.state().begin_snapshot();
  run(0, {"SWAPDB", "0", "3"});
  run(3, {"SET", "k", "changed"});
  run(0, {"FLUSHDB"});
  run(4, {"SET", "k", "new"});
  auto built = state_from(remaining_chunks(machine.state(), 1));
  ASSERT_TRUE(built);
  EXPECT_EQ(built->key_count(), 2u);
  EXPECT_EQ(built->read(views({"GET", "k"})), b("zero"));
  EXPECT_EQ(built->read(views(in(3, {"GET", "k"}))), b("three"));
}

TEST(Rules, FirstRules_ThereIsOnlyDatabase0) {
  Machine machine;
  const Words set = in(1, {"SET", "k", "v"});
  EXPECT_THAT(error_of(machine.state().check_rules(parse_logged_call(views(set))).value_or(kOk)),
              testing::HasSubstr("as soon as all nodes run"));
  EXPECT_EQ(machine.read(in(1, {"GET", "k"})), Reply::null());
  EXPECT_TRUE(machine.run(set).is_error());
  EXPECT_EQ(error_of(machine.run({"COPY", "a", "b", "DB", "1"})), "ERR DB index is out of range");
  machine.raise_rules(feature::kDatabases.since);
  EXPECT_FALSE(machine.state().check_rules(parse_logged_call(views(set))));
  EXPECT_EQ(machine.run(set), kOk);
}

TEST(LoggedCall, MalformedDatabase_MakesTheCommandUnknown) {
  const auto is_good = [](const Words& words) {
    return is_executable(parse_logged_call(views(words)));
  };
  EXPECT_TRUE(is_good({"|db", "1", "GET", "k"}));
  EXPECT_TRUE(is_good({"|exec", "0", "4", "|db", "1", "GET", "k"}));
  EXPECT_TRUE(is_good({"|exec", "1", "k", "7@2"}));
  EXPECT_FALSE(is_good({"|exec", "1", "k", "7@x"}));
  EXPECT_FALSE(is_good({"|exec", "1", "k", "7@1024"}));
  for (const char* number : {"0", "-1", "1024", "x", ""}) {
    EXPECT_FALSE(is_good({"|db", number, "GET", "k"})) << number;
  }
  EXPECT_TRUE(is_good({"|full", "|user", "ann", "|db", "1", "EVAL", "return 1", "0"}));
  EXPECT_FALSE(is_good({"|user", "ann"}));
  EXPECT_FALSE(is_good({"|db", "1"}));
  EXPECT_FALSE(is_good({"|db", "1", "GET"})) << "too few arguments";
  EXPECT_FALSE(is_good({"|db", "1", "|db", "2", "GET", "k"}));
  EXPECT_FALSE(is_good({"|exec", "0", "6", "|db", "1", "|db", "2", "GET", "k"}));
}

}  // namespace
}  // namespace holdfast::kv
