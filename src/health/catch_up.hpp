#pragma once

#include <deque>
#include <optional>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace holdfast::health {

// Decides whether a node has caught up. Under load, a follower always lacks some entries, so the
// lag is measured in time: how long has the node known of a committed entry without applying it?
//
// After a start or a reset(), the node counts as behind until it has applied all entries that were
// committed by then.
class CatchUp {
 public:
  // To be called about twice a second while the node follows a leader or is one.
  void update(Instant now, Index committed, Index applied);
  // Call this when the node can't know how far it is behind, or has no usable data.
  void reset();

  bool is_caught_up() const { return is_caught_up_; }
  Duration behind(Instant now) const {
    return goals_.empty() ? Duration() : now - goals_.front().since;
  }

 private:
  struct Goal {
    Index index;
    Instant since;
  };

  std::deque<Goal> goals_;      // commit indexes that are not applied yet, oldest first
  std::optional<Index> proof_;  // the node has caught up again when it has applied this entry
  bool is_caught_up_ = false;
};

}  // namespace holdfast::health
