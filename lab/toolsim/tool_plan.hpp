#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sim/counters.hpp"
#include "sim/plan.hpp"

// Runs the real code of src/tools in the simulator. See trials.hpp for what is checked.
namespace holdfast::sim {

std::vector<std::string> tool_names();
// The seeds that end in 3, 6 or 9, and the multiples of 25, try a tool. The result is empty for all
// others.
std::string_view tool_of_seed(std::uint64_t seed);
// Turns a plan from Plan::draw() into one that tries this tool. It keeps the conditions and most
// faults, and adds those that concern the tool. REQUIRES: `name` is one of tool_names().
void add_tool(Plan& plan, std::string_view name);
// Returns the events that never happened although a long swarm with all tools must meet them.
std::vector<std::string> never_happened_to_tools(const Counters& counters);

}  // namespace holdfast::sim
