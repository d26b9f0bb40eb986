#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "sim/client.hpp"
#include "sim/conversation.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

// The only client of a plan with a small maxmemory, a maxmemory-policy and feeds. Its scripts do
// nothing unless a key has the number of their round, so a late request does no harm. In each
// round, the buffers of one node take most of its memory.
//
//  1. Delete all keys, and write keys that fit. None of them may be evicted.
//  2. Write far more keys than fit, or trim a sorted set, which each node must sweep by itself.
//  3. Overwrite one key whose feed has no limit in bytes. The writes must be refused in time.
class MemoryClient final : public Client {
 public:
  static std::uint64_t maxmemory_of(NodeId node) { return node.value() == 2 ? 32 << 10 : 40 << 10; }
  static constexpr const char* kEndlessFeed = "{m}endless";

  MemoryClient(World& world, Rng rng);

  void start() override { begin_round(); }
  void stop() override;
  bool is_idle() const override { return true; }
  // After all faults have ended, the data must shrink to the smallest limit of a voter.
  void check_limit();

 private:
  using Then = std::function<void(std::int64_t)>;

  void begin_round();
  void burden(Endpoint node);
  void check_fitting_keys();
  void trim_sorted_set();
  void fill_feed();
  // The reply is -1 if the round is over.
  void run_script(const std::string& body, Then then);
  void later(Duration at_most, std::function<void()> then);
  // Passes the last reply to `then`. After any error, it instead begins another round.
  void ask(const Conversation::Commands& commands, Then then);

  World& world_;
  Rng rng_;
  std::string policy_;
  Endpoint burdened_;
  std::unique_ptr<Conversation> connection_;
  std::uint64_t round_ = 0;
  Timers timers_{world_.events()};
};

// Throws Monitor::Violation if the sums of memory of a running node differ from those of its keys.
void check_accounts(World& world);

}  // namespace holdfast::sim
