#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cli/demo/local_cluster.hpp"

namespace holdfast::cli {

struct DemoStep {
  std::string title;
  // Reports what it does and observes through `say`, one line at a time. Throws NotAsExpected if
  // the cluster behaves differently.
  using Say = std::function<void(const std::string&)>;
  std::function<void(LocalCluster&, const Say&)> run;
};

// Run them in this order: each step continues with the cluster that the steps before it left.
std::vector<DemoStep> demo_steps();

}  // namespace holdfast::cli
