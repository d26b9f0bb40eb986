#pragma once

#include <cstdint>
#include <span>

#include "node/core/context.hpp"

namespace holdfast::node {

// Writes --caches and --maxmemory-policy to the log, as CONFIG SET would: once after the start, and
// once after each change by a reload. If that fails, it tries again.
class CacheOptions {
 public:
  explicit CacheOptions(Context& node)
      : node_(node),
        has_caches_(node.options.caches.has_value()),
        has_policy_(node.options.maxmemory_policy.has_value()) {}

  void options_changed(const Options& before);
  void end_turn(Instant now);
  void completed(std::span<const replica::Completion> completions);

 private:
  Context& node_;
  bool has_caches_;  // these two tell which options are still to be written
  bool has_policy_;
  bool is_under_way_ = false;
  std::uint64_t last_request_ = 0;
  Instant next_attempt_;
};

}  // namespace holdfast::node
