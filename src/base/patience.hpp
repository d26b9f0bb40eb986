#pragma once

#include "base/time.hpp"

namespace holdfast {

// Tests with real processes set this environment variable in order to pass on a slow machine. It
// holds the factor for those built-in timeouts that go through stretched().
inline constexpr const char* kPatienceVariable = "HOLDFAST_TEST_PATIENCE";

// Returns a built-in timeout, multiplied by the factor from stretch_patience(). Not for intervals,
// pauses, or timeouts that the user has set. REQUIRES: `patience` is at most a year.
Duration stretched(Duration patience);

// Sets the factor of stretched(). Without this call it is 1, as in the simulator and in other users
// of the libraries. REQUIRES: no other thread has started.
void stretch_patience(int factor);

}  // namespace holdfast
