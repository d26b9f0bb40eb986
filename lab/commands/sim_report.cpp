#include "commands/sim_report.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <iostream>

#include "sim/last_events.hpp"

namespace holdfast::lab {

namespace {

constexpr std::size_t kLastEvents = 40;

std::string milliseconds(Duration time) {
  return fmt::format("{}.{:03} ms", time.count() / 1000, time.count() % 1000);
}

}  // namespace

ProgressLine::ProgressLine() : on_terminal_(::isatty(STDERR_FILENO) == 1) {}

void ProgressLine::show(const std::string& text) {
  if (!on_terminal_) return;
  std::fprintf(stderr, "\r\033[K%s", text.c_str());
  std::fflush(stderr);
  shown_ = true;
}

void ProgressLine::clear() {
  if (!shown_) return;
  std::fprintf(stderr, "\r\033[K");
  std::fflush(stderr);
  shown_ = false;
}

std::string progress_bar(std::uint64_t done, std::uint64_t all) {
  constexpr std::size_t kWidth = 30;
  const std::size_t filled = all == 0 ? kWidth : static_cast<std::size_t>(done * kWidth / all);
  return fmt::format("[{}{}] {:>3} %", std::string(filled, '#'), std::string(kWidth - filled, '.'),
                     all == 0 ? 100 : done * 100 / all);
}

std::string grouped(std::uint64_t number) {
  std::string digits = std::to_string(number);
  for (auto at = static_cast<std::ptrdiff_t>(digits.size()) - 3; at > 0; at -= 3) {
    digits.insert(static_cast<std::size_t>(at), 1, ',');
  }
  return digits;
}

std::string command_of(const SimSettings& settings, std::uint64_t seed) {
  std::string command = fmt::format("holdfast-lab sim --seed {}", seed);
  if (!settings.workload.empty()) command += " --workload " + settings.workload;
  if (!settings.tiering.empty()) command += " --tiering " + settings.tiering;
  if (!settings.read_mode.empty()) command += " --read-mode " + settings.read_mode;
  if (settings.shards) command += fmt::format(" --shards {}", *settings.shards);
  if (settings.nodes) command += fmt::format(" --nodes {}", *settings.nodes);
  if (settings.duration_ms) command += fmt::format(" --duration {}", *settings.duration_ms);
  if (!settings.plant.empty()) command += " --plant " + settings.plant;
  if (!settings.keep) return command;
  const auto& kept = *settings.keep;
  return command +
         (kept.empty() ? " --keep none" : fmt::format(" --keep {}", fmt::join(kept, ",")));
}

void print_counters(const sim::Counters& counters) {
  for (const auto& [what, times] : counters.counts()) {
    std::cout << fmt::format("  {:>14}  {}\n", grouped(times), what);
  }
}

void print_run(const sim::Plan& plan, const sim::RunResult& result, double seconds) {
  std::cout << fmt::format("seed {}: {}\n", plan.seed, plan.text());
  std::cout << fmt::format(
      "{} events in {} of virtual time, {:.2f} s ({} events/s)\nhash {:016x}\n",
      grouped(result.events), milliseconds(result.virtual_time), seconds,
      grouped(
          static_cast<std::uint64_t>(static_cast<double>(result.events) / std::max(seconds, 1e-6))),
      result.hash);
}

void report_violation(const SimSettings& settings, const sim::Plan& plan,
                      const sim::RunResult& broken) {
  std::cout << fmt::format("\nseed {} failed: {}\n", plan.seed, *broken.violation);
  ProgressLine line;
  const sim::ShrinkResult shrunk =
      sim::shrink(plan, broken, settings.shrink_runs, [&](const sim::ShrinkResult& now) {
        line.show(fmt::format("shrinking: {} of {} faults left after {} runs", now.kept.size(),
                              plan.faults.size(), now.runs));
      });
  line.clear();
  std::cout << fmt::format("\nshrunk in {} runs: {} of {} faults are enough for this failure: {}\n",
                           shrunk.runs, shrunk.kept.size(), plan.faults.size(),
                           *shrunk.result.violation);
  for (const std::size_t index : shrunk.kept) {
    const sim::Fault& fault = plan.faults[index];
    std::cout << fmt::format(
        "  fault {:>2} at {:>6} ms for {:>5} ms: {}{}\n", index, fault.at.count() / 1000,
        fault.lasts.count() / 1000, to_string(fault.kind),
        plan.shards > 1 ? fmt::format(" at shard {}", fault.shard.value()) : "");
  }
  sim::LastEvents last(kLastEvents);
  sim::run(shrunk.plan, &last);
  std::cout << "\nthe last events:\n";
  for (const std::string& text : last.lines()) std::cout << "  " << text << "\n";
  SimSettings smallest = settings;
  smallest.duration_ms = static_cast<double>(shrunk.plan.duration.count()) / 1000;
  smallest.keep = shrunk.kept;
  std::cout << "\nto reproduce it:\n  " << command_of(smallest, plan.seed) << " --html run.html\n";
}

}  // namespace holdfast::lab
