#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "sim/client.hpp"
#include "sim/conversation.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

// A client that overfills caches (the setting `caches`), and checks that no key outside of them is
// evicted. The other clients check the same for their keys. Each round uses a new key prefix, so a
// delayed request of an earlier round does no harm. A round has four steps:
//
//  1. Declare a cache, and write keys that are just outside: in another database, or with a shorter
//     prefix.
//  2. Write far more keys in the cache than fit.
//  3. Either wait until the cache has shrunk to its budget, or remove the declaration right away
//     via another node, while evictions may be in flight. After the removal, no key may vanish.
//  4. Check the keys of the first step, and delete all keys.
class CacheClient final : public Client {
 public:
  CacheClient(World& world, std::uint64_t client, Rng rng)
      : world_(world), client_(client), rng_(rng) {
    world.moves().keep_moving(prefix());
  }

  void start() override { begin_round(); }
  void stop() override;
  bool is_idle() const override { return true; }

 private:
  using Commands = Conversation::Commands;
  using Then = std::function<void(std::int64_t)>;

  void begin_round();
  void write_neighbours();
  void overflow();
  void await_budget(int attempts);
  void end_declaration();
  std::int64_t keys_in_states_without_caches();
  void count_keys(std::int64_t at_least, Then then);
  void check_neighbours();
  std::string neighbour() const { return "{cache}" + std::to_string(round_); }
  std::string prefix() const { return neighbour() + ":"; }
  std::vector<std::string> with_all_keys(const char* command) const;
  std::unique_ptr<Conversation> connect();
  void later(Duration at_most, std::function<void()> then);
  // Sends the commands, and passes the last reply to `then`. After any error, it begins a new round
  // without calling `then`.
  void ask(const Commands& commands, Then then);

  World& world_;
  std::uint64_t client_;
  Rng rng_;
  std::unique_ptr<Conversation> checker_;
  std::unique_ptr<Conversation> writer_;
  std::uint64_t round_ = 0;
  Timers timers_{world_.events()};
};

}  // namespace holdfast::sim
