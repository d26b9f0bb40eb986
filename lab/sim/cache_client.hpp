#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "sim/client.hpp"
#include "sim/conversation.hpp"
#include "sim/counters.hpp"
#include "sim/rng.hpp"

namespace holdfast::sim {

// A client that overflows caches, and checks that no key outside of them vanishes. The checks of
// the other clients do the same for their keys. Each round has a prefix of its own, so a late
// request of an earlier round does no harm:
//
//  1. Declare a cache, and write keys that are almost in it: in another database, or with a shorter
//     prefix.
//  2. Write far more keys in the cache than fit.
//  3. Either wait until the cache has shrunk to its budget, or end the declaration at once at
//     another node, while victims may be on their way. No key may vanish after that, unless
//     maxmemory-policy makes the whole store a cache.
//  4. Check the keys of the first step, and delete all keys.
class CacheClient final : public Client {
 public:
  CacheClient(Cluster& cluster, Counters& counters, std::uint64_t client, Rng rng,
              bool may_have_policy)
      : cluster_(cluster),
        counters_(counters),
        client_(client),
        rng_(rng),
        may_have_policy_(may_have_policy) {}
  ~CacheClient() override { *alive_ = false; }

  void start() override { begin_round(); }
  void stop() override;
  bool is_idle() const override { return stopped_; }

 private:
  using Commands = Conversation::Commands;
  using Then = std::function<void(std::int64_t)>;

  void begin_round();
  void write_neighbours();
  void overflow();
  void await_budget(int attempts);
  void end_declaration();
  void check_neighbours();
  std::string prefix() const { return "cache" + std::to_string(round_) + ":"; }
  std::vector<std::string> with_all_keys(const char* command) const;
  std::unique_ptr<Conversation> connect();
  void later(Duration at_most, std::function<void()> then);
  // Passes the last reply to `then`. After any error, it instead begins another round.
  void ask(const Commands& commands, Then then);

  Cluster& cluster_;
  Counters& counters_;
  std::uint64_t client_;
  Rng rng_;
  bool may_have_policy_;
  std::unique_ptr<Conversation> checker_;
  std::unique_ptr<Conversation> writer_;
  std::uint64_t round_ = 0;
  bool stopped_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace holdfast::sim
