#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "sim/client.hpp"
#include "sim/conversation.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

// A client whose requests must be refused. It first sets the cluster's limits very low. Then it
// does one of these again and again, at any node:
//
//  - It sends a transaction or a script that damages the keys of the other clients, and then
//    reaches a limit. Those clients notice if the rollback is incomplete.
//  - It calls an endless script repeatedly. The store must soon throttle the script, and must
//    later end the throttling.
//  - It logs in as a new user, deletes that user at another node, and then writes as this user.
//  - It fills the memory of a node for a moment, so that the writes of all its clients hit
//    `maxmemory`. The writes with which a queue's worker starts must still be accepted there.
class RefusedClient final : public Client {
 public:
  // The `maxmemory` with which the nodes must be started for this client.
  static constexpr std::uint64_t kMaxmemory = 1 << 30;

  RefusedClient(World& world, std::uint64_t client, Rng rng)
      : world_(world), client_(client), rng_(rng) {}

  void start() override { next(); }
  void stop() override;
  bool is_idle() const override { return true; }

 private:
  using Commands = Conversation::Commands;

  void next();
  void pause();
  void set_limits();
  void exceed_limit();
  void run_away();
  void repeat_endless(const std::vector<std::string>& call, int full_runs);
  void await_full_run(const std::vector<std::string>& call, int throttled_runs);
  Commands draw_damage();
  void act_as_deleted_user();
  void fill_memory();
  void start_worker();
  void free_memory();
  std::unique_ptr<Conversation> connect();
  // Calls `then` if the last reply is not an error. Otherwise abandons the current action and
  // pauses.
  void ask(Conversation& conversation, const Commands& commands, std::function<void()> then);
  void expect_refusal(Conversation& conversation, const Commands& commands, const char* what);

  World& world_;
  std::uint64_t client_;
  Rng rng_;
  std::unique_ptr<Conversation> first_;
  std::unique_ptr<Conversation> second_;
  bool has_limits_ = false;
  std::uint64_t users_ = 0;
  std::optional<Endpoint> full_node_;
  Timers timers_{world_.events()};
};

}  // namespace holdfast::sim
