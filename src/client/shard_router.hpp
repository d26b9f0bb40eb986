#pragma once

#include <map>

#include "client/clerk_core.hpp"

namespace holdfast::client {

// A ClerkCore for stores with any number of shards. It has a core for each shard, with a connection
// and a session of its own, so a shard that is down holds up only the commands for its slots. A
// further core begins at the given endpoints, and does all the work if the store has no shards.
//
// It is used as ClerkCore is, but each Action is about the connection with the number link().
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
  std::map<std::uint64_t, ClerkCore> cores_;  // by the number of the shard; zero: the first one
  std::uint64_t link_ = 0;
  // That shard may have other members by now, so its next command asks the endpoints for them.
  std::uint64_t silent_link_ = 0;
  ClerkCore::Kind kind_ = ClerkCore::Kind::kRead;
  Instant deadline_;
  std::size_t detours_ = 0;  // of this command
  bool is_pausing_ = false;
  std::uint64_t waiting_link_ = 0;  // has the command, while link_ asks for the map
  Instant map_due_;
  std::size_t maps_asked_ = 0;
};

}  // namespace holdfast::client
