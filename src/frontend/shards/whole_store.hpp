#pragma once

#include <string>
#include <utility>
#include <vector>

#include "frontend/requests/connection_context.hpp"
#include "kv/request/detached_read.hpp"
#include "kv/shards/slot_map.hpp"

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
  bool add(ShardId from, kv::Reply part);
  // It has a kv::Refusal if the whole command must be tried again.
  kv::Reply outcome(const ConnectionContext& c, std::uint64_t request);
  // If this is not empty after outcome(), it must be executed to get the reply.
  kv::DetachedRead take_long_merge() { return std::exchange(long_merge_, {}); }

 private:
  kv::Reply random_key(const ConnectionContext& c, std::uint64_t request);
  kv::Reply scan_page();

  kv::SlotMap owners_;
  std::string_view name_;        // of the command's row
  std::uint16_t scan_slot_ = 0;  // at which the page begins
  std::string search_;           // the encoded command, if it reads an index
  std::vector<ShardId> shards_;
  std::vector<kv::Reply> parts_;
  std::vector<ShardId> senders_;  // of parts_
  kv::DetachedRead long_merge_;
  bool is_refused_ = false;
};

// Returns the reply to a part unless the shard has exactly these slots. Epochs only rise, so if the
// slots are right before and after a request, they were in between.
std::optional<kv::Reply> refuse_for_slots(const kv::ShardState& shards, std::uint64_t slots);

// Replaces the reply to a command for all keys that began before this node knew of a second shard,
// and so was executed only here.
void refuse_if_partial(const ConnectionContext& c, replica::Completion& completion);

}  // namespace holdfast::frontend
