#include "tools/import/eviction_watch.hpp"

#include <algorithm>

#include "base/integer.hpp"
#include "tools/import/servers.hpp"

namespace holdfast::tools::importing {
namespace {

constexpr std::string_view kEvictionRemedy =
    ". Holdfast needs more memory than Redis for the same data: raise --maxmemory or the cache's "
    "budget, and import again";

Fields cache_facts(Cluster& cluster) {
  return Fields::of_info(cluster.call({"INFO", "caches", "memory"}));
}

// This follows replica::Evictor and DataLimit. A line of INFO CACHES ends with
// ",budget=…,policy=…,keys=…,bytes=…".
bool is_about_to_evict(const std::string& line, const Fields& facts) {
  const auto number = [&](const std::string& name) {
    return parse_unsigned<std::uint64_t>(part_of_info(line, name)).value_or(0);
  };
  std::uint64_t bytes = number("bytes");
  std::uint64_t budget = number("budget");
  if (budget == 0) {  // the whole store has no budget while the cluster follows a server
    const std::uint64_t limit = facts.number("maxmemory");
    const std::uint64_t used = facts.number("used_memory");
    bytes = std::max(bytes, facts.number("used_memory_dataset"));
    budget = limit - std::min(used - std::min(used, bytes), limit / 2);
  }
  return number("keys") > 0 && budget > 0 && bytes > budget - budget / 10;
}

}  // namespace

EvictionWatch::EvictionWatch(Environment& environment, Cluster& cluster)
    : environment_(environment), cluster_(cluster) {
  const Fields facts = cache_facts(cluster);
  if (facts.fields.empty()) environment.notice("without +info, the import can't notice evictions");
  if (facts.fields.contains("cache0")) before_ = count_evicted();
}

std::map<std::string, std::uint64_t> EvictionWatch::count_evicted() {
  std::map<std::string, std::uint64_t> counts;
  for (const Address& address : cluster_.group().addresses()) {
    try {
      const resp::Value stats = cluster_.open(address, false).link.demand({"INFO", "stats"});
      counts[address.to_string()] = Fields::of_info(stats).number("evicted_keys");
    } catch (const LinkLost&) {  // NOLINT(bugprone-empty-catch): the others evict the same keys
    }
  }
  return counts;
}

void EvictionWatch::check() {
  if (!cache_facts(cluster_).fields.contains("cache0")) return;
  // The nodes need this time to measure their memory, and to tell the leader their limits.
  environment_.pause(std::chrono::milliseconds(1200));
  const Fields facts = cache_facts(cluster_);
  const auto counts = count_evicted();
  if (counts.empty()) throw Failure("no node tells whether it has evicted keys");
  std::uint64_t evicted = 0;
  for (const auto& [address, count] : counts) {
    const std::uint64_t before = before_[address];
    evicted = std::max(evicted, count < before ? count : count - before);
  }
  if (evicted > 0) {
    throw Failure("the cluster has evicted " + std::to_string(evicted) +
                  " keys meanwhile, so data is missing" + std::string(kEvictionRemedy));
  }
  for (std::size_t number = 0;; ++number) {
    const std::string line = facts.text("cache" + std::to_string(number));
    if (line.empty()) return;
    if (!is_about_to_evict(line, facts)) continue;
    throw Failure("the cluster is going to evict keys, because the cache " + in_quotes(line) +
                  " is full" + std::string(kEvictionRemedy));
  }
}

}  // namespace holdfast::tools::importing
