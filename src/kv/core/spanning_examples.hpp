#pragma once

#include <string>

namespace holdfast::kv {

// Examples of an application's requests that a store with several shards refuses by default. Each
// text is a list with commas, or empty.
struct SpanningExamples {
  std::string splittable = {};  // `cross-slot-commands split` serves these
  std::string atomic = {};      // these need a hash tag or a whole database

  bool empty() const { return splittable.empty() && atomic.empty(); }
};

}  // namespace holdfast::kv
