#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/common/terminal.hpp"
#include "tools/import/destination.hpp"

// Queries that an import sends to its source and to the target.
namespace holdfast::tools::importing {

using client::Server;

// The kind of a server, and its modules.
struct Product {
  Product() = default;
  explicit Product(const resp::Value& info);  // from the reply to INFO

  bool has(const std::string& module) const { return modules.contains(module); }
  bool has_documents() const { return has("ReJSON") || has("json"); }

  Origin origin = Origin::kUnknown;
  std::map<std::string, std::uint64_t> modules;  // with their versions
};

bool lacks_command(const resp::Value& reply);
// Returns the value for `name` from an INFO value such as "keys=5,expires=2".
std::string part_of_info(const std::string& line, const std::string& name);
// Returns nullopt if the server does not show the setting.
std::optional<std::string> setting_of(Link& link, const std::string& name);
// databases_of() returns the non-empty databases. If missing permissions keep it from checking all
// databases, it calls `doubt` with a warning.
using Doubt = std::function<void(const std::string&)>;
std::vector<std::uint32_t> databases_of(Link& link, bool is_info_partial = false,
                                        const Doubt& doubt = {});
// Whether the server has keys in `database`, or in any database if that is nullopt.
bool has_keys(Link& link, std::optional<std::uint32_t> database);
// Returns the sorted source texts of the libraries in a FUNCTION DUMP reply; none for an error.
Words libraries_in(const resp::Value& reply);
// Selects the database, and passes all its keys to `take` in batches. A key may appear twice.
void scan(Link& link, std::uint32_t database, const std::function<void(const Words& keys)>& take);

// Connects to the target, trying each node once. Prefers the leader, which need not forward
// commands.
Link connect(Cluster& cluster);

// Asks the target for its limits. Throws TooOld unless the rules of 0.7.0 or later are in force.
Target examine_target(Cluster& cluster);
// check_limits() throws Failure if a part of the input exceeds the node's limits.
struct LargestParts;
void check_limits(Link& node, const Target& target, const LargestParts& largest);
// If `error` comes from one of the target's limits, appends the option that sets this limit.
std::string with_remedy(const std::string& error);

// Detects evictions during an import, which leave the copy incomplete. The target evicts only from
// caches, which are sets of keys that the operator has declared evictable; see docs/memory.md.
class EvictionCheck {
 public:
  // Notes how many keys each node has evicted so far.
  EvictionCheck(Environment& environment, Cluster& cluster);

  // Throws Failure if keys were evicted since construction. Also throws if a cache is full:
  // --follow postpones evictions, but they would happen after the switch-over. If the target has
  // caches, the check takes about a second and queries all nodes.
  // REQUIRES: the target has acknowledged the import's writes.
  void check();

 private:
  // Returns each reachable node's number of evicted keys since that node started.
  std::map<std::string, std::uint64_t> count_evicted();

  Environment& environment_;
  Cluster& cluster_;
  std::map<std::string, std::uint64_t> before_;  // by address
};

// Throws Failure if one of the target's caches is so full that it will evict keys after the
// switch-over. This normally takes only one INFO request.
void require_room_in_caches(Environment& environment, Cluster& cluster, Attempts attempts);

}  // namespace holdfast::tools::importing
