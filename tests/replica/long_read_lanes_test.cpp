#include "replica/reads/long_read_lanes.hpp"

#include <gmock/gmock.h>

#include "resp/errors.hpp"

namespace holdfast::replica {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class Lanes : public testing::Test {
 protected:
  static constexpr std::uint64_t kQuick = kv::kShortReadWorkMax;
  static constexpr std::uint64_t kMedium = kv::kLaneWorkEnds[0];
  static constexpr std::uint64_t kSlow = kv::kLaneWorkEnds[1];
  static constexpr Instant kDeadline = Instant() + std::chrono::seconds(10);
  using Place = LongReadLanes::Place;

  static kv::DetachedRead read_of(std::uint64_t work) {
    return {[] { return kv::Reply::ok(); }, work};
  }
  static kv::DetachedRead read_with_second_try() {
    return {[] { return kv::Reply::null(); }, kQuick,
            std::make_shared<kv::DetachedRead>(read_of(kSlow))};
  }
  void add(std::uint64_t client, kv::DetachedRead read, std::optional<Instant> deadline = {},
           Place place = Place::kByWork) {
    lanes.add({std::move(read), nullptr, {{client, 1}}, {}, deadline}, place);
  }
  // Returns the clients whose reads begin.
  std::vector<std::uint64_t> begin() {
    std::vector<std::uint64_t> clients;
    for (LongRead& job : lanes.take(memory)) {
      clients.push_back(job.completion.key.client);
      running.emplace(clients.back(), std::move(job));
    }
    return clients;
  }
  // Returns null if the read has a further try.
  kv::Reply end(std::uint64_t client) {
    Completion completion = execute(std::move(running.extract(client).mapped()));
    return lanes.done(completion) ? kv::Reply::null() : completion.reply;
  }
  bool ends_refused(std::uint64_t client) {
    return end(client).is_error(resp::ErrorCode::kTryAgain);
  }

  LongReadLanes lanes{1};
  kv::MemoryBudget memory;
  std::map<std::uint64_t, LongRead> running;
};

TEST_F(Lanes, SlowerReadsHaveAllTheirThreads_QuickOneBeginsAtOnce) {
  for (std::uint64_t client = 1; client <= 4; ++client)
    add(client, read_of(client <= 2 ? kMedium : kSlow), kDeadline);
  EXPECT_THAT(begin(), ElementsAre(1, 3));
  EXPECT_THAT(lanes.take_delayed(), ElementsAre(2, 4));
  add(5, read_of(kMedium - 1), kDeadline);
  EXPECT_THAT(begin(), ElementsAre(5));
  EXPECT_THAT(lanes.take_delayed(), IsEmpty());
}

TEST_F(Lanes, CheapReadsKeepComing_TheyOvertakeAnExpensiveOneOnlyForAWhile) {
  add(1, read_of(4 * kQuick));
  int overtaken = 0;
  for (; overtaken < 100; ++overtaken) {
    add(2, read_of(kQuick));
    if (begin() == std::vector<std::uint64_t>{1}) break;
    EXPECT_EQ(end(2), kv::Reply::ok());
  }
  EXPECT_EQ(overtaken, 6);
}

TEST_F(Lanes, StepOfAnEarlierSearch_GoesBeforeCheaperReads) {
  add(1, read_of(kSlow));
  add(2, read_of(9 * kSlow), kDeadline, Place::kFirst);
  EXPECT_THAT(begin(), ElementsAre(2));
}

TEST_F(Lanes, DeadlinePassesWhileTheLaneIsBusy_OnlyTheSearchIsRefused) {
  add(1, read_of(kSlow), kDeadline);
  add(2, read_of(kSlow), kDeadline);
  add(3, read_of(kSlow));
  begin();
  EXPECT_EQ(lanes.next_deadline(), kDeadline);
  lanes.expire(kDeadline, {.until = kDeadline + Duration(1), .most = Duration(1)});
  EXPECT_THAT(begin(), IsEmpty());
  lanes.expire(kDeadline, {});
  EXPECT_THAT(begin(), ElementsAre(2));
  EXPECT_TRUE(ends_refused(2));
  EXPECT_EQ(end(1), kv::Reply::ok());
  EXPECT_THAT(begin(), ElementsAre(3));
  EXPECT_EQ(end(3), kv::Reply::ok());
}

TEST_F(Lanes, SearchTurnsOutSlow_MakesRoomAndKeepsItsDeadline) {
  add(1, read_with_second_try(), kDeadline);
  add(2, read_with_second_try(), kDeadline);
  begin();
  EXPECT_TRUE(end(1).is_null());
  EXPECT_THAT(begin(), ElementsAre(2, 1));
  EXPECT_EQ(end(1), kv::Reply::ok());
  EXPECT_TRUE(end(2).is_null());
  lanes.expire(kDeadline, {});
  begin();
  EXPECT_TRUE(ends_refused(2));
}

TEST_F(Lanes, ClientsAreGone_NeitherAFirstNorASecondTryBegins) {
  add(1, read_with_second_try(), kDeadline);
  add(2, read_of(kQuick), kDeadline);
  begin();
  lanes.cancel_search(1);
  lanes.cancel_search(2);
  EXPECT_TRUE(end(1).is_null());
  for (const std::uint64_t client : {1U, 2U}) {
    EXPECT_THAT(begin(), ElementsAre(client));
    EXPECT_TRUE(ends_refused(client));
  }
}

TEST_F(Lanes, ManyCores_RunAsManyReadsAsTheMemoryAllows) {
  const auto count_begun = [&](std::uint64_t work, std::uint64_t request_bytes_max) {
    lanes = LongReadLanes(16);
    memory.request_bytes_max = request_bytes_max;
    for (std::uint64_t client = 1; client <= 20; ++client) add(client, read_of(work));
    return begin().size();
  };
  EXPECT_EQ(count_begun(kSlow, 0), 16U);
  EXPECT_EQ(count_begun(kSlow, 64 << 20), 3U);
  EXPECT_EQ(count_begun(kQuick, 64 << 20), 16U);
}

}  // namespace
}  // namespace holdfast::replica
