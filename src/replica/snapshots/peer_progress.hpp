#pragma once

#include <algorithm>
#include <map>

#include "raft/core.hpp"

namespace holdfast::replica {

// Remembers how far each peer has applied the log, also after it has gone silent. With cold values,
// a snapshot brings all of them along, and so costs far more than the entries that a peer has
// missed. Followers keep these entries too, because they may lead when the peer returns.
class PeerProgress {
 public:
  // REQUIRES: the core outlives this object.
  explicit PeerProgress(const raft::Core& core)
      : core_(core), first_at_start_(core.log().first_index()) {}

  void note_applied(NodeId peer, Index index) { applied_[peer] = index; }

  // Returns the first entry that a member still needs, or zero if there is none. A member that the
  // log has left behind does not count.
  Index first_needed() const {
    Index first;
    for (const raft::Member& member : core_.membership().members) {
      const auto known = applied_.find(member.id);
      const Index next = known == applied_.end() ? first_at_start_ : known->second.next();
      if (member.id == core_.id() || next < core_.log().first_index()) continue;
      first = first ? std::min(first, next) : next;
    }
    return first;
  }

 private:
  const raft::Core& core_;
  const Index first_at_start_;  // a peer that has been silent since then may need all of the log
  std::map<NodeId, Index> applied_;
};

}  // namespace holdfast::replica
