#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <set>

#include "base/prng.hpp"
#include "kv/listener.hpp"
#include "kv/machine.hpp"
#include "kv/snapshots.hpp"

// Tests of sets that tests/differential cannot do.

namespace holdfast::kv {
namespace {

using Members = std::set<std::string>;

// The members in a reply. Fails if one is there twice.
Members members_of(const Reply& reply) {
  const auto* set = std::get_if<Reply::Set>(&reply.value);
  const std::vector<Reply>& items =
      set != nullptr ? set->items : std::get<Reply::Array>(reply.value);
  Members members;
  for (const Reply& item : items) {
    EXPECT_TRUE(members.emplace(std::get<Reply::Bulk>(item.value).bytes.view()).second);
  }
  return members;
}

class SetCommands : public testing::Test {
 protected:
  SetCommands() { machine.raise_rules(); }

  Members members(const std::string& key) { return members_of(machine.read({"SMEMBERS", key})); }
  void add(const std::string& key, const Members& members) {
    Words words{"SADD", key};
    words.insert(words.end(), members.begin(), members.end());
    machine.run(words);
  }

  Machine machine;
};

// The expected events are those of redis-server 7.0.
TEST_F(SetCommands, Events_AreThoseOfRedis) {
  expect_events({
      {{"SADD", "s", "1", "2", "3"}, "sadd s"},
      {{"SADD", "s", "1"}, ""},
      {{"SREM", "s", "9"}, ""},
      {{"SREM", "s", "1"}, "srem s"},
      {{"SMOVE", "s", "t", "2"}, "srem s, sadd t"},
      {{"SMOVE", "s", "t", "9"}, ""},
      {{"SMOVE", "t", "t", "2"}, ""},
      {{"SADD", "t", "3"}, "sadd t"},
      {{"SMOVE", "s", "t", "3"}, "srem s, del s"},
      {{"SPOP", "t"}, "spop t"},
      {{"SPOP", "t", "0"}, ""},
      {{"SPOP", "t", "5"}, "spop t, del t"},
      {{"SADD", "s", "1", "2"}, "sadd s"},
      {{"SINTERSTORE", "t", "s"}, "sinterstore t"},
      {{"SUNIONSTORE", "t", "s", "none"}, "sunionstore t"},
      {{"SDIFFSTORE", "t", "s"}, "sdiffstore t"},
      {{"SINTERSTORE", "t", "s", "none"}, "del t"},
      {{"SINTERSTORE", "t", "s", "none"}, ""},
      {{"SREM", "s", "1", "2"}, "srem s, del s"},
  });
}

Members random_members(Prng& prng, std::uint64_t size_max) {
  const bool has_text = prng.below(3) == 0;
  Members members;
  for (std::uint64_t left = prng.below(size_max + 1); left > 0; --left) {
    members.insert((has_text ? "m" : "") + std::to_string(prng.below(2 * size_max)));
  }
  return members;
}

// Large results share memory with the sets from which they were made, which must not change.
TEST_F(SetCommands, Operations_EqualThoseOfTheStandardLibrary) {
  const std::vector<std::string> keys{"a", "b", "c"};
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    machine.run({"FLUSHALL"});
    std::vector<Members> sets;
    for (const std::string& key : keys) {
      sets.push_back(random_members(prng, prng.below(2) == 0 ? 10 : 700));
      if (!sets.back().empty()) add(key, sets.back());
    }
    Members common = sets[0], all = sets[0], rest = sets[0];
    for (const Members& other : {sets[1], sets[2]}) {
      std::erase_if(common, [&](const auto& member) { return !other.contains(member); });
      std::erase_if(rest, [&](const auto& member) { return other.contains(member); });
      all.insert(other.begin(), other.end());
    }
    EXPECT_EQ(members_of(machine.read({"SINTER", "a", "b", "c"})), common);
    EXPECT_EQ(members_of(machine.read({"SUNION", "a", "b", "c"})), all);
    EXPECT_EQ(members_of(machine.read({"SDIFF", "a", "b", "c"})), rest);
    EXPECT_EQ(machine.read({"SINTERCARD", "3", "a", "b", "c", "LIMIT", "5"}),
              n(std::min<std::int64_t>(std::ssize(common), 5)));

    const std::string target = keys[prng.below(3)];
    const auto [name, expected] = std::vector<std::pair<std::string, Members>>{
        {"SINTERSTORE", common}, {"SUNIONSTORE", all}, {"SDIFFSTORE", rest}}[prng.below(3)];
    EXPECT_EQ(machine.run({name, target, "a", "b", "c"}), n(std::ssize(expected)));
    machine.run({"SADD", target, "another"});
    for (std::size_t i = 0; i < keys.size(); ++i) {
      Members now = keys[i] == target ? expected : sets[i];
      if (keys[i] == target) now.insert("another");
      EXPECT_EQ(members(keys[i]), now) << keys[i];
    }
  }
}

TEST_F(SetCommands, RandomMembers_AreDifferentUnlessTheCountIsNegative) {
  for (const std::uint64_t size : {5, 300}) {
    Members all;
    for (std::uint64_t i = 0; i < size; ++i) all.insert("m" + std::to_string(i));
    add("s", all);
    Members seen;
    for (std::uint64_t seed = 0; seed < 20 * size; ++seed) {
      const Members some = members_of(machine.read({"SRANDMEMBER", "s", "3"}, {.seed = seed}));
      EXPECT_EQ(some.size(), 3u);
      seen.insert(some.begin(), some.end());
    }
    EXPECT_EQ(seen, all);
    EXPECT_EQ(members_of(machine.read({"SRANDMEMBER", "s", "9999"})), all);
    const Reply repeated = machine.read({"SRANDMEMBER", "s", "-999"});
    EXPECT_EQ(std::get<Reply::Array>(repeated.value).size(), 999u);
  }
}

TEST_F(SetCommands, PoppedMembers_AreThoseThatAreGone) {
  for (const std::string prefix : {"", "m"}) {
    Members left;
    for (int i = 0; i < 400; ++i) left.insert(prefix + std::to_string(i));
    add("s", left);
    for (const int count : {1, 7, 150, 1, 200, 500}) {
      const Members popped = members_of(machine.run({"SPOP", "s", std::to_string(count)}));
      EXPECT_EQ(popped.size(), std::min<std::size_t>(left.size(), static_cast<std::size_t>(count)));
      for (const std::string& member : popped) EXPECT_EQ(left.erase(member), 1u) << member;
      EXPECT_EQ(members("s"), left);
    }
    EXPECT_EQ(machine.run({"EXISTS", "s"}), n(0));
  }
}

// One replica has the whole log, and the other one a snapshot.
TEST_F(SetCommands, RandomPops_AreEqualOnAllReplicas) {
  for (int i = 0; i < 1000; ++i) {
    const std::string number = std::to_string(i);
    machine.run({"SADD", i % 3 == 0 ? "numbers" : "texts", i % 3 == 0 ? number : "m" + number});
    if (i % 5 == 0) machine.run({"SREM", "texts", "m" + std::to_string(i / 2)});
  }
  auto other = state_from(snapshot_of(machine.state()));
  ASSERT_TRUE(other);
  for (std::uint64_t index = 2000; index < 2300; ++index) {
    const std::vector<Words> pops{{"SPOP", "numbers"}, {"SPOP", "texts", "3"}, {"SPOP", "texts"}};
    const EntryText entry = EntryText().open(2, index).commands(2, index, 1, pops);
    RecordedEvents one, another;
    machine.state().apply(Index(index), entry.bytes(), one);
    other->apply(Index(index), entry.bytes(), another);
    ASSERT_EQ(one.replies.size(), 3u);
    ASSERT_EQ(one.replies, another.replies);
  }
}

// A member that exists during the whole scan is returned, whatever else is added or removed.
TEST_F(SetCommands, Scan_FindsMembersThatStay) {
  Members stay;
  for (int i = 0; i < 1000; ++i) stay.insert("m" + std::to_string(i));
  add("s", stay);
  Members found;
  std::string cursor = "0";
  int pages = 0;
  do {
    const Reply reply = machine.read({"SSCAN", "s", cursor, "COUNT", "20"});
    const auto& page = std::get<Reply::Array>(reply.value);
    cursor = std::get<Reply::Bulk>(page.at(0).value).bytes.view();
    found.merge(members_of(page.at(1)));
    machine.run({"SADD", "s", "new" + std::to_string(pages)});
    machine.run({"SREM", "s", "new" + std::to_string(pages / 2)});
    ++pages;
  } while (cursor != "0");
  EXPECT_GT(pages, 40);
  EXPECT_TRUE(std::ranges::includes(found, stay));
}

}  // namespace
}  // namespace holdfast::kv
