#pragma once

#include "script/limits.hpp"

struct lua_State;

namespace holdfast::script {

// Before Rules::kRealCost, instructions are charged in batches of this size.
inline constexpr int kStepsPerCharge = 1000;

// Makes a new interpreter charge its instructions, and those of its coroutines, to the arena.
void count_instructions(lua_State* lua, Rules rules);

}  // namespace holdfast::script
