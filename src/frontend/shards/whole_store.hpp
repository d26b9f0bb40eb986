#pragma once

#include <string>
#include <utility>
#include <vector>

#include "frontend/requests/connection_context.hpp"
#include "kv/request/detached_read.hpp"
#include "kv/shards/slot_map.hpp"

namespace holdfast::frontend {

// One attempt at a command that concerns the keys of all shards, such as DBSIZE. A shard answers
// only if its slots are exactly as listed in `owners`. So the replies cover each slot once.
//
// SCAN asks just one shard, the owner of the cursor's slot. The returned page ends before the first
// slot that another shard owns. A cursor means the same at all shards, so a scan misses no key that
// moves.
class WholeStoreRequest {
 public:
  WholeStoreRequest(std::string_view command, kv::SlotMap owners);

  const std::vector<ShardId>& shards() const { return shards_; }
  std::uint64_t slots_of(ShardId shard) const { return owners_.digest_of(shard); }
  // Takes one shard's reply. Returns true once all shards have answered.
  bool add(ShardId from, kv::Reply part);
  // Returns the merged reply, which has a kv::Refusal if the whole command must be retried.
  kv::Reply outcome(const ConnectionContext& c, std::uint64_t request);
  // To be called after outcome(). If merging the replies is too slow for the event loop, this
  // returns a job that must be executed to get the real reply.
  kv::DetachedRead take_long_merge() { return std::exchange(long_merge_, {}); }

 private:
  kv::Reply random_key(const ConnectionContext& c, std::uint64_t request);
  kv::Reply scan_page();

  kv::SlotMap owners_;
  std::string_view name_;        // the command's name in the command table
  std::uint16_t scan_slot_ = 0;  // the slot at which the page of SCAN begins
  std::string search_;           // the encoded command, if it queries a search index
  std::vector<ShardId> shards_;
  std::vector<kv::Reply> parts_;
  std::vector<ShardId> senders_;  // the shard that sent each element of parts_
  kv::DetachedRead long_merge_;
  bool is_refused_ = false;
};

// Returns an error if this shard's slots don't match the digest `slots`, or if the keys of some
// slots are lost. Calling this before and after a request detects every move in between. Even a
// slot that leaves and returns changes the digest, because the slot's epoch rises.
std::optional<kv::Reply> refuse_for_slots(const kv::ShardState& shards, std::uint64_t slots);

// Replaces the reply with an error if a command on all keys began before this node knew of a second
// shard, and so was executed only at this shard.
void refuse_if_partial(const ConnectionContext& c, replica::Completion& completion);

}  // namespace holdfast::frontend
