#pragma once

#include "base/time.hpp"

namespace holdfast {

// Tests with real processes must pass on a slow or busy machine. So they set this variable to a
// factor for each fixed time after which a node or a tool gives up, or calls something stalled.
inline constexpr const char* kPatienceVariable = "HOLDFAST_TEST_PATIENCE";

// Returns such a time, multiplied by the factor. Intervals, pauses, and the times that a user has
// chosen are not stretched. REQUIRES: `patience` is at most a year.
Duration stretched(Duration patience);

// The factor is 1 until this call, so the simulator and other users of the libraries never see
// another one. REQUIRES: no other thread has started.
void stretch_patience(int factor);

}  // namespace holdfast
