#pragma once

#include <cstdint>
#include <deque>

#include "replica/cold/value_loader.hpp"
#include "replica/writes/write_queue.hpp"

namespace holdfast::replica {

// Refuses writes whose cold values can't be read, before they get into the log, where they would
// halt this node. While a write waits for the disk, it and all later ones stay in the WriteQueue.
class ColdWriteCheck {
 public:
  // The arguments must outlive this object.
  ColdWriteCheck(const kv::StateMachine& machine, const LoadLimits& limits, WriteQueue& writes)
      : machine_(machine),
        limits_(limits),
        writes_(writes),
        loader_(machine, limits, ValueLoader::For::kWrites) {}

  // A later step() checks this write. REQUIRES: it is the last one that was added to the queue.
  void add(const kv::Call& write);
  void step();

 private:
  struct Waiting {
    std::uint64_t write = 0;  // see WriteQueue::last_added()
    kv::ValueHold values;
  };

  bool try_finish(Waiting& waiting);

  const kv::StateMachine& machine_;
  const LoadLimits& limits_;
  WriteQueue& writes_;
  ValueLoader loader_;
  std::deque<Waiting> waiting_;
  std::size_t fetched_ = 0;  // this many at the front of waiting_ have asked for their values
};

}  // namespace holdfast::replica
