// Lists as queues, sets and sorted sets.

#include <gtest/gtest.h>

#include "lincheck/cases.hpp"
#include "lincheck/check.hpp"
#include "lincheck/store.hpp"

namespace holdfast::lincheck {
namespace {

constexpr std::int64_t kNo = 0;
constexpr std::int64_t kYes = 1;

Operation push(const char* element, std::int64_t call_ns) {
  return collection(1, "rpush", {"q"}, {element}, call_ns);
}
Operation pop(std::int64_t call_ns) {
  return collection(2, "lpop", {"q"}, {}, call_ns);
}

TEST(Queue, ElementPoppedTwice_IsNotLinearizable) {
  const History once{returned(push("a", 0), 10), returned(pop(20), 30, "a")};
  EXPECT_EQ(judge(once), kGood);
  History twice = once;
  twice.push_back(returned(pop(25), 35, "a"));
  EXPECT_EQ(judge(twice), kBad);
}

TEST(Queue, LostElement_IsNotLinearizable) {
  const History pushed{returned(push("a", 0), 10), returned(push("b", 20), 30)};
  History next_popped = pushed;
  next_popped.push_back(returned(pop(40), 50, "b"));
  EXPECT_EQ(judge(next_popped), kBad);
  History seems_empty = pushed;
  seems_empty.push_back(returned(pop(40), 50, std::nullopt));
  EXPECT_EQ(judge(seems_empty), kBad);
}

TEST(Queue, PopWithAnUnknownOutcome_MayHaveTakenOneElement) {
  const History pushed{returned(push("a", 0), 10), returned(push("b", 20), 30),
                       returned(push("c", 40), 50), pop(60)};
  History one_is_gone = pushed;
  one_is_gone.push_back(returned(pop(70), 80, "b"));
  EXPECT_EQ(judge(one_is_gone), kGood);
  History two_are_gone = pushed;
  two_are_gone.push_back(returned(pop(70), 80, "c"));
  EXPECT_EQ(judge(two_are_gone), kBad);
}

TEST(Queue, ConcurrentPushes_HaveTheOrderThatTheirLengthsShow) {
  const Operation first = returned(push("a", 0), 20, 2);
  const Operation second = returned(push("b", 0), 20, 1);
  EXPECT_EQ(judge({first, second, returned(pop(30), 40, "b")}), kGood);
  EXPECT_EQ(judge({first, second, returned(pop(30), 40, "a")}), kBad);
}

TEST(Queue, WorkerThatWaited_GotTheElementAfterItWasPushed) {
  EXPECT_EQ(judge({returned(pop(0), 50, "a"), returned(push("a", 30), 40)}), kGood);
  EXPECT_EQ(judge({returned(pop(0), 20, "a"), returned(push("a", 30), 40)}), kBad);
}

TEST(Lists, MovedElement_IsInOneListOnly) {
  const Operation moved =
      returned(collection(2, "lmove", {"q", "r"}, {"left", "right"}, 20), 30, "a");
  const auto both = [&](std::vector<OptionalValue> source, std::vector<OptionalValue> target) {
    return judge(
        {returned(push("a", 0), 10), moved,
         returned(collection(1, "lrange", {"q"}, {"0", "-1"}, 40), 50, std::move(source)),
         returned(collection(1, "lrange", {"r"}, {"0", "-1"}, 40), 50, std::move(target))});
  };
  EXPECT_EQ(both({}, {"a"}), kGood);
  EXPECT_EQ(both({"a"}, {"a"}), kBad);
  EXPECT_EQ(both({}, {}), kBad);
}

TEST(Sets, MemberThatWasRemoved_IsGone) {
  const auto command = [](const char* name, std::int64_t call_ns) {
    return collection(1, name, {"s"}, {"a"}, call_ns);
  };
  const Operation added = returned(command("sadd", 0), 10, kYes);
  const Operation removed = returned(command("srem", 20), 30, kYes);
  EXPECT_EQ(judge({added, removed, returned(command("sismember", 40), 50, kNo)}), kGood);
  EXPECT_EQ(judge({added, removed, returned(command("sismember", 40), 50, kYes)}), kBad);
  EXPECT_EQ(judge({added, removed, returned(command("srem", 40), 50, kYes)}), kBad);
}

TEST(SortedSets, LowestMember_IsPoppedFirst) {
  const auto add = [](const char* score, const char* member, std::int64_t call_ns) {
    return returned(collection(1, "zadd", {"z"}, {score, member}, call_ns), call_ns + 5);
  };
  const auto popped = [](const char* member, const char* score) {
    return returned(collection(1, "zpopmin", {"z"}, {}, 40), 50,
                    std::vector<OptionalValue>{member, score});
  };
  EXPECT_EQ(judge({add("2", "a", 0), add("1", "b", 10), popped("b", "1")}), kGood);
  EXPECT_EQ(judge({add("2", "a", 0), add("1", "b", 10), popped("a", "2")}), kBad);
  EXPECT_EQ(judge({add("2", "a", 0), add("1", "b", 10), add("3", "b", 20), popped("a", "2")}),
            kGood);
}

TEST(Collections, KeyWithTwoTypes_IsUnknown) {
  const Operation pushed = returned(push("a", 0), 10);
  EXPECT_EQ(judge({pushed, returned(put(1, "q", "v", 20), 30)}), Verdict::kUnknown);
  EXPECT_EQ(judge({pushed, returned(collection(1, "scard", {"q"}, {}, 20), 30, 1)}),
            Verdict::kUnknown);
  EXPECT_EQ(judge({pushed, returned(del(1, {"q"}, 20), 30, 1)}), kGood);
}

TEST(Collections, Store_DescribesTheirElements) {
  Store store;
  store.apply(push("a", 0));
  store.apply(push("b", 0));
  store.apply(collection(1, "zadd", {"z"}, {"5", "m"}, 0));
  EXPECT_EQ(store.describe("q"), R"(["a", "b"])");
  EXPECT_EQ(store.describe("z"), R"(["m" 5])");
  store.apply(collection(1, "zpopmin", {"z"}, {}, 0));
  EXPECT_EQ(store.describe("z"), "nothing");
}

}  // namespace
}  // namespace holdfast::lincheck
