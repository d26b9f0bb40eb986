#pragma once

#include <map>

#include "client/clerk_core.hpp"

namespace holdfast::client {

// Like ClerkCore, but for a store with any number of shards. It has one ClerkCore per shard, each
// with its own connection and session, so a shard that is down delays only its own commands. An
// extra ClerkCore connects to `endpoints`, and handles all commands if the store has no shards.
//
// Each returned Action applies to the connection whose number is link().
class ShardRouter {
 public:
  using Action = ClerkCore::Action;

  ShardRouter(std::vector<Address> endpoints, ClerkOptions options);
  ShardRouter(const ShardRouter&) = delete;
  ShardRouter& operator=(const ShardRouter&) = delete;

  Action start(Instant now, ClerkCore::Kind kind, std::vector<std::string> args);
  Action connected(Instant now) { return go_on(now, core().connected(now)); }
  Action disconnected(Instant now, const std::string& reason);
  Action received(Instant now, resp::Value reply) {
    return go_on(now, core().received(now, std::move(reply)));
  }
  Action timed_out(Instant now);

  std::uint64_t link() const { return link_; }
  std::optional<std::int64_t> session_of(std::uint64_t link) const {
    return cores_.at(link).session();
  }

 private:
  ClerkCore& core() { return cores_.at(link_); }
  Action begin_at_shard(Instant now, std::vector<std::string> args);
  void use(const ShardMap::Shard* shard);
  Action go_on(Instant now, Action action);
  Action ask_for_map(Instant now);
  Action resume(Instant now);

  ClerkOptions options_;
  std::vector<Address> endpoints_;
  Route route_;
  std::map<std::uint64_t, ClerkCore> cores_;  // by shard number; core 0 connects to endpoints_
  std::uint64_t link_ = 0;
  // The shard that last failed to answer. Its members may have changed, so the router fetches a new
  // shard map from endpoints_ when it gets the next command for that shard.
  std::uint64_t silent_link_ = 0;
  ClerkCore::Kind kind_ = ClerkCore::Kind::kRead;
  Instant deadline_;
  std::size_t detours_ = 0;  // how often the current command was rerouted to another shard
  bool is_pausing_ = false;
  // While a new shard map is being fetched, the shard at which the current command will resume.
  // Zero at other times.
  std::uint64_t waiting_link_ = 0;
  Instant map_due_;
  std::size_t maps_asked_ = 0;
};

}  // namespace holdfast::client
