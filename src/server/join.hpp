#pragma once

#include <cstdint>
#include <expected>
#include <stop_token>
#include <string>

#include "client/leader_call.hpp"
#include "node/lifecycle/recovery.hpp"
#include "raft/types.hpp"

namespace holdfast::server {

using node::Options;
using JoinError = client::LeaderCall::Error;

// Waits until the members named by --join know a leader. Logs why they don't.
[[nodiscard]] std::expected<void, JoinError> wait_for_leader(const Options& options);

// Asks the cluster to add this node, which has an empty data folder. The node becomes a learner,
// and then a voter when it has caught up, unless --join-as learner is given. Returns the term and
// vote that the node must start with.
//
// If the node has lost its disk, it may have given votes and acknowledged entries that it no longer
// knows of. These steps keep it from voting twice in a term, and from electing a leader without
// those entries:
//
//  1. The other members commit that the member with the old data folder is no voter any more, and
//     then that it is a learner with the new folder. The node takes part in nothing before that.
//  2. The node starts in the term of the leader that committed this, with its vote given to that
//     leader. So no other candidate of this term, or of an earlier one, gets its vote.
//  3. The node never votes for a candidate whose log ends before the addition
//     (HardState::votes_from), because such a log may lack entries that the node had acknowledged.
[[nodiscard]] std::expected<raft::HardState, JoinError> join_cluster(const Options& options,
                                                                     const Address& peer_address,
                                                                     std::uint64_t directory);

// Whether this node, which was added at this log position (HardState::votes_from), has been removed
// since. Returns false if no leader that knows the answer can be reached. Takes a few seconds at
// most, and less if a stop is requested.
[[nodiscard]] bool was_removed(const Options& options, raft::Position added_at,
                               const std::stop_token& stop);

// The members named by --join, for node::recover().
class Members final : public node::ClusterToJoin {
 public:
  // `has_met_member`: a member has told this node to join again.
  Members(const Options& options, bool has_met_member)
      : options_(options), has_met_member_(has_met_member) {}
  std::expected<void, std::string> find() override;
  std::expected<raft::HardState, std::string> add(const Address& peer_address,
                                                  std::uint64_t directory) override;
  // Whether a call has failed because no leader answered in time, so that a later one may succeed.
  bool has_timed_out() const { return has_timed_out_; }

 private:
  std::unexpected<std::string> fail(const JoinError& error);

  const Options& options_;
  const bool has_met_member_;
  bool has_timed_out_ = false;
};

}  // namespace holdfast::server
