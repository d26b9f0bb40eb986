#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "health/checks.hpp"
#include "tools/common/environment.hpp"

// The commands that show and change the nodes of a cluster. Each prints its result, and returns its
// exit code or throws Failure. `timeout` is the time for the whole command.
namespace holdfast::tools {

struct MemberChange {
  enum class Kind : std::uint8_t { kAdd, kAddLearner, kRemove, kPromote, kReplace, kMove };

  Kind kind = Kind::kAdd;
  std::uint64_t node = 0;
  std::uint64_t replaced = 0;  // with kReplace
  std::string address = {};    // at which the other nodes reach `node`
};

// Waits until the change is done, and meanwhile prints how far a new voter has caught up.
int change_members(Environment& environment, Cluster& cluster, const MemberChange& change,
                   Duration timeout);
int list_members(Environment& environment, Cluster& cluster, bool json, Duration timeout);
// Makes `target` the leader, or any other node if it is zero.
int transfer_leadership(Environment& environment, Cluster& cluster, std::uint64_t target,
                        Duration timeout);
// Waits until the cluster can lose a voter, or with `for_all` until every member is ready.
int wait_for_members(Environment& environment, Cluster& cluster, bool for_all, Duration timeout);

// These two ask only the nodes that the user has named. Here `timeout` is for each node.
int make_snapshots(Environment& environment, Cluster& cluster, Duration timeout);
int show_status(Environment& environment, const Endpoints& endpoints, bool json, bool digest);

struct Diagnosis {
  health::View view;  // has no members if no node has answered
  std::vector<health::Problem> problems;
  std::vector<std::string> notes;  // about what may be intended, or could not be examined
  // In a store with shards, `view` is of the one that the user has named. The problems and the
  // notes are of all, and this has a line for each.
  std::string shards = {};
  std::vector<std::pair<Endpoints, health::View>> other_shards = {};

  std::string text() const;
  int exit_code() const;
};

// Asks the nodes that the user has named, and then the other members. Then it tries each address
// that the cluster hands out, as a client would. It changes nothing.
Diagnosis diagnose(Environment& environment, const Endpoints& endpoints,
                   const std::string& sentinel_password);
// Returns the settings, statistics and states of the members that answer, for a bug report. The
// text has no keys, values or secrets.
std::string describe_members(Environment& environment, const Endpoints& endpoints,
                             const health::View& view);

}  // namespace holdfast::tools
