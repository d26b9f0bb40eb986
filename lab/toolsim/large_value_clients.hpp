#pragma once

#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "sim/world.hpp"
#include "toolsim/large_values.hpp"

namespace holdfast::sim {

// Clients that create, change and read LargeValues in pipelines, and check each reply. Some of
// their commands are in transactions, or in scripts that don't declare their keys.
class LargeValueClients {
 public:
  // An OOM or a MISCONF.
  struct Refusal {
    NodeId node;
    Instant sent_at;
    const std::string& error;
  };
  using Judge = std::function<void(const Refusal&)>;
  using Describe = std::function<std::string()>;  // the store, for the text of a failure

  // The clients use the nodes in `nodes`, which may change. REQUIRES: `nodes` outlives them.
  LargeValueClients(World& world, const std::vector<NodeId>& nodes, Judge judge, Describe describe);

  // Creates a few values, and returns false if one was refused.
  bool add_values();
  // Sends random requests until `is_over` is true.
  void run_until(const World::Condition& is_over);
  // Sends a trim for each value, in one pipeline for each client.
  void trim_all();
  // The same with a small change of each value that has one.
  void change_all();
  // These two repeat their requests until they succeed. MISCONF is accepted if `is_excused`.
  void read(double share, NodeId node, const World::Condition& is_excused = {});
  void delete_newest(std::size_t count);
  void allow_eviction();  // of the values that exist now
  std::size_t size() const { return values_.size(); }

 private:
  using Request = LargeValue::Request;
  using Requests = std::vector<Request>;
  struct Answers {
    bool are_complete = true;  // all requests were executed
    bool has_refusal = false;
    std::string last_error = {};
  };
  static constexpr std::size_t kClients = 2;

  std::vector<LargeValue*> values_of(std::size_t client) const;
  void send_for_each_value(const std::function<Request(LargeValue&)>& request_for);
  void send_random_pipeline(std::size_t client);
  void change_all_in_scripts(std::size_t client);
  Answers send(NodeId node, std::span<const Request> requests, bool wraps_commands = false);
  LargeValue::Outcome outcome_of(std::optional<resp::Value> reply, NodeId node, Instant sent_at,
                                 Answers& answers);
  void insist(const Requests& requests, const std::string& complaint, NodeId node = {},
              const World::Condition& is_excused = {});

  World& world_;
  const std::vector<NodeId>& nodes_;
  Judge judge_;
  Describe describe_;
  Rng rng_;
  std::vector<std::unique_ptr<LargeValue>> values_;
  std::uint64_t last_key_ = 0;
};

}  // namespace holdfast::sim
