#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/checksum.hpp"
#include "kv/core/command.hpp"
#include "kv/store/removed_keys.hpp"

namespace holdfast::kv {

// The revisions that a snapshot of a keyspace contains besides the keys.
struct Revisions {
  std::uint64_t last = 0;         // the highest revision so far; the next change gets a higher one
  std::uint64_t all_changed = 0;  // revision of the last change to all keys at once, or zero
  // For each slot, the revision of its last key removal. Empty if no key was ever removed.
  std::vector<std::uint64_t> removals = {};
  RemovedKeys removed_keys = {};  // is replicated only with feature::kWatchOfMissingKeys
};

// Assigns revisions to the changes of one keyspace. Also stores the revisions of changes that leave
// no entry behind, such as removals.
class KeyRevisions {
 public:
  const Revisions& get() const { return revisions_; }
  std::uint64_t next() { return revisions_.last = std::max(revisions_.last, floor_) + 1; }
  // Makes next() return only revisions above `floor`. Also raises Revisions::last to `floor`,
  // unless the keyspace was never changed.
  void set_floor(std::uint64_t floor) {
    floor_ = floor;
    if (revisions_.last != 0) revisions_.last = std::max(revisions_.last, floor);
  }
  std::uint64_t floor() const { return floor_; }
  void set(std::uint64_t last, std::uint64_t all_changed) {
    revisions_.last = last;
    revisions_.all_changed = all_changed;
  }
  RemovedKeys& removed_keys() { return revisions_.removed_keys; }
  // Zero if no key of the slot was ever removed.
  std::uint64_t last_removal(std::uint16_t slot) const {
    return revisions_.removals.empty() ? 0 : revisions_.removals[slot];
  }
  void set_last_removal(std::uint16_t slot, std::uint64_t revision) {
    if (revisions_.removals.empty()) revisions_.removals.resize(kSlotCount);
    const auto digest = [&](std::uint64_t of) { return checksum({}, of * kSlotCount + slot); };
    removals_sum_ += digest(revision) - digest(revisions_.removals[slot]);
    revisions_.removals[slot] = revision;
  }
  // Called when feature::kWatchOfMissingKeys comes into force. Before that, snapshots omit
  // RemovedKeys, so it may differ between replicas. This reset makes it equal everywhere.
  void forget_removed_keys() {
    removed_keys() = {};
    removed_keys().add_unnamed(revisions_.last);
  }
  void restore(const Revisions& revisions) {
    removed_keys() = revisions.removed_keys;
    set(revisions.last, revisions.all_changed);
    for (std::size_t slot = 0; slot < revisions.removals.size(); ++slot) {
      set_last_removal(static_cast<std::uint16_t>(slot), revisions.removals[slot]);
    }
  }
  // Combines the revisions with the digest of the keys. Removals are included, because they decide
  // whether WATCH aborts a transaction.
  std::uint64_t digest_with(std::uint64_t keys) const {
    const auto changes = checksum({}, checksum({}, revisions_.last) + revisions_.all_changed);
    return checksum({}, checksum({}, keys + changes) + removals_sum_);
  }

 private:
  Revisions revisions_;
  std::uint64_t floor_ = 0;
  std::uint64_t removals_sum_ = 0;  // sum of the digests of all removals; zero if there are none
};

}  // namespace holdfast::kv
