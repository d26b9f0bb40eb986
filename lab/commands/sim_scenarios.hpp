#pragma once

#include "commands/sim_settings.hpp"

// `holdfast-lab sim --list` and `--scenario`. Both functions return the exit code.
namespace holdfast::lab {

int list_scenarios();
// Runs the scenario with one seed, or with many until one of them fails.
int run_scenario(const SimSettings& settings);

}  // namespace holdfast::lab
