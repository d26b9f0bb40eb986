#pragma once

#include "health/facts.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Tells the operator what to set when the data fills the default memory-limit. Nobody has chosen
// that limit, so the error OOM alone would not explain it.
class MemoryWatch {
 public:
  explicit MemoryWatch(Context& node) : node_(node) {}

  void update(const health::Facts& facts);

 private:
  Context& node_;
  bool is_reported_ = false;  // a warning was logged since the memory last had room
};

}  // namespace holdfast::node
