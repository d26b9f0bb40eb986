#pragma once

#include <optional>

#include "kv/core/call.hpp"
#include "kv/state/shard_state.hpp"

namespace holdfast::kv {

// Keeps one request of a sharded store within one slot, which this shard must own. A node asks it
// when a request arrives. But that node may be behind, so the state machine asks again when it
// executes the request, and for each command that a script calls.
//
// Only database 0 is sharded. The other databases and the catalog count as one more slot, which the
// home shard owns.
class SlotGuard {
 public:
  explicit SlotGuard(const ShardState& shards) : shards_(shards) {}

  // After one of these has returned false, refusal() is the reply to the whole request.
  bool admits(const Call& request);
  bool admits(const Command& command, Args args, std::uint32_t database);
  // MOVED has no address, because only the client's node knows the leaders; see moved_slot().
  const std::optional<Reply>& refusal() const { return refusal_; }
  // The slot of the request's keys, if it has any in database 0.
  std::optional<std::uint16_t> slot() const;
  bool changes_catalog() const { return changes_catalog_; }

 private:
  bool admits_slot(std::size_t slot);
  bool admits_key(std::string_view key, std::uint32_t database);
  bool admits_patterns(const Command& command, Args args);
  bool admits_other_databases(const Command& command, Args args, std::uint32_t database);
  bool refuse(Reply reply);

  const ShardState& shards_;
  std::optional<std::size_t> slot_;
  std::optional<Reply> refusal_;
  bool changes_catalog_ = false;
  bool may_span_ = false;  // see Reach::kOwnSlots
};

// The slot and the shard in a MOVED of SlotGuard. Returns nullopt for any other reply.
struct MovedSlot {
  std::uint16_t slot = 0;
  ShardId owner;
};
std::optional<MovedSlot> moved_slot(const Reply& reply);

}  // namespace holdfast::kv
