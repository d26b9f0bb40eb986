#pragma once

#include <string>

namespace holdfast::kv {

// Examples of an application's cross-slot requests, which a store with several shards refuses by
// default. Each field is a comma-separated list, or empty.
struct SpanningExamples {
  std::string splittable = {};  // requests that work with `cross-slot-commands split`
  std::string atomic = {};      // requests that need a hash tag, or an unsharded database

  bool empty() const { return splittable.empty() && atomic.empty(); }
};

}  // namespace holdfast::kv
