#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/time.hpp"
#include "frontend/shared/statistics.hpp"
#include "replica/core/types.hpp"

namespace holdfast::frontend {

// A measurement of a node, with its name in each place that shows it. An empty name leaves it out
// of that place. The names must have static lifetime.
struct Figure {
  // INFO shows a Duration in microseconds, and a metric in seconds. Only INFO can show a text.
  std::variant<std::uint64_t, Duration, std::string> value;
  std::string_view info = {};
  // The name among the node's facts, which /status and the other members get; see
  // health::Facts::set_figures(). REQUIRES: the value is an integer.
  std::string_view fact = {};
  std::string_view metric = {};  // without "holdfast_"; that of a counter ends with "_total"
  std::string_view help = {};    // describes the metric
};
using Figures = std::vector<Figure>;

// Each group is a run of lines in INFO.
Figures raft_figures(const replica::Status& status);
Figures tiering_figures(const replica::TieringStatus& tiering);
Figures removal_figures(const kv::Removals& removals);
Figures traffic_figures(const Statistics& statistics);

// Returns all groups, for the facts and the metrics.
Figures all_figures(const replica::Status& status, const Statistics& statistics);

}  // namespace holdfast::frontend
