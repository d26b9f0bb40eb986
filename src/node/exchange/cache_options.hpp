#pragma once

#include "node/core/context.hpp"

namespace holdfast::node {

// Writes --caches and --maxmemory-policy to the log, as CONFIG SET would: once after the start, and
// once after each change by a reload. If that fails, it tries again.
class CacheOptions {
 public:
  explicit CacheOptions(Context& node);

  void options_changed(const Options& before);

 private:
  void write_missing();

  Context& node_;
  OwnWrites::TopicId topic_;
  bool has_caches_;  // these two tell which options are still to be written
  bool has_policy_;
};

}  // namespace holdfast::node
