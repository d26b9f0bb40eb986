#pragma once

#include <string>
#include <vector>

#include "frontend/relay_protocol.hpp"
#include "kv/state/slot_map.hpp"

namespace holdfast::frontend {

// One try at a command that concerns all keys; see kv::Reach::kAllKeys. Each shard answers only if
// it has exactly the slots that `owners` gives it, so the parts cover each slot once.
//
// SCAN asks only the owner of its cursor's slot, and its page ends where another owner begins. A
// cursor means the same at all shards, so a scan misses no key that moves.
class WholeStoreRequest {
 public:
  WholeStoreRequest(std::string_view command, kv::SlotMap owners);

  const std::vector<ShardId>& shards() const { return shards_; }
  std::uint64_t slots_of(ShardId shard) const { return owners_.digest_of(shard); }
  // Returns true if that was the last part.
  bool add(RelayedReply part);
  // It is a refusal if the whole command must be tried again. `seed` chooses a random key.
  RelayedReply outcome(std::uint64_t seed);

 private:
  kv::Reply scan_page();

  kv::SlotMap owners_;
  std::string_view name_;        // of the command's row
  std::uint16_t scan_slot_ = 0;  // at which the page begins
  std::vector<ShardId> shards_;
  std::vector<kv::Reply> parts_;
  bool is_refused_ = false;
};

}  // namespace holdfast::frontend
