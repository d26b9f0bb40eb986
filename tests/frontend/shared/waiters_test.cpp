#include "frontend/shared/waiters.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "kv/store/content.hpp"

namespace holdfast::frontend {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

kv::Awaited list(const std::string& key) {
  return {key, 0, kv::Type::kList, {}, {}};
}

class WaitersTest : public testing::Test {
 protected:
  void add(std::uint64_t client, const std::vector<std::string>& keys,
           Instant deadline = Instant::max()) {
    std::vector<kv::Awaited> awaited;
    for (const std::string& key : keys) awaited.push_back(list(key));
    waiters.add(client, waiters.take_place(), std::move(awaited), deadline);
  }
  // The list has this many elements from now on.
  void set(const std::string& key, std::uint64_t count) {
    elements[key] = count;
    waiters.key_changed(key);
  }
  std::vector<std::uint64_t> ready() {
    return waiters.take_ready(now,
                              [this](const kv::Awaited& awaited) { return elements[awaited.key]; });
  }

  Instant now;
  Waiters waiters;
  std::map<std::string, std::uint64_t> elements;
};

TEST_F(WaitersTest, AsManyTryAsThereAreElements_InTheOrderOfTheirArrival) {
  for (const std::uint64_t client : {7, 3, 5}) add(client, {"k"});
  EXPECT_THAT(ready(), IsEmpty());
  set("other", 9);
  EXPECT_THAT(ready(), IsEmpty());
  set("k", 1);
  EXPECT_THAT(ready(), ElementsAre(7));
  set("k", 2);
  EXPECT_THAT(ready(), ElementsAre(3)) << "one client tries already";
  set("k", 9);
  EXPECT_THAT(ready(), ElementsAre(5));
}

TEST_F(WaitersTest, EarlierClientAtAnotherNode_GetsTheFirstElement) {
  waiters.set_remote(NodeId(2), list("k"), {0x70002});
  EXPECT_TRUE(waiters.has_idle({list("k")}));
  add(1, {"k"});
  add(2, {"k"});
  set("k", 2);
  EXPECT_THAT(ready(), ElementsAre(1));
  waiters.set_remote(NodeId(2), list("k"), {0xf0002});  // it has left, and a later one has come
  EXPECT_THAT(ready(), ElementsAre(2));
}

TEST_F(WaitersTest, RemoteWaiterThatTakesNothing_IsPassedOverAfterAWhile) {
  waiters.set_remote(NodeId(2), list("k"), {0x70002});
  add(1, {"k"});
  set("k", 1);
  EXPECT_THAT(ready(), IsEmpty());
  ASSERT_EQ(waiters.yielding_ends_at(), now + RemoteWaiters::kPatience);
  now += RemoteWaiters::kPatience;
  EXPECT_THAT(ready(), ElementsAre(1));
  EXPECT_EQ(waiters.yielding_ends_at(), Instant::max());
}

// Catches a client that is overtaken while its first try is on its way.
TEST_F(WaitersTest, PlacesAreThoseOfTheArrival) {
  const std::uint64_t first = waiters.take_place();
  add(2, {"k"});
  waiters.add(1, first, {list("k")}, Instant::max());
  set("k", 2);
  EXPECT_THAT(ready(), ElementsAre(1, 2));
}

TEST_F(WaitersTest, ClientThatFoundNothing_KeepsItsPlace) {
  add(1, {"k"});
  add(2, {"k"});
  set("k", 1);
  EXPECT_THAT(ready(), ElementsAre(1));
  elements["k"] = 0;  // a client of another node was faster
  waiters.found_nothing(1);
  EXPECT_THAT(ready(), IsEmpty());
  set("k", 1);
  EXPECT_THAT(ready(), ElementsAre(1));
}

// Catches a wake-up that is lost: the first client is counted for both lists, but takes from one.
TEST_F(WaitersTest, ClientOfTwoListsHasFinished_TheNextOneGetsTheOther) {
  add(1, {"a", "b"});
  add(2, {"b"});
  set("a", 1);
  EXPECT_THAT(ready(), ElementsAre(1));
  set("b", 1);
  EXPECT_THAT(ready(), IsEmpty()) << "the first client may take it";
  elements["a"] = 0;
  waiters.remove(1);
  EXPECT_THAT(ready(), ElementsAre(2));
}

TEST_F(WaitersTest, ListWithElements_IsFoundWithoutAnotherChange) {
  elements["k"] = 1;  // since the client has tried
  add(1, {"k"});
  EXPECT_THAT(ready(), ElementsAre(1));
}

TEST_F(WaitersTest, Deadline_IsReportedOnce) {
  const Instant start{std::chrono::seconds(5)};
  add(1, {"k"}, start + Duration(2));
  add(2, {"k"}, start + Duration(1));
  add(3, {"k"});
  EXPECT_EQ(waiters.next_deadline(), start + Duration(1));
  EXPECT_THAT(waiters.take_expired(start), IsEmpty());
  EXPECT_THAT(waiters.take_expired(start + Duration(2)), ElementsAre(2, 1));
  EXPECT_EQ(waiters.next_deadline(), Instant::max());
  EXPECT_EQ(waiters.size(), 3u);
}

TEST_F(WaitersTest, NewClient_KnowsWhetherOthersAreBeforeIt) {
  EXPECT_FALSE(waiters.has_idle({list("k")}));
  add(1, {"k"});
  EXPECT_TRUE(waiters.has_idle({list("a"), list("k")}));
  set("k", 1);
  EXPECT_THAT(ready(), ElementsAre(1));
  EXPECT_FALSE(waiters.has_idle({list("k")})) << "the other one tries already";
  waiters.remove(1);
  waiters.remove(1);
  EXPECT_THAT(ready(), IsEmpty());
  EXPECT_EQ(waiters.size(), 0u);
}

TEST_F(WaitersTest, AwaitedKeys_AreCountedOnce) {
  const auto group = [](const std::string& name) {
    return kv::Awaited{"b", 0, kv::Type::kStream, name, {}};
  };
  add(1, {"a", "b"});
  add(2, {"b"});
  waiters.add(3, waiters.take_place(), {group("g")}, Instant::max());
  waiters.add(4, waiters.take_place(), {group("h")}, Instant::max());
  const auto expect_counts = [&](std::size_t all, std::size_t of_groups) {
    EXPECT_EQ(waiters.count_keys().all, all);
    EXPECT_EQ(waiters.count_keys().of_groups, of_groups);
  };
  expect_counts(2, 1);
  waiters.remove(3);
  expect_counts(2, 1);
  waiters.remove(4);
  expect_counts(2, 0);
  set("b", 1);
  EXPECT_THAT(ready(), ElementsAre(1));
  expect_counts(2, 0);
  for (const std::uint64_t client : {1, 2}) waiters.remove(client);
  expect_counts(0, 0);
}

TEST_F(WaitersTest, AllKeysMayHaveChanged_EachListIsLookedAt) {
  add(1, {"a"});
  add(2, {"b"});
  EXPECT_THAT(ready(), IsEmpty());
  elements = {{"a", 1}, {"b", 1}};
  waiters.key_changed(std::nullopt);
  EXPECT_THAT(ready(), ElementsAre(1, 2));
}

}  // namespace
}  // namespace holdfast::frontend
