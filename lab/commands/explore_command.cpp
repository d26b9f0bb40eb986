#include "commands/commands.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <cmath>
#include <ctime>
#include <fstream>
#include <iostream>
#include <memory>
#include <stdexcept>

#include "commands/planted_bugs.hpp"
#include "explore/script.hpp"

namespace holdfast::lab {

namespace {

using explore::Bounds;
using explore::Report;
using explore::Stats;
using Clock = std::chrono::steady_clock;

constexpr double kGiB = 1024.0 * 1024 * 1024;

struct ExploreSettings {
  Bounds bounds;
  std::uint64_t states_max = 0;
  double memory_max_gib = 8;
  double timeout_s = 0;
  std::string plant;
  std::string script;
};

double resident_bytes() {
  std::ifstream statm("/proc/self/statm");
  std::uint64_t total = 0;
  std::uint64_t resident = 0;
  statm >> total >> resident;
  return static_cast<double>(resident) * static_cast<double>(sysconf(_SC_PAGESIZE));
}

// Stops the exploration at its limits. Until then it shows the progress if stderr is a terminal.
class ExploreWatchdog {
 public:
  explicit ExploreWatchdog(const ExploreSettings& settings) : settings_(settings) {}

  bool should_continue(const Stats& stats) {
    const double bytes = resident_bytes();
    const double s = seconds();
    if (settings_.states_max != 0 && stats.states >= settings_.states_max) {
      return stop("--states-max");
    }
    if (settings_.timeout_s != 0 && s >= settings_.timeout_s) return stop("--timeout");
    if (bytes + static_cast<double>(stats.growth) > settings_.memory_max_gib * kGiB) {
      return stop("--memory-max");
    }
    if (terminal_ && s >= shown_s_ + 0.5) {
      shown_s_ = s;
      std::cerr
          << fmt::format(
                 "\r{:.1f} M states, depth {}, {:.1f} M waiting, {:.0f} k/s, {:.1f} GiB \x1b[K",
                 static_cast<double>(stats.states) / 1e6, stats.depth,
                 static_cast<double>(stats.waiting) / 1e6,
                 static_cast<double>(stats.states) / s / 1e3, bytes / kGiB)
          << std::flush;
    }
    return true;
  }

  void clear_line() const {
    if (terminal_) std::cerr << "\r\x1b[K" << std::flush;
  }
  double seconds() const { return std::chrono::duration<double>(Clock::now() - start_).count(); }
  const std::string& stopped_by() const { return stopped_by_; }

 private:
  bool stop(const char* option) {
    stopped_by_ = option;
    return false;
  }

