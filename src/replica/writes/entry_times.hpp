#pragma once

#include <deque>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace holdfast::replica {

// Remembers when the entries that this node proposed became durable on its own disk, until they are
// applied.
class EntryTimes {
 public:
  void proposed(Index index) { entries_.push_back({index, {}}); }
  // All entries up to this index are durable at the time `now`.
  void durable(Index up_to, Instant now) {
    for (Entry& entry : entries_) {
      if (entry.index > up_to) return;
      if (entry.durable == Instant()) entry.durable = now;
    }
  }
  // Returns when the entry became durable; zero if it is not, or if another node proposed it.
  // Forgets all entries before it.
  Instant durable_at(Index applied) {
    while (!entries_.empty() && entries_.front().index < applied) entries_.pop_front();
    const bool is_known = !entries_.empty() && entries_.front().index == applied;
    return is_known ? entries_.front().durable : Instant();
  }
  void clear() { entries_.clear(); }

 private:
  struct Entry {
    Index index;
    Instant durable;
  };
  std::deque<Entry> entries_;  // by rising index
};

}  // namespace holdfast::replica
