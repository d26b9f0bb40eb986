#pragma once

#include "client/replies.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {

// The harness for a workload that checks one documented guarantee (a "promise") with ordinary
// clients. It runs during the faults, and afterwards until a few more checks have passed.
class Promise {
 public:
  // The slots of `keys` are moved repeatedly, and the shards that own them get extra faults.
  Promise(World& world, std::string name, std::vector<std::string> keys);
  // Keeps the simulated nodes from behaving like release 0.4.0, whose shards lack the guarantees
  // that these workloads check.
  static void prepare(Plan& plan, Rng& rng);

  void run(std::vector<std::function<void()>> clients);
  bool goes_on() const;
  // Counts a check, and throws a violation if it has failed.
  void check(bool holds, const std::string& complaint);

  World& world() { return world_; }
  const std::vector<std::string>& keys() const { return keys_; }

 private:
  void disturb_owners();

  World& world_;
  std::string name_;
  std::vector<std::string> keys_;
  Instant deadline_;
  std::size_t calm_checks_ = 0;
};

// A client that is not cluster-aware. Whenever it needs a connection, it picks a random node.
class RoamingClient {
 public:
  explicit RoamingClient(Promise& promise)
      : promise_(promise), rng_(promise.world().rng().fork()) {}

  // Pauses, and connects if necessary. Returns false when the workload ends.
  bool next_round();
  bool is_new() const { return is_new_; }  // the connection has begun in this round
  void reconnect_to_same_node();
  void close() { talk_->close(); }
  // Returns one reply for each command. A missing reply is reported as an UNKNOWN error, and closes
  // the connection.
  std::vector<resp::Value> ask_all(const Talk::Commands& commands,
                                   std::optional<Duration> timeout = {});
  resp::Value ask(const client::Words& command) { return ask_all({command}).front(); }
  // Returns the text of the next message of a subscription, or nothing if none comes for a while.
  std::optional<std::string> next_message();
  void on_push(std::function<void(const resp::Value::Push&)> take) { on_push_ = std::move(take); }

  bool is_open() const { return talk_ && talk_->is_open(); }
  const Endpoint& node() const { return talk_->endpoint(); }  // still valid after close()
  Rng& rng() { return rng_; }

 private:
  Promise& promise_;
  Rng rng_;
  std::optional<Talk> talk_;
  bool is_new_ = false;
  std::function<void(const resp::Value::Push&)> on_push_;
};

}  // namespace holdfast::sim
