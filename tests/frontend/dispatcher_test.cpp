#include "frontend/shards/dispatcher.hpp"

#include <gtest/gtest.h>

#include "frontend/node.hpp"
#include "kv/request/slot_guard.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

using Ordering = Route::Ordering;
using Sent = std::vector<std::string>;

constexpr std::uint16_t kSlotOfFirst = 10, kSlotOfSecond = 9000;
constexpr ShardId kFirst{1}, kSecond{2};

// Records what is forwarded. For example, "3 at 2" means that request 3 was sent to shard 2.
struct FakeRouter final : Router {
  FakeRouter() { give(kSlotOfSecond, kFirst, kSecond); }
  void give(std::uint16_t slot, ShardId from, ShardId to) {
    map.give(slot, slot, from, to, {});
    ++version;
  }

  const kv::SlotMap& owners() const override { return map; }
  std::uint64_t owners_version() const override { return version; }
  std::uint64_t refusals(ShardId /*shard*/) const override { return 7; }
  std::uint64_t epochs_opened(ShardId /*shard*/) const override { return epochs; }
  bool is_in_doubt(ShardId shard) const override { return in_doubt.contains(shard); }
  bool must_read_through_log() const override { return false; }
  bool prepare(std::uint64_t /*client*/, ShardId shard, bool /*is_stale_read*/) override {
    return !down.contains(shard);
  }
  void forward(ShardId shard, replica::RequestKey key, const FarRequest& /*request*/,
               kv::Routing routing) override {
    sent.push_back(std::to_string(Dispatch::Id::unpack(key.request).request) + " at " +
                   std::to_string(shard.value()));
    last_routing = std::move(routing);
  }
  void end_wait(std::uint64_t /*client*/) override {}
  void announce(std::uint64_t /*client*/, Subscriptions::Kind /*kind*/,
                kv::Args /*names*/) override {}
  void settle_subscriptions(std::uint64_t /*client*/) override {}
  void subscriptions_changed(std::uint64_t /*client*/, Subscriptions::Kind /*kind*/,
                             kv::Args /*names*/) override {}
  void tracking_changed() override {}
  std::uint64_t begin_barrier(std::uint64_t /*client*/, ShardSet /*shards*/) override { return 1; }
  bool has_passed(std::uint64_t /*barrier*/, ShardSet /*shards*/) const override { return true; }
  void wake_at(std::uint64_t /*client*/, Instant /*time*/) override {}
  void invalidate(std::uint64_t /*client*/, ShardId /*from*/, kv::Args /*keys*/) override {}

  kv::SlotMap map;
  std::uint64_t version = 1, epochs = 1;
  std::set<ShardId> down, in_doubt;
  Sent sent;
  kv::Routing last_routing;
};

// The connection's node belongs to neither shard, so all requests are forwarded.
struct DispatcherOfConnection : testing::Test {
  DispatcherOfConnection() { node.services.router = &router; }

  void add(Dispatch::Id id, std::uint16_t slot, bool writes,
           Ordering ordering = Ordering::kBySlot) {
    dispatcher.add({.id = id,
                    .route = {slot, ordering},
                    .how = {.kind = writes ? FarRequest::Kind::kLog : FarRequest::Kind::kRead,
                            .may_write = writes},
                    .command = kv::encoded_command(std::array<std::string_view, 1>{"dbsize"}),
                    .since = c.now});
  }
  void write(std::uint64_t request, std::uint16_t slot, Ordering ordering = Ordering::kBySlot) {
    add({request}, slot, true, ordering);
  }
  void answer(std::uint64_t request, kv::Reply reply) {
    replica::Completion completion{{0, request}, std::move(reply)};
    ASSERT_TRUE(dispatcher.receive(completion));
  }
  Sent send() {
    dispatcher.send_due();
    return std::exchange(router.sent, {});
  }
  // Returns the finished requests, each as its number followed by its error code or "ok".
  Sent done() {
    Sent all;
    while (const auto one = dispatcher.take_done()) {
      const kv::Reply& reply = one->completion.reply;
      const std::string error = reply.is_error() ? kv::error_of(reply) : "ok";
      all.push_back(std::to_string(one->dispatch.id.request) + " " +
                    error.substr(0, error.find(' ')));
    }
    return all;
  }
  static kv::Reply refusal() { return kv::Reply::refused({kv::Refusal::Kind::kOutOfOrder}); }
  static kv::Reply unknown() {
    return kv::Reply::error(resp::ErrorCode::kUnknownOutcome, {"lost"});
  }

  FakeNode node;
  FakeRouter router;
  Settings settings;
  ConnectionContext c{settings, node.services, Instant()};
  Dispatcher dispatcher{c};
};

TEST_F(DispatcherOfConnection, WritesForTwoShards_TravelSideBySide) {
  write(1, kSlotOfFirst);
  write(2, kSlotOfSecond);
  EXPECT_EQ(send(), (Sent{"1 at 1", "2 at 2"}));
  answer(2, kv::kOk);
  answer(1, kv::kOk);
  EXPECT_EQ(done(), (Sent{"2 ok", "1 ok"}));
  EXPECT_EQ(node.shared.forwarded_bytes, 0U);
}

