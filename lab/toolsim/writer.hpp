#pragma once

#include <functional>
#include <vector>

#include "sim/world.hpp"

namespace holdfast::sim {

// A client of the store that makes the writes 1, 2, 3 and so on, each exactly once and in order.
class Writer {
 public:
  using Commands = std::function<client::Words(std::uint64_t number)>;
  struct Write {
    Instant begun;
    Instant acknowledged = Instant::max();
  };

  Writer(World& world, Commands commands);

  // Returns when the last write has been acknowledged.
  void stop();
  const std::vector<Write>& writes() const { return writes_; }
  std::uint64_t acknowledged() const { return acknowledged_; }

 private:
  void write();

  World& world_;
  Commands commands_;
  Rng rng_;
  ClerkDriver driver_;
  Timers timers_;
  std::vector<Write> writes_;
  std::uint64_t acknowledged_ = 0;
  bool is_stopped_ = false;
};

}  // namespace holdfast::sim
