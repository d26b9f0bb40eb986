#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "sim/client.hpp"
#include "sim/conversation.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

// Tests eviction, as the only client of a run with a small maxmemory. The client works in rounds,
// and writes with Lua scripts. A script that arrives after the end of its round does nothing.
//
// In each round, simulated buffers take most of one node's memory. The steps of a round are:
//
//  1. Delete all keys, and write keys that fit. None of them may be evicted.
//  2. In some rounds, write more keys than fit, or fill and trim a sorted set.
//  3. Keep overwriting a key whose feed has no limit in bytes. The writes must be refused before
//     the feed grows far beyond maxmemory.
class MemoryClient final : public Client {
 public:
  static std::uint64_t maxmemory_of(NodeId node) { return node.value() == 2 ? 32 << 10 : 40 << 10; }
  static constexpr const char* kEndlessFeed = "{m}endless";

  MemoryClient(World& world, Rng rng);

  void start() override { begin_round(); }
  void stop() override;
  bool is_idle() const override { return true; }
  // Checks that the data shrinks until it fits the `maxmemory` of every running voter. Call this
  // after the faults have ended.
  void check_limit();

 private:
  using Then = std::function<void(std::int64_t)>;

  void begin_round();
  void burden(Endpoint node);
  void check_that_refusal_is_reported(Instant asked_at);
  void check_fitting_keys();
  void trim_sorted_set();
  void fill_feed();
  // Runs `body` as a Lua script. If its round is already over, the script only returns -1.
  void run_script(const std::string& body, Then then);
  void later(Duration at_most, std::function<void()> then);
  // Sends the commands, and passes the last reply to `then`. After any error, it begins a new round
  // without calling `then`.
  void ask(const Conversation::Commands& commands, Then then);

  World& world_;
  Rng rng_;
  std::string policy_;
  Endpoint burdened_;
  Endpoint entry_;  // the node at which `connection_` ends
  std::unique_ptr<Conversation> connection_;
  std::uint64_t round_ = 0;
  Timers timers_{world_.events()};
};

// Throws Monitor::Violation if a running node's memory totals differ from the sum over its keys.
void check_accounts(World& world);

}  // namespace holdfast::sim
