#pragma once

#include <string_view>
#include <vector>

#include "explore/properties.hpp"

namespace holdfast::explore {

// A step of the cluster: one node handles one input.
struct Step {
  std::uint8_t node = 0;   // from 0
  bool duplicate = false;  // the message stays in flight, so that it is delivered a second time
  Input input;
};

// A state that can follow another one.
struct Successor {
  Step step;
  State state;
  std::string_view violation;  // the property that does not hold; empty if all hold
};

// All states of a cluster within its bounds, and the steps between them.
//
// The network is a set of messages, so it can lose, repeat and reorder them. A message that is
// never delivered is as good as lost, so a loss is not a step of its own. Losses only matter when
// more messages are in flight than the bound allows: then there is a successor for each choice of
// messages to keep. Messages that their receiver would ignore are dropped first.
class Model {
 public:
  explicit Model(const Bounds& bounds) : bounds_(bounds), universe_(bounds) {}

  State initial();
  // Replaces the contents of `successors`.
  void expand(const State& state, std::vector<Successor>& successors);
  // Returns the same fingerprint for two clusters that differ only in the names of their nodes
  // (symmetry reduction).
  Fingerprint fingerprint(const State& state);

  const Universe& universe() const { return universe_; }
  const Bounds& bounds() const { return bounds_; }

 private:
  void deliver_all(const State& state, std::vector<Successor>& successors);
  void act(const State& state, std::size_t node, std::vector<Successor>& successors);
  void put_disk_back(const State& state, std::size_t node, std::vector<Successor>& successors);
  void take(State state, Step step, std::vector<Successor>& successors);
  void send(const State& state, const Turn& turn);
  void keep_each_choice(const Successor& base, std::vector<Successor>& successors);
  bool is_relevant(const State& state, MessageRef message) const;
  Fingerprint fingerprint(const State& state, std::size_t renaming);

  const Bounds bounds_;
  Universe universe_;
  std::vector<MessageRef> in_flight_;  // scratch space: messages after the current step
};

}  // namespace holdfast::explore