  const ExploreSettings& settings_;
  Clock::time_point start_ = Clock::now();
  bool terminal_ = isatty(STDERR_FILENO) != 0;
  double shown_s_ = 0;
  std::string stopped_by_;
};

void print(const Stats& stats, double seconds) {
  const auto states = static_cast<double>(stats.states);
  const double cpu = static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
  std::cout << fmt::format(
      "states       {} distinct, {} not explored\n"
      "transitions  {}\n"
      "depth        {} steps\n"
      "nodes        {} states of single nodes, {} messages, {} turns\n"
      "time         {:.1f} s; {:.1f} s of CPU time, {:.0f} states per CPU second\n"
      "memory       {:.2f} GiB\n"
      "missed       a state, with probability {:.0e}: two states may have equal fingerprints\n",
      stats.states, stats.waiting, stats.transitions, stats.depth, stats.node_states,
      stats.messages, stats.turns, seconds, cpu, states / cpu, resident_bytes() / kGiB,
      states * states / std::exp2(65));
}

int print_counterexample(const explore::Counterexample& found, const explore::Model& model,
                         const std::string& path) {
  std::cout << fmt::format("end          this property is broken after {} steps: {}\n",
                           found.steps.size(), found.property);
  const std::string script = explore::script_of(found, model);
  if (path.empty()) {
    std::cout << "\n" << script;
    return kViolated;
  }
  std::ofstream out(path);
  out << script << std::flush;
  if (!out) throw std::runtime_error("--script: can't write " + path);
  std::cout << fmt::format("script       {}\n", path);
  return kViolated;
}

int explore_all(const ExploreSettings& settings) {
  explore::Explorer explorer(settings.bounds);
  ExploreWatchdog watchdog(settings);
  const Report report =
      explorer.run([&](const Stats& stats) { return watchdog.should_continue(stats); });
  const double seconds = watchdog.seconds();
  watchdog.clear_line();
  print(report.stats, seconds);
  switch (report.end) {
    case Report::End::kExhausted:
      std::cout << "end          all states explored; every property holds\n";
      return kPassed;
    case Report::End::kStopped:
      std::cout << fmt::format("end          stopped by {}; every property held so far\n",
                               watchdog.stopped_by());
      return kUndecided;
    case Report::End::kBroken:
      return print_counterexample(*report.counterexample, explorer.model(), settings.script);
  }
  return kError;
}

void add_bounds(CLI::App& command, Bounds& bounds) {
  const auto add = [&](const char* name, auto& bound, int low, int high, const char* what) {
    command.add_option(name, bound, what)
        ->type_name("N")
        ->check(CLI::Range(low, high))
        ->capture_default_str();
  };
  add("--nodes", bounds.nodes, 2, explore::kNodesMax, "Number of nodes");
  add("--terms", bounds.terms, 1, explore::kTermsMax, "Highest term");
  add("--messages", bounds.messages, 1, explore::kMessagesMax,
      "Messages in flight; if there are more, each choice of N is tried and the rest is lost");
  add("--writes", bounds.writes, 0, 4,
      "Unfinished writes of a disk; if there are more, the oldest finish");
  add("--entries", bounds.entries, 1, explore::kEntriesMax, "Entries in one AppendRequest");
  add("--proposals", bounds.proposals, 0, explore::kEntriesMax, "Commands proposed to leaders");
  add("--crashes", bounds.crashes, 0, 9, "Crashes, each followed by a restart");
  add("--duplicates", bounds.duplicates, 0, 9, "Messages delivered a second time");
  add("--reads", bounds.reads, 0, 9, "Linearizable reads");
  add("--transfers", bounds.transfers, 0, 9, "Leadership transfers");
  add("--changes", bounds.changes, 0, 9, "Membership changes, each to any set of voters");
  add("--snapshots", bounds.snapshots, 0, 9,
      "Snapshots; each can be sent and installed at any time");
  add("--put-backs", bounds.put_backs, 0, 9,
      "Disks that are copied, and later put back to that copy");
  add("--voters", bounds.voters, 1, explore::kNodesMax, "Nodes that are members at the start");
  command.add_flag("--learners", bounds.learners,
                   "A membership change keeps the nodes without a vote as learners");
  command.add_flag("--pre-votes", bounds.pre_votes,
                   "Explore pre-votes message by message; without this they are granted at once");
}

void check(const ExploreSettings& settings) {
  const Bounds& bounds = settings.bounds;
  if (explore::longest_log(bounds) > explore::kEntriesMax) {
    throw CLI::ValidationError(fmt::format(
        "the log can get too long: --terms + --proposals + 2 * --changes must be at most {}",
        explore::kEntriesMax));
  }
  if (settings.plant.empty()) return;
  const auto bug = Bug::find(settings.plant);
  if (!kHasPlantedBugs) {
    throw CLI::ValidationError("--plant", "needs a build with planted bugs: scripts/build planted");
  }
  if (!bug) throw CLI::ValidationError("--plant", "there is no planted bug " + settings.plant);
  plant(bug);
}

}  // namespace

void add_explore_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand(
      "explore",
      "Explore every state that a Raft cluster can reach within bounds, and check the properties "
      "of Raft in each");
  const auto settings = std::make_shared<ExploreSettings>();
  add_bounds(*command, settings->bounds);
  command->add_option("--states-max", settings->states_max, "Stop after this many distinct states")
      ->type_name("N");
  command
      ->add_option("--memory-max", settings->memory_max_gib, "Stop when this much memory is used")
      ->type_name("GiB")
      ->capture_default_str();
  command->add_option("--timeout", settings->timeout_s, "Stop after this many seconds")
      ->type_name("S");
  command
      ->add_option("--plant", settings->plant,
                   "Switch on a planted bug (needs scripts/build planted)")
      ->type_name("NAME");
  command
      ->add_option("--script", settings->script,
                   "Write a counterexample to this file, as a test script")
      ->type_name("FILE");
  command->callback([settings, &exit_code] {
    check(*settings);
    exit_code = explore_all(*settings);
  });
}

}  // namespace holdfast::lab
