// Runs scripts and transactions, and compares the work charged for each with the CPU time that it
// really takes; see docs/internals/work.md.

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/integer.hpp"
#include "work/subject.hpp"

namespace holdfast::work_bench {
namespace {

constexpr const char* kUsage = R"(usage: bench_work [WORK [PART [SIZE]]]

Loops each case of bench/work/*.txt, and prints its processor time for each unit of charged work.
Fails if that is above 4, or if visited work brings it below 0.8. Run it in the project's root.

  WORK  units of work for each case; default 10000000
  PART  only the cases whose line has this text
  SIZE  elements of the large collections; default 200000
)";
constexpr const char* kFolder = "bench/work";
constexpr double kRatioMax = 4, kRatioMin = 0.8;

class Benchmark {
 public:
  Benchmark(std::uint64_t work, std::uint64_t size) : work_(work), size_(size) {}

  void run(const Section& section, std::string_view part) {
    subject_.reset();
    estimating_.reset();
    for (const Case& one : section.cases) {
      if (!one.name.contains(part)) continue;
      ++cases;
      if (!subject_) subject_.emplace(kFolder, section, size_, kv::kRules);
      try {
        judge(section, one);
      } catch (const std::exception& error) {
        ++failures;
        std::printf("ERROR %s: %s\n", one.name.c_str(), error.what());
      }
    }
  }

  int cases = 0;
  int failures = 0;

 private:
  void judge(const Section& section, const Case& one) {
    constexpr std::uint64_t kTransactionRounds = 200;
    const std::uint64_t rounds = one.is_transaction ? kTransactionRounds : UINT32_MAX;
    Measurement best = subject_->run(one, rounds, work_);
    // Retry a slow case and keep its fastest run, because noise from other processes only adds
    // time.
    for (int retry = 0; retry < 4 && best.ratio() > kRatioMax; ++retry)
      best = std::ranges::min(best, subject_->run(one, rounds, work_), {}, &Measurement::ratio);
    const bool is_under = best.ratio() > kRatioMax;
    const bool is_over = best.ratio() < kRatioMin && exceeds_estimate(section, one, best);
    if (is_under || is_over) ++failures;
    std::printf("%-5s %6.2f %10.0f  %s\n",
                is_under  ? "UNDER"
                : is_over ? "OVER"
                          : "ok",
                best.ratio(), best.processor_ns / static_cast<double>(best.rounds),
                one.name.c_str());
  }

  // Runs the case again under older rules (those of feature::kShards), which only estimated the
  // work. Returns whether `measured.work` exceeds that estimate by more than 10 %.
  bool exceeds_estimate(const Section& section, const Case& one, const Measurement& measured) {
    if (one.body.ends_with("-- pays ahead")) return false;
    try {
      if (!estimating_) estimating_.emplace(kFolder, section, size_, kv::feature::kShards.since);
      return measured.work * 10 > estimating_->run(one, measured.rounds, UINT64_MAX).work * 11;
    } catch (const std::exception& error) {
      // The older rules version lacks this command, so there is nothing to compare with.
      if (std::string_view(error.what()).contains("Unknown Redis command")) return false;
      throw;
    }
  }

  std::uint64_t work_;
  std::uint64_t size_;
  std::optional<Subject> subject_;
  std::optional<Subject> estimating_;
};

int run_all(std::span<char*> args) {
  const auto work = parse_unsigned<std::uint64_t>(args.size() > 1 ? args[1] : "10000000");
  const auto size = parse_unsigned<std::uint64_t>(args.size() > 3 ? args[3] : "200000");
  if (!work || !size || args.size() > 4) {
    const bool asks = std::string_view(args[1]) == "--help";
    std::fputs(kUsage, asks ? stdout : stderr);
    return asks ? 0 : 2;
  }
  Benchmark benchmark(*work, *size);
  std::puts("     ns/unit   ns/round  case");
  for (const char* file : {"/commands.txt", "/lua.txt"}) {
    for (const Section& section : read_sections(std::string(kFolder) + file))
      benchmark.run(section, args.size() > 2 ? args[2] : "");
  }
  std::printf("%d cases, %d failed\n", benchmark.cases, benchmark.failures);
  return benchmark.cases > 0 && benchmark.failures == 0 ? 0 : 1;
}

}  // namespace
}  // namespace holdfast::work_bench

int main(int argc, char** argv) try {
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  return holdfast::work_bench::run_all({argv, static_cast<std::size_t>(argc)});
} catch (const std::exception& error) {
  std::fprintf(stderr, "bench_work: %s\n", error.what());
  return 1;
}
