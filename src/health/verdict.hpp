#pragma once

#include "health/checks.hpp"

namespace holdfast::health {

// The judgement of a whole store, which all tools and pages show. A cluster without shards is a
// store, too.
struct Verdict {
  bool serves = false;   // all keys can be used
  int spare_voters = 0;  // of the weakest shard
  std::string summary = {};
  // The critical ones come first. Only those of the view's own cluster have a `node`.
  std::vector<Problem> problems = {};
  std::vector<ShardHealth> shards = {};  // by their numbers; empty if the store has none

  std::string_view state() const {
    if (!serves) return "down";
    return problems.empty() ? "ok" : "degraded";
  }
};

// Judges only the view's own cluster.
ShardHealth judge_cluster(const View& view);
// Judges a shard that tells nothing of itself, because it is down or runs release 0.4.0.
ShardHealth judge_from_outside(const ShardFacts& shard);

// Returns an entry for each shard of the store except the view's own.
std::vector<ShardHealth> other_shards_of(const View& view);

// `own` is the result of judge_cluster(), to which the doctor has added its findings.
Verdict judge(const View& view, ShardHealth own);
inline Verdict judge(const View& view) {
  return judge(view, judge_cluster(view));
}

}  // namespace holdfast::health
