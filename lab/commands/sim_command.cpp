#include "commands/commands.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <cmath>
#include <fstream>
#include <iostream>
#include <memory>
#include <thread>

#include "commands/planted_bugs.hpp"
#include "commands/sim_report.hpp"
#include "commands/sim_scenarios.hpp"
#include "lincheck/json_lines.hpp"
#include "sim/timeline.hpp"
#include "sim/timeline_page.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::lab {

namespace {

using Clock = std::chrono::steady_clock;

int usage(const std::string& text) {
  std::cerr << "holdfast-lab sim: " << text << "\n";
  return kError;
}

std::string list_of_planted_bugs() {
  std::string list = "Planted bugs:\n";
  for (const PlantedBug& bug : kPlantedBugs) {
    list += fmt::format("  {:<32}{}\n", bug.name, bug.description);
  }
  return list;
}

sim::Plan plan_of(const SimSettings& settings, std::uint64_t seed) {
  const auto tiering =
      settings.tiering.empty() ? std::nullopt : std::optional(settings.tiering == "yes");
  sim::Plan plan = sim::plan_of_seed(seed, settings.workload, settings.shards, tiering);
  if (settings.read_mode == "local") plan.use_local_reads();
  if (settings.read_mode == "read-index") plan.use_no_leases();
  if (settings.nodes) plan.nodes = *settings.nodes;
  if (settings.duration_ms) plan.duration = Duration(std::llround(*settings.duration_ms * 1000));
  if (settings.keep) plan = sim::keep_faults(plan, *settings.keep);
  return plan;
}

// The following two functions return false if the file can't be written.
bool write_page(const std::string& path, const sim::Timeline& timeline, const sim::PageHead& head) {
  const auto written = sim::write_html(path, timeline, head);
  if (!written) std::cerr << "holdfast-lab sim: " << written.error() << "\n";
  return written.has_value();
}

bool write_history(const std::string& path, const lincheck::History& history) {
  std::ofstream file(path, std::ios::binary);
  lincheck::write_history(history, file);
  file.flush();
  if (file) return true;
  std::cerr << "holdfast-lab sim: can't write " << path << "\n";
  return false;
}

int run_seed(const SimSettings& settings, std::uint64_t seed) {
  sim::Plan plan = plan_of(settings, seed);
  if (settings.shown_shard > plan.shards)
    return usage(fmt::format("--show-shard: this run has no shard {}", settings.shown_shard));
  plan.observed = ShardId(settings.shown_shard);
  if (settings.logs) plan.log = &std::cout;
  sim::Timeline timeline;
  const auto start = Clock::now();
  const sim::RunResult result = sim::run(plan, settings.html.empty() ? nullptr : &timeline);
  print_run(plan, result, seconds_since(start));
  if (settings.verbose) print_counters(result.counters);
  if (!settings.history.empty() && !write_history(settings.history, result.history)) return kError;
  if (!settings.html.empty()) {
    const sim::PageHead head{.title = plan.text(),
                             .command = command_of(settings, seed),
                             .verdict = result.violation.value_or("all checks passed"),
                             .failed = result.violation.has_value(),
                             .failed_at = result.ended_at,
                             .hash = fmt::format("{:016x}", result.hash)};
    if (!write_page(settings.html, timeline, head)) return kError;
  }
  if (!result.violation) {
    std::cout << "all checks passed\n";
    return kPassed;
  }
  if (settings.keep || settings.keeps_going || settings.logs) {
    std::cout << "failed: " << *result.violation << "\n";
  } else {
    report_violation(settings, plan, result);
  }
  return kViolated;
}

int run_swarm(const SimSettings& settings) {
  sim::SwarmOptions options;
  options.first_seed = settings.first;
  options.seeds = settings.seeds;
  options.threads = settings.jobs != 0 ? settings.jobs : std::thread::hardware_concurrency();
  options.plan_of = [&settings](std::uint64_t seed) { return plan_of(settings, seed); };
  const auto start = Clock::now();
  ProgressLine line;
  if (settings.keeps_going) {
    options.on_violation = [](std::uint64_t seed, const std::string& violation) {
      std::cout << fmt::format("seed {} failed: {}\n", seed, violation) << std::flush;
    };
  }
  const sim::SwarmResult result = sim::swarm(options, [&](const sim::SwarmProgress& now) {
    const double seconds = seconds_since(start);
    line.show(fmt::format(
        "{} {} of {} seeds, {} events/s", progress_bar(now.seeds_done, settings.seeds),
        now.seeds_done, settings.seeds,
        grouped(static_cast<std::uint64_t>(static_cast<double>(now.events) / seconds))));
  });
  line.clear();
  const double seconds = seconds_since(start);
  std::cout << fmt::format(
      "{} seeds, {} events, {} s of virtual time in {:.1f} s ({} events/s on {} threads)\nhash "
      "{:016x}\n",
      result.seeds_done, grouped(result.events),
      grouped(static_cast<std::uint64_t>(result.virtual_time.count() / 1'000'000)), seconds,
      grouped(static_cast<std::uint64_t>(static_cast<double>(result.events) / seconds)),
      options.threads, result.hash);
  print_counters(result.counters);
  for (const std::string& what : sim::never_happened(result.counters)) {
    std::cout << fmt::format("  {:>14}  {}\n", "never", what);
  }
  if (!result.broken_seed) {
    std::cout << "all checks passed\n";
    return kPassed;
  }
  if (settings.keeps_going) return kViolated;
  sim::Plan plan = plan_of(settings, *result.broken_seed);
  report_violation(settings, plan, sim::run(plan));
  return kViolated;
}

int run(const SimSettings& settings) {
  if (!settings.plant.empty()) {
    if (!kHasPlantedBugs)
      return usage("--plant needs a build with planted bugs: scripts/build planted");
    const auto bug = Bug::find(settings.plant);
    if (!bug) return usage("there is no planted bug '" + settings.plant + "'; --help lists them");
    plant(bug);
  }
  const sim::Workload* workload = sim::find_workload(settings.workload);
  if (workload != nullptr && settings.shards && *settings.shards < workload->shards_min)
    return usage(fmt::format("the workload {} needs at least {} shards", workload->name,
                             workload->shards_min));
  if (settings.list) return list_scenarios();
  if (!settings.scenario.empty()) return run_scenario(settings);
  if (settings.seeds != 0) return run_swarm(settings);
  return run_seed(settings, settings.seed.value_or(1));
}

}  // namespace