TEST_F(DispatcherOfConnection, WorkIsHandedOver_WaitsOnlyForWritesAtOtherShards) {
  write(1, kSlotOfFirst);
  write(2, kSlotOfFirst, Ordering::kAfterWrites);
  write(3, kSlotOfSecond, Ordering::kAfterWrites);
  EXPECT_EQ(send(), (Sent{"1 at 1", "2 at 1"}));
  EXPECT_EQ(router.last_routing.refusals_max, 7U) << "its shard refuses it after a refusal";
  answer(1, kv::kOk);
  EXPECT_EQ(send(), Sent());
  answer(2, kv::kOk);
  EXPECT_EQ(send(), Sent{"3 at 2"});
}

TEST_F(DispatcherOfConnection, SlotMoves_LaterWriteWaitsUntilTheEarlierOneIsBack) {
  write(1, kSlotOfFirst);
  EXPECT_EQ(send(), Sent{"1 at 1"});
  router.give(kSlotOfFirst, kFirst, kSecond);
  write(2, kSlotOfFirst);
  EXPECT_EQ(send(), Sent());
  answer(1, kv::moved_to({kSlotOfFirst, kSecond}));
  EXPECT_EQ(send(), (Sent{"1 at 2", "2 at 2"}));
  EXPECT_EQ(done(), Sent());
}

TEST_F(DispatcherOfConnection, NewEpochIsOpened_LaterWriteWaitsUntilTheEarlierOneIsBack) {
  write(1, kSlotOfFirst);
  EXPECT_EQ(send(), Sent{"1 at 1"});
  ++router.epochs;
  write(2, kSlotOfSecond);
  write(3, kSlotOfFirst);
  EXPECT_EQ(send(), Sent{"2 at 2"});
  answer(2, kv::kOk);
  answer(1, kv::Reply::refused({kv::Refusal::Kind::kEpochClosed}));
  EXPECT_EQ(send(), (Sent{"1 at 1", "3 at 1"}));
}

TEST_F(DispatcherOfConnection, LaterWriteOfTheSlotWasExecuted_RefusedOneIsNotRepeated) {
  write(1, kSlotOfFirst);
  write(2, kSlotOfSecond);
  write(3, kSlotOfFirst);
  send();
  answer(1, refusal());
  answer(2, refusal());
  answer(3, kv::kOk);
  EXPECT_EQ(send(), Sent{"2 at 2"});
  EXPECT_EQ(done(), (Sent{"3 ok", "1 CLUSTERDOWN"}));
}

TEST_F(DispatcherOfConnection, OnePartIsOvertaken_NoPartOfItsRequestIsSent) {
  add({1, 1}, kSlotOfFirst, true);
  add({1, 2}, kSlotOfSecond, true);
  dispatcher.note_overtaking(2, kSlotOfSecond, false);
  EXPECT_EQ(send(), Sent());
  EXPECT_EQ(done(), (Sent{"1 CLUSTERDOWN", "1 CLUSTERDOWN"}));
}

TEST_F(DispatcherOfConnection, EarlierReadOfTheSlotIsRefused_LaterReadIsRepeatedWithIt) {
  add({1}, kSlotOfFirst, false);
  add({2}, kSlotOfFirst, false);
  send();
  answer(1, refusal());
  answer(2, kv::b("old"));
  EXPECT_EQ(done(), Sent());
  EXPECT_EQ(send(), (Sent{"1 at 1", "2 at 1"}));
}

TEST_F(DispatcherOfConnection, WriteIsInDoubt_NoWorkIsHandedOverUntilThePipelineEnds) {
  write(1, kSlotOfFirst);
  send();
  router.in_doubt = {kFirst};
  answer(1, unknown());
  write(2, kSlotOfSecond, Ordering::kAfterWrites);
  write(3, kSlotOfSecond);
  EXPECT_EQ(send(), Sent{"3 at 2"});
  answer(3, kv::kOk);
  EXPECT_EQ(done(), (Sent{"1 UNKNOWN", "2 CLUSTERDOWN", "3 ok"}));
  dispatcher.end_pipeline();
  write(4, kSlotOfSecond, Ordering::kAfterWrites);
  EXPECT_EQ(send(), Sent{"4 at 2"});
}

TEST_F(DispatcherOfConnection, ShardIsDown_ThePipelineWaitsOnlyOnce) {
  router.down = {kSecond};
  write(1, kSlotOfSecond);
  EXPECT_EQ(send(), Sent());
  c.now += settings.replica.request_timeout;
  write(2, kSlotOfSecond);
  write(3, kSlotOfFirst);
  EXPECT_EQ(send(), Sent{"3 at 1"});
  EXPECT_EQ(done(), (Sent{"1 CLUSTERDOWN", "2 CLUSTERDOWN"}));
}

TEST_F(DispatcherOfConnection, Withdraw_TakesBackAllButAWriteThatWasSent) {
  write(1, kSlotOfFirst);
  add({2}, kSlotOfSecond, false);
  send();
  write(3, kSlotOfFirst);
  EXPECT_FALSE(dispatcher.withdraw({1}));
  EXPECT_TRUE(dispatcher.withdraw({2}));
  EXPECT_TRUE(dispatcher.withdraw({3}));
  EXPECT_EQ(send(), Sent());
  answer(1, kv::kOk);
  EXPECT_TRUE(dispatcher.empty());
}

}  // namespace
}  // namespace holdfast::frontend
