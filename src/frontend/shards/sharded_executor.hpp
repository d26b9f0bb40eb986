#pragma once

#include <set>

#include "frontend/requests/blocked_command.hpp"
#include "frontend/shards/cache_order.hpp"
#include "frontend/shards/gathering.hpp"
#include "frontend/shards/script_search.hpp"
#include "frontend/shards/subscription_start.hpp"

namespace holdfast::frontend {

// Makes a store with several shards look like one Redis; see docs/internals/forwarding.md. The
// requests of a shard-aware client are not forwarded.
class ShardedExecutor final : public Executor, public FarTries, public ShardEvents {
 public:
  ShardedExecutor(ConnectionContext& context, BlockedCommand& blocked);

  bool reads_through_log() const override;
  bool admits(const ClientCall& call) override;
  bool is_released() const override;
  std::optional<kv::Reply> refuse(const ClientCall& call) const override;
  bool take(std::uint64_t request, kv::Call& call, bool may_write) override;
  bool take_back(replica::Completion& completion) override;
  std::optional<replica::Completion> next_reply() override;
  void go_on() override;
  void end_turn() override;

  bool is_far(const kv::Call& call) const override { return is_far(route_of(c_, call)); }
  void forward_try(std::uint64_t request, const kv::Call& call, FarRequest::Kind kind,
                   std::uint64_t place) override;
  bool withdraw(std::uint64_t request) override;

  void listening_changed(const LocalCommand& command, kv::Args names) override;
  bool admits_message(ShardId from) override;
  bool note_invalidation(ShardId from) override {
    return cache_.note_invalidation(from ? from : own());
  }

  void wake() override;
  void answered(replica::Completion&& completion, std::optional<FarWait>&& wait) override;
  void woken(std::uint64_t request, WakeUp&& wake_up) override;
  void keys_dropped(ShardId shard) override { cache_.keys_dropped(shard); }
  void shard_lost(ShardId shard) override;
  void shard_is_back(ShardId shard) override;

 private:
  Router& router() const { return *c_.services.router; }
  ShardId own() const { return c_.services.machine.shards().own; }
  bool is_far(const Route& route) const {
    return route.parts != Route::Parts::kOne || shard_for(c_, route.slot) != own();
  }
  Dispatch dispatch_of(std::uint64_t request, const kv::Call& call, const Route& route,
                       bool may_write) const;
  kv::Call as_logged(kv::Call call) const;
  bool awaits_scripts();
  std::optional<replica::Completion> next_completion();
  bool take_over(replica::Completion& completion);
  bool send_parts(Dispatch whole, const kv::Call& call);
  void note_reply(replica::Completion& completion, ShardSet from);
  void send_due();
  void reply_later(std::uint64_t request, kv::Reply reply);

  BlockedCommand& blocked_;
  Dispatcher dispatcher_{c_};
  Gathering gathering_{c_, dispatcher_};
  CacheOrder cache_{c_};
  SubscriptionStart subscriptions_{c_};
  ScriptSearch scripts_{c_};
  std::optional<Route> route_;                // the route of the last command passed to admits()
  std::string routing_;                       // owns the bytes that kv::Call::routing points to
  std::vector<replica::Completion> replies_;  // finished replies that bypass the Dispatcher
  // While the client is blocked (as in BLPOP), the shard that may have it queued as a waiter.
  ShardId waits_at_;
  std::optional<std::uint64_t> merging_;  // the request whose LongMerge is running
  // These unanswered requests went to the replica while the store had only one shard.
  std::set<std::uint64_t> inherited_;
};

}  // namespace holdfast::frontend
