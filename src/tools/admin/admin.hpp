#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "health/verdict.hpp"
#include "tools/common/environment.hpp"

// The commands that show and change the nodes of a cluster. Each prints its result, and returns its
// exit code or throws Failure. `timeout` is the time for the whole command.
namespace holdfast::tools {

inline constexpr const char* kLoginAdvice =
    "Check the options --user and --password-file. If no administrator can log in, give one node "
    "the setting rescue-password-file; see docs/security.md.";

struct MemberChange {
  enum class Kind : std::uint8_t { kAdd, kAddLearner, kRemove, kPromote, kReplace, kMove };

  Kind kind = Kind::kAdd;
  std::uint64_t node = 0;
  std::uint64_t replaced = 0;  // for kReplace: the node that leaves
  std::string address = {};    // the peer address of `node`
};

// Waits until the change is done, and meanwhile prints how far a new voter has caught up.
int change_members(Environment& environment, Cluster& cluster, const MemberChange& change,
                   Duration timeout);
int list_members(Environment& environment, Cluster& cluster, bool json, Duration timeout);
// Lets a cluster that waits because a disk was put back go on, and waits until it has a leader.
int accept_loss(Environment& environment, Cluster& cluster, Duration timeout);
// Makes node `target` the leader. If `target` is zero, any node except the current leader will do.
int transfer_leadership(Environment& environment, Cluster& cluster, std::uint64_t target,
                        Duration timeout);
// Waits until each of the `shards` could lose one voter and keep its quorum; this must hold for all
// shards at once. With `for_all`, waits until every member has caught up.
int wait_for_members(Environment& environment, const std::vector<Cluster*>& shards, bool for_all,
                     Duration timeout);

// The next two functions contact only the nodes that the user has named, and their timeout applies
// to each node separately.
int make_snapshots(Environment& environment, const std::vector<Cluster*>& shards, Duration timeout);
int show_status(Environment& environment, const Endpoints& endpoints, bool json, bool digest);

struct Diagnosis {
  // The health of the cluster; it lists no members if no node has answered. In a sharded store,
  // this is the first shard reached through --endpoints, and the rest are in `other_shards`.
  health::View view;
  health::Verdict verdict = {};
  // Remarks on things that may be intentional, or that could not be examined.
  std::vector<std::string> notes = {};
  std::vector<std::pair<Endpoints, health::View>> other_shards = {};

  std::string text() const;
  int exit_code() const;
};

// Runs the checks of `holdfast doctor`, which change nothing. Asks the nodes that the user has
// named for their health, then the other members, and finally connects to each advertised address
// as a client would.
Diagnosis diagnose(Environment& environment, const Endpoints& endpoints,
                   const std::string& sentinel_password);
// Returns the settings, statistics and state of each reachable member, for a bug report. The text
// has no keys, values or secrets.
std::string describe_members(Environment& environment, const Endpoints& endpoints,
                             const health::View& view);

}  // namespace holdfast::tools
