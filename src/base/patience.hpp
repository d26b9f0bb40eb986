#pragma once

#include "base/time.hpp"

namespace holdfast {

// This environment variable holds the factor by which stretched() multiplies built-in timeouts.
// Tests with real processes set it, so that they pass on a slow machine.
inline constexpr const char* kPatienceVariable = "HOLDFAST_TEST_PATIENCE";

// Returns a built-in timeout, multiplied by the factor from stretch_patience(). Don't use it for a
// timeout that the user has set, or for any interval or pause.
// REQUIRES: `patience` is at most a year.
Duration stretched(Duration patience);

// Sets the factor of stretched(). Without this call it is 1, as in the simulator and in other users
// of the libraries. REQUIRES: no other thread has started.
void stretch_patience(int factor);

}  // namespace holdfast
