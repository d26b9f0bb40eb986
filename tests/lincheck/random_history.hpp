#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/prng.hpp"
#include "lincheck/history.hpp"

namespace holdfast::lincheck {

// How random histories are made.
struct Mix {
  std::vector<Kind> kinds;
  std::uint64_t keys = 1;
  std::uint64_t operations_max = 7;
  std::uint64_t time = 12;  // of all calls and returns; the shorter, the more overlap
  std::uint64_t unknown_percent = 20;
  bool distinct = false;  // each write has its own value; if false, writes share a few values
  std::vector<std::string_view> commands = {};  // for kCollection, by their names
};

// Returns a linearizable history. Each operation takes effect on a Store at a time between its call
// and its return. An operation with an unknown outcome takes effect at any time after its call, or
// never.
History random_history(const Mix& mix, Prng& prng);

// Changes an output or a time, or removes a return. Usually, but not always, the history is not
// linearizable then.
void damage(History& history, Prng& prng);

}  // namespace holdfast::lincheck
