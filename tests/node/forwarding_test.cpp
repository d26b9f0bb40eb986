#include <gtest/gtest.h>

#include "node/forwarding/message_backlog.hpp"
#include "node/forwarding/move_order.hpp"
#include "node/forwarding/upstream_requests.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {
namespace {

// Has both ends of forwarding: the sending node's requests (`requests_`), and the receiving shard's
// replicated state (`shard_`).
class ForwardedWrites : public testing::Test {
 protected:
  void open() {
    const std::uint64_t id = requests_.take_opening({});
    ASSERT_NE(id, 0U);
    const auto [number, last_seq] = shard_.open(node_);
    requests_.receive(
        {}, {id, kv::Reply::array_of(kv::Reply::integer(static_cast<std::int64_t>(number)),
                                     kv::Reply::integer(static_cast<std::int64_t>(last_seq)))});
  }
  kv::Routing::Source write() {
    std::optional source = kv::Routing::Source{node_};
    last_id_ = requests_.add({}, {1, 1}, true, source);
    return source.value_or(kv::Routing::Source());
  }
  bool execute(const kv::Routing::Source& source) {
    if (shard_.check({source})) return false;
    shard_.note_executed(source);
    return true;
  }
  const kv::Reply& reply(std::size_t at) const {
    return std::get<forwarded::Answer>(results_.at(at)).reply;
  }

  NodeId node_ = far_node(ShardId(2), NodeId(1));
  kv::Forwarders shard_;
  UpstreamRequests::Results results_;
  UpstreamRequests requests_{results_};
  std::uint64_t last_id_ = 0;
};

TEST_F(ForwardedWrites, StreamEnds_OnlyTheUnexecutedOneMayBeSentAgain) {
  open();
  ASSERT_TRUE(execute(write()));
  const auto late = write();
  requests_.stream_ended();
  EXPECT_FALSE(requests_.may_send());
  EXPECT_TRUE(results_.empty());
  open();
  EXPECT_TRUE(reply(0).is_error(resp::ErrorCode::kUnknownOutcome));
  EXPECT_TRUE(reply(1).refusal());
  EXPECT_FALSE(execute(late));
  EXPECT_TRUE(execute(write()));
}

TEST_F(ForwardedWrites, EarlierProcessGotFurther_ItsNumbersAreSkipped) {
  ASSERT_TRUE(execute({node_, shard_.open(node_).number, 100}));
  open();
  write();
  requests_.stream_ended();
  open();
  EXPECT_TRUE(reply(0).refusal());
}

TEST_F(ForwardedWrites, HostAnswersUnknown_NothingIsSentBeforeTheNextEpoch) {
  open();
  const auto late = write();
  requests_.receive({}, {last_id_, kv::Reply::error(resp::ErrorCode::kUnknownOutcome, {"late"})});
  EXPECT_FALSE(requests_.may_send());
  open();
  EXPECT_FALSE(execute(late));
}

TEST_F(ForwardedWrites, SlotReturns_AnOldWriteIsRefused) {
  open();
  const auto late = write();
  shard_.close_all();
  EXPECT_FALSE(execute(late));
}

TEST(MoveOrder, FormerOwnersLag_TheMessageWaitsForEach) {
  const ShardId a(1), b(2), c(3);
  kv::SlotMap slots;
  MoveOrder order;
  for (const ShardId shard : {a, b}) order.note_passed(shard, slots);
  slots.give(7, 7, a, b, {});
  slots.give(7, 7, b, c, {});
  for (const ShardId shard : {a, b}) {
    EXPECT_EQ(order.judge({}, c, slots), MoveOrder::Verdict::kWait);
    order.note_passed(shard, slots);
  }
  EXPECT_EQ(order.judge({}, c, slots), MoveOrder::Verdict::kDeliver);
}

TEST(MoveOrder, SlotHasMovedOnBeforeItsMessagesAreDelivered_TheyWaitForTheOwnerBefore) {
  const ShardId a(1), b(2), c(3);
  for (const bool has_passed_arrival : {false, true}) {
    kv::SlotMap slots;
    MoveOrder order;
    for (const ShardId shard : {a, b}) order.note_passed(shard, slots);
    slots.give(7, 7, a, b, {});
    const kv::SlotMap arrived = slots;
    if (has_passed_arrival) order.note_passed(b, arrived);
    slots.give(7, 7, b, c, {});
    EXPECT_EQ(order.judge({}, b, slots), MoveOrder::Verdict::kWait);
    EXPECT_EQ(order.judge({}, a, arrived), MoveOrder::Verdict::kDeliver);
    order.note_passed(a, arrived);
    EXPECT_EQ(order.judge({}, b, slots), MoveOrder::Verdict::kDeliver);
  }
}

TEST(MoveOrder, FormerOwnerIsLost_MessagesAreMissedOnce) {
  const ShardId a(1), b(2);
  kv::SlotMap slots;
  MoveOrder order;
  order.note_passed(a, slots);
  order.note_lost({}, a);
  slots.give(7, 7, a, b, {});
  const Instant later = Instant() + MoveOrder::kPatience;
  EXPECT_EQ(order.judge(later, b, slots), MoveOrder::Verdict::kMissed);
  EXPECT_EQ(order.judge(later, b, slots), MoveOrder::Verdict::kDeliver);
}

TEST(MoveOrder, SlotVisitsAShardWithoutAStream_OnlyEarlierSubscribersWait) {
  const ShardId a(1), b(2);
  for (const bool has_subscribers : {false, true}) {
    kv::SlotMap slots;
    MoveOrder order;
    order.expect(b, slots, has_subscribers);
    slots.give(7, 7, a, b, {});
    slots.give(7, 7, b, a, {});
    order.expect(b, slots, has_subscribers);
    EXPECT_EQ(order.judge({}, a, slots),
              has_subscribers ? MoveOrder::Verdict::kWait : MoveOrder::Verdict::kDeliver);
    order.note_passed(b, slots);
    EXPECT_EQ(order.judge({}, a, slots), MoveOrder::Verdict::kDeliver);
  }
}

TEST(MoveOrder, FormerOwnerIsRemoved_MessagesAreMissedUnlessItHasPassedTheMove) {
  const ShardId a(1), b(2);
  for (const bool has_passed : {false, true}) {
    kv::SlotMap slots;
    MoveOrder order;
    slots.give(7, 7, a, b, {});
    for (const ShardId shard : {a, b}) order.note_passed(shard, slots);
    slots.give(7, 7, b, a, {});
    if (has_passed) order.note_passed(b, slots);
    EXPECT_EQ(order.forget(b, slots),
              has_passed ? MoveOrder::Verdict::kDeliver : MoveOrder::Verdict::kMissed);
    EXPECT_EQ(order.forget(b, slots), MoveOrder::Verdict::kDeliver);
    EXPECT_EQ(order.judge({}, a, slots), MoveOrder::Verdict::kDeliver);
  }
}

TEST(MessageBacklog, TrimmedWithinAnEntry_KnowsWhoHasAGap) {
  MessageBacklog backlog;
  const replica::Notice::Published message{.channel = "news", .text = "x", .index = Index(5)};
  const auto first = backlog.add({}, message).at;
  const auto second = backlog.add({}, message).at;
  backlog.add({}, message);
  EXPECT_TRUE(backlog.has_all_after(first));
  backlog.trim({}, 0);
  EXPECT_FALSE(backlog.has_all_after(first));
  EXPECT_TRUE(backlog.has_all_after(second));
}

}  // namespace
}  // namespace holdfast::node