void add_sim_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("sim",
                                         "Simulate a cluster with clients, network, disks and "
                                         "faults, all determined by a seed, and check its "
                                         "guarantees");
  if (kHasPlantedBugs) command->footer(list_of_planted_bugs);
  const auto settings = std::make_shared<SimSettings>();
  auto keep = std::make_shared<std::string>();
  CLI::Option* seeds =
      command->add_option("--seeds", settings->seeds, "Run this many seeds, on several threads")
          ->type_name("N");
  command
      ->add_option("--seed", settings->seed,
                   "Run a single seed; 1 if neither --seed nor --seeds is given")
      ->type_name("S")
      ->excludes(seeds);
  command->add_option("--first", settings->first, "The first seed of --seeds")
      ->type_name("S")
      ->capture_default_str();
  command
      ->add_option("--jobs", settings->jobs,
                   "Number of threads for --seeds; one per core if not given")
      ->type_name("N");
  command
      ->add_option("--nodes", settings->nodes, "Nodes in each shard, instead of the seed's choice")
      ->type_name("N")
      ->check(CLI::Range(1, 7));
  command
      ->add_option("--shards", settings->shards,
                   "Number of shards; otherwise the even seeds have 2 to 4")
      ->type_name("N")
      ->check(CLI::Range(1, 8));
  std::vector<std::string> workloads{std::string(sim::kNoWorkload)};
  for (const sim::Workload* workload : sim::all_workloads()) workloads.emplace_back(workload->name);
  command
      ->add_option("--workload,--tool", settings->workload,
                   "The workload, instead of the seed's choice; none: only the usual clients")
      ->type_name("NAME")
      ->check(CLI::IsMember(workloads));
  command
      ->add_option("--read-mode", settings->read_mode,
                   "The read mode, instead of the seed's choice")
      ->type_name("MODE")
      ->check(CLI::IsMember({"read-index", "local"}));
  command
      ->add_option("--tiering", settings->tiering,
                   "Whether data tiering is on, instead of the seed's choice")
      ->type_name("yes|no")
      ->check(CLI::IsMember({"yes", "no"}));
  command->add_option("--show-shard", settings->shown_shard, "The shard whose nodes --html shows")
      ->type_name("N")
      ->check(CLI::PositiveNumber)
      ->capture_default_str()
      ->excludes(seeds);
  command
      ->add_flag("--log", settings->logs,
                 "Print the faults, the logs of all nodes and the clients' bytes of a single seed")
      ->excludes(seeds);
  command
      ->add_option("--duration", settings->duration_ms,
                   "Virtual time with clients and faults, instead of the seed's choice")
      ->type_name("MS")
      ->check(CLI::NonNegativeNumber);
  command
      ->add_option("--keep", *keep,
                   "Inject only these faults of a single seed, by number; none: no faults")
      ->type_name("I,J,…")
      ->excludes(seeds);
  command
      ->add_option("--html", settings->html,
                   "Write the timeline of a single seed to this HTML page")
      ->type_name("FILE")
      ->excludes(seeds);
  command
      ->add_option(
          "--history", settings->history,
          "Write the clients' operations of a single seed to this file, for holdfast-lab check")
      ->type_name("FILE")
      ->excludes(seeds);
  command
      ->add_option("--plant", settings->plant,
                   "Switch on a planted bug (needs scripts/build planted, where --help lists them)")
      ->type_name("NAME");
  command
      ->add_option("--scenario", settings->scenario, "Run this scenario instead of a random plan")
      ->type_name("NAME")
      ->excludes("--nodes", "--shards", "--log", "--workload", "--keep", "--history");
  command->add_flag("--keep-going", settings->keeps_going,
                    "Name each of --seeds that fails, instead of shrinking the first one");
  command->add_flag("--list", settings->list, "Print the names of all scenarios");
  command->add_flag("--verbose", settings->verbose, "Print how often each kind of event happened");
  command->callback([settings, keep, &exit_code] {
    if (!keep->empty()) {
      settings->keep.emplace();
      for (const std::string& index : CLI::detail::split(*keep, ',')) {
        if (index == "none") continue;
        std::size_t value = 0;
        if (!CLI::detail::lexical_cast(index, value)) {
          exit_code = usage("--keep: '" + index + "' is not a number");
          return;
        }
        settings->keep->push_back(value);
      }
    }
    exit_code = run(*settings);
  });
}

}  // namespace holdfast::lab
