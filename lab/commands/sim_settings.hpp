#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace holdfast::lab {

// The options of `holdfast-lab sim`.
struct SimSettings {
  std::optional<std::uint64_t> seed;
  std::uint64_t seeds = 0;  // 0: run a single seed
  std::uint64_t first = 1;
  unsigned jobs = 0;  // threads; 0: one for each core
  std::optional<std::size_t> nodes;
  std::optional<std::size_t> shards;
  std::size_t shown_shard = 1;
  std::string workload;   // empty: the seed's choice
  std::string read_mode;  // the same
  std::string tiering;    // the same
  std::optional<double> duration_ms;
  std::optional<std::vector<std::size_t>> keep;  // numbers of the faults to inject
  std::string scenario;                          // empty: the seed makes the plan
  bool list = false;
  std::string html;
  std::string history;
  std::string plant;
  bool logs = false;
  bool verbose = false;
  bool keeps_going = false;
  std::size_t shrink_runs = 300;
};

}  // namespace holdfast::lab
