#pragma once

#include "health/checks.hpp"

namespace holdfast::health {

// The health of a whole store, as all tools and pages show it. A cluster without shards also counts
// as a store.
struct Verdict {
  bool serves = false;   // all keys can be used
  int spare_voters = 0;  // the minimum over all shards
  std::string summary = {};
  // Critical problems come first. Problem::node is not set for the problems of other shards.
  std::vector<Problem> problems = {};
  std::vector<ShardHealth> shards = {};  // sorted by number; empty if the store has no shards

  std::string_view state() const {
    if (!serves) return "down";
    return problems.empty() ? "ok" : "degraded";
  }
};

// Judges only the view's own cluster.
ShardHealth judge_cluster(const View& view);
// Estimates the health of a shard from which no report has arrived.
ShardHealth judge_from_outside(const ShardFacts& shard);

// Returns an entry for each shard of the store except the view's own.
std::vector<ShardHealth> other_shards_of(const View& view);

// Judges the whole store. `own` is the result of judge_cluster(), to which `holdfast doctor` may
// have added problems.
Verdict judge(const View& view, ShardHealth own);
inline Verdict judge(const View& view) {
  return judge(view, judge_cluster(view));
}

}  // namespace holdfast::health
