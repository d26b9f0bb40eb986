#pragma once

#include "script/limits.hpp"

struct lua_State;

namespace holdfast::script {

// Under rules older than Rules::kRealCost, all instructions cost the same, and are charged in
// batches of this size.
inline constexpr int kStepsPerCharge = 1000;

// Installs the hook that charges the instructions of a new interpreter, including its coroutines,
// to the script's work budget in the Arena.
void count_instructions(lua_State* lua, Rules rules);

}  // namespace holdfast::script
