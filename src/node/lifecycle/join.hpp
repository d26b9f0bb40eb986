#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>

#include "client/cluster.hpp"
#include "node/core/environment.hpp"
#include "node/lifecycle/recovery.hpp"

namespace holdfast::node {

// Connects `cluster` to its leader, and throws client::Failure unless that belongs to the shard
// given by --shard. All shards use the same node ids, so joining the wrong shard could displace a
// member there. Afterwards, `cluster` talks only to the leader's cluster.
void find_own_leader(client::Cluster& cluster, const Options& options, client::Attempts attempts);

// Asks the members named by --join to add this node. The node becomes a learner, and then a voter
// when it has caught up, unless --join-as learner is given.
//
// If the node has lost its disk, it may have given votes and acknowledged entries that it no longer
// knows of. These steps keep it from voting twice in a term, and from electing a leader without
// those entries:
//
//  1. The other members commit two changes: the first takes the node's vote away, and the second
//     adds it as a learner with its new data folder. The node takes part in nothing before that.
//  2. The node starts in the term of the leader that committed this, with its vote given to that
//     leader. So no other candidate of this term, or of an earlier one, gets its vote.
//  3. The node never votes for a candidate whose log ends before the entry that added the node
//     (HardState::votes_from), because such a log may lack entries that the node had acknowledged.
class Joiner final : public ClusterToJoin {
 public:
  using Log = std::function<void(LogLevel, const std::string&)>;

  // If `access` holds an error, joining fails with that error. Pass `has_met_member` if a member
  // has told this node to join again. find() then need not look for the cluster.
  // REQUIRES: `environment` and `options` outlive this object.
  Joiner(client::Environment& environment, const Options& options,
         std::expected<client::Access, std::string> access, Log log, bool has_met_member)
      : environment_(environment),
        options_(options),
        access_(std::move(access)),
        log_(std::move(log)),
        has_met_member_(has_met_member) {}

  std::expected<void, std::string> find() override;
  std::expected<raft::HardState, std::string> add(const Address& peer_address,
                                                  std::uint64_t directory) override;
  // Whether a call has failed because no leader answered in time. A retry may then succeed.
  bool has_timed_out() const { return has_timed_out_; }

 private:
  // Waits for the leader, and then calls `work`. Turns a client::Failure into its text.
  std::expected<void, std::string> with_leader(const std::function<void(client::Cluster&)>& work);

  client::Environment& environment_;
  const Options& options_;
  std::expected<client::Access, std::string> access_;
  Log log_;
  bool has_met_member_;
  bool has_timed_out_ = false;
};

}  // namespace holdfast::node
