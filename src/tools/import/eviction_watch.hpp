#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "tools/common/environment.hpp"

namespace holdfast::tools::importing {

// Notices if a cluster with caches evicts keys during an import, because data is missing then.
class EvictionWatch {
 public:
  // Notes how many keys each node has evicted so far.
  EvictionWatch(Environment& environment, Cluster& cluster);

  // Throws Failure if keys were evicted since then, or if a cache is so full that they will be. A
  // cluster that follows a server evicts only after the switch-over. With caches, this call takes
  // about a second, and asks all nodes. REQUIRES: the cluster has confirmed the writes.
  void check();

 private:
  // Each node counts from its own start. A node that does not answer is left out.
  std::map<std::string, std::uint64_t> count_evicted();

  Environment& environment_;
  Cluster& cluster_;
  std::map<std::string, std::uint64_t> before_;  // by address
};

}  // namespace holdfast::tools::importing
