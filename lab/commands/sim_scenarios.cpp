#include "commands/sim_scenarios.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <iostream>
#include <vector>

#include "base/check.hpp"
#include "commands/commands.hpp"
#include "commands/sim_report.hpp"
#include "scenarios/scenario.hpp"
#include "sim/timeline_page.hpp"

namespace holdfast::lab {

namespace {

std::vector<sim::Scenario> all_scenarios() {
  std::vector<sim::Scenario> all;
  for (const auto suite : {sim::raft_scenarios(), sim::kv_scenarios(), sim::shard_scenarios()}) {
    all.insert(all.end(), suite.begin(), suite.end());
  }
  return all;
}

// Runs the scenario. Returns the reason for its failure, or an empty string if it passed.
std::string failure_of(const sim::Scenario& scenario, sim::ScenarioRun& run) {
  const ChecksThrow checks_throw;
  try {
    scenario.run(run);
  } catch (const std::exception& broken) {
    return broken.what();
  }
  return {};
}

int run_with_seed(const SimSettings& settings, const sim::Scenario& scenario, std::uint64_t seed) {
  sim::Timeline timeline;
  sim::ScenarioRun run{.seed = seed, .observer = settings.html.empty() ? nullptr : &timeline};
  std::string command =
      fmt::format("holdfast-lab sim --scenario {} --seed {}", scenario.name, seed);
  if (settings.duration_ms) {
    run.duration = Duration(std::llround(*settings.duration_ms * 1000));
    command += fmt::format(" --duration {}", *settings.duration_ms);
  }
  const std::string failure = failure_of(scenario, run);
  if (!failure.empty()) {
    std::cout << fmt::format("{} FAILED with seed {}: {}\nto see it again:\n  {} --html run.html\n",
                             scenario.name, seed, failure, command);
  } else if (settings.seeds == 0) {
    std::cout << fmt::format("{} passed with seed {}, {} events, hash {:016x}\n", scenario.name,
                             seed, grouped(run.events), run.hash);
    for (const auto& [name, value] : run.figures) {
      std::cout << fmt::format("  {:>14}  {}\n", grouped(value), name);
    }
  }
  if (!settings.html.empty()) {
    const sim::PageHead head{.title = fmt::format("{}: {}", scenario.name, scenario.about),
                             .command = command,
                             .verdict = failure.empty() ? "passed" : failure,
                             .failed = !failure.empty(),
                             .hash = fmt::format("{:016x}", run.hash)};
    if (const auto written = sim::write_html(settings.html, timeline, head); !written) {
      std::cerr << "holdfast-lab sim: " << written.error() << "\n";
      return kError;
    }
  }
  return failure.empty() ? kPassed : kViolated;
}

}  // namespace

int list_scenarios() {
  for (const sim::Scenario& scenario : all_scenarios()) {
    std::cout << fmt::format("{:<9}{:<62} {}\n", scenario.suite, scenario.name, scenario.about);
  }
  return kPassed;
}

int run_scenario(const SimSettings& settings) {
  const auto all = all_scenarios();
  const auto found = std::ranges::find(all, settings.scenario, &sim::Scenario::name);
  if (found == all.end()) {
    std::cerr << "holdfast-lab sim: there is no scenario '" << settings.scenario
              << "'; --list names them\n";
    return kError;
  }
  if (settings.seeds == 0) return run_with_seed(settings, *found, settings.seed.value_or(1));
  ProgressLine line;
  for (std::uint64_t done = 0; done < settings.seeds; ++done) {
    line.show(fmt::format("{} {}", progress_bar(done, settings.seeds), found->name));
    const int code = run_with_seed(settings, *found, settings.first + done);
    if (code != kPassed) return code;
  }
  line.clear();
  std::cout << fmt::format("{}: {} seeds passed\n", found->name, settings.seeds);
  return kPassed;
}

}  // namespace holdfast::lab
