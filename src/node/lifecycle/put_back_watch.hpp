#pragma once

#include <optional>
#include <set>
#include <vector>

#include "node/core/context.hpp"
#include "storage/count_file.hpp"

namespace holdfast::node {

// Notices that this node's disk was put back to an earlier state, and keeps the evidence by which
// the other members notice that of theirs.
//
// A node has a count for each member. While the two are in touch, it raises that count about twice
// a second, stores it, and then tells it to the member, which stores it too. Each hello has the
// count that its sender has last heard from the receiver. If the receiver's own count is lower, its
// disk is older than what the sender has seen. The log can't serve as this evidence, because it
// stands still while nobody writes. A single count for all members could overtake the evidence
// before its keeper connects.
//
// After its start, a node takes no part in Raft until it has the hellos of all members, or has
// waited kTimeForMembersToConnect. A node that finds evidence ends, and is started again as a
// suspect; see raft/suspects.cpp. That also discards the memory of a machine that was resumed from
// an old state, whose writes would repeat sequence numbers.
class PutBackWatch {
 public:
  PutBackWatch(Context& node, const Start& start);

  // Adds the evidence about the receiver.
  void add_to(wire::Hello& hello) const;
  // A peer has sent this hello. The first function may end the node.
  void introduced(const wire::Hello& hello);
  void refused(const wire::Hello& hello);
  void receive(NodeId peer, const wire::Report& report);
  // The result of Environment::store_counts(). `error` is empty if the counts are durable.
  void counts_stored(const std::string& error);
  void begin_turn(Instant now);
  Instant next_deadline() const;

  // Has a value if the node has ended because of evidence. These counts must be stored before it
  // starts again.
  std::optional<storage::Counts> counts_of_suspect() const;

 private:
  // The wait for the members' hellos after the start.
  struct Wait {
    std::set<NodeId> missing;
    Duration left = kTimeForMembersToConnect;
    Instant looked_at;
  };

  void pass_evidence(std::uint64_t heard);
  void continue_wait(Instant now);
  void follow_suspicion();
  void follow_members();
  void maybe_store(Instant now);
  void report_blockade(Instant now);

  Context& node_;
  const std::uint64_t seed_;
  storage::Counts counts_;                  // the newest ones
  storage::Counts stored_;                  // those on disk
  std::optional<storage::Counts> storing_;  // those on their way to the disk
  std::set<NodeId> in_touch_;               // the peers that were heard since the last write
  std::set<NodeId> newly_connected_;        // their next count is stored at once
  Instant due_;                             // the time of the next write
  std::optional<Wait> wait_;
  std::optional<Instant> blocked_since_;  // Instant::max() once the operator was told
  bool has_failed_ = false;               // the last write has failed
  bool has_ended_ = false;
};

}  // namespace holdfast::node
