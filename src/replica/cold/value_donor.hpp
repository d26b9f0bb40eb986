#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <vector>

#include "kv/machine/state_machine.hpp"
#include "kv/store/loaded_values.hpp"
#include "replica/core/output.hpp"

namespace holdfast::replica {

// Sends values and parts to peers whose own copies are damaged. Cold values are read in the
// background, and their copies are dropped afterwards, so that a repair neither blocks this node's
// clients nor displaces their values. A request may be ignored, because the peer repeats it.
class ValueDonor {
 public:
  // The references must outlive this object.
  ValueDonor(kv::StateMachine& machine, Output& output) : machine_(machine), output_(output) {}

  void receive(NodeId from, const wire::ValueRequest& request,
               std::optional<kv::WantedRecord::Distances> part);
  // Begins reads, and answers as many requests as fit into a turn. REQUIRES: the node has its keys.
  void step();
  bool is_idle() const { return requests_.empty(); }
  // Whether step() has work that needs no further read to finish.
  bool wants_turn() const { return wants_turn_; }

 private:
  struct Request {
    NodeId from;
    kv::WantedRecord wanted;
    std::optional<kv::ValueHold> sources = {};  // only if some of them had no copy
    std::vector<kv::ColdPlace> read = {};       // those ones
  };

  bool lacks_sources(const Request& request) const;
  void fetch_sources(Request& request);
  void answer(Request& request);

  kv::StateMachine& machine_;
  Output& output_;
  std::uint64_t held_bytes_ = 0;  // of the reads in requests_
  std::uint64_t key_bytes_ = 0;   // of requests_
  std::list<Request> requests_;
  bool wants_turn_ = false;
};

}  // namespace holdfast::replica
