#pragma once

#include <vector>

#include "health/refusals.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Finds out whether this node refuses writes for lack of room. It looks at the limits that the
// replica enforces, and at the replies that writes really get.
class RefusalWatch {
 public:
  explicit RefusalWatch(Context& node) : node_(node) {}

  void note_replies(const std::vector<replica::Completion>& completions);
  // REQUIRES: `facts` has the sizes of the memory and of data tiering.
  void add_to(health::Facts& facts);

 private:
  Context& node_;
  health::ShortageMeter memory_;
  health::ShortageMeter disk_room_;
};

}  // namespace holdfast::node
