#pragma once

#include "sim/client.hpp"
#include "sim/conversation.hpp"
#include "sim/recorder.hpp"
#include "sim/workload.hpp"
#include "toolsim/sharded_world.hpp"

namespace holdfast::sim {

// A client that knows no shards and no sessions. It sends its operations to any node of the store,
// and never repeats one. Some are in a transaction, or in a script that declares no key.
class RelayedClient final : public Client {
 public:
  RelayedClient(ShardedWorld& world, Recorder& recorder, Workload workload, std::uint64_t client,
                Pace pace, Counters& counters);
  ~RelayedClient() override { *is_alive_ = false; }
  RelayedClient(const RelayedClient&) = delete;
  RelayedClient& operator=(const RelayedClient&) = delete;

  void start() override { next(); }
  void stop() override { is_stopped_ = true; }
  bool is_idle() const override { return !operation_; }

 private:
  void next();
  void think(Duration time);
  void finish(const std::optional<resp::Value>& reply);

  ShardedWorld& world_;
  Recorder& recorder_;
  Workload workload_;
  std::uint64_t client_;
  Pace pace_;
  Counters& counters_;
  Rng rng_;
  std::optional<Conversation> conversation_;
  std::optional<Recorder::OperationId> operation_;
  bool is_in_transaction_ = false;
  bool is_stopped_ = false;
  std::shared_ptr<bool> is_alive_ = std::make_shared<bool>(true);
};

}  // namespace holdfast::sim
