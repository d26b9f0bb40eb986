#pragma once

#include <optional>

#include "kv/core/call.hpp"
#include "kv/shards/shard_state.hpp"
#include "kv/store/session.hpp"

namespace holdfast::kv {

// Checks that a request in a sharded store uses only one slot, and that this shard owns the slot.
// The first check runs when the request arrives, against the node's possibly stale state. The state
// machine checks again when it executes the request, and for each command that a script calls.
//
// Only database 0 is sharded. The other databases and the catalog (the metadata that all shards
// share) count as one pseudo-slot, kHomeSlot. The home shard (shard 1) owns that slot.
//
// As an exception, a script that a client has sent to one specific shard may use several slots of
// that shard. Any other script addresses the whole store, so it must not call a command, such as
// DBSIZE, that would see only this shard's keys.
class SlotGuard {
 public:
  // `source` is the node that put the request into the log, or zero if the request is not logged.
  explicit SlotGuard(const ShardState& shards, NodeId source = {})
      : shards_(shards), source_(source), may_span_(!shards.has_several()) {}

  // Returns a guard that ignores slot ownership, and so refuses only what every shard would refuse.
  static SlotGuard without_owners(const ShardState& shards) {
    SlotGuard guard(shards);
    guard.checks_owner_ = false;
    guard.scope_ = Scope::kStore;
    return guard;
  }
  // Notes whether the request addresses the whole store or only this shard. Must be called before
  // admits() if the request is about to be executed.
  void take_scope(const Call& request, std::uint32_t rules) {
    if (!may_span_ && has(rules, feature::kStoreScope))
      scope_ = request.limits.is_for_shard ? Scope::kShard : Scope::kStore;
  }

  // Once any admits function has returned false, refusal() is the reply to the whole request.
  bool admits(const Call& request);
  bool admits(const Command& command, Args args, std::uint32_t database);
  // `may_cross_slots` says whether the script's flags allow it to use several slots.
  bool admits_in_script(const Command& command, Args args, std::uint32_t database,
                        bool may_cross_slots);
  // For a write in a session: checks that the session is valid for the request's slot. If the
  // request is a script, the guard will make the same check for each slot that the script uses.
  bool admits_in(const Session& session);
  // The reply for a request that was not admitted. A MOVED names only the owning shard; see
  // moved_slot(). The client's node adds the address, because only it knows the shards' leaders.
  const std::optional<Reply>& refusal() const { return refusal_; }
  // The slot of the request's keys, if it has any in database 0.
  std::optional<std::uint16_t> slot() const;
  // Like slot(), but returns kHomeSlot for a request that uses another database or the catalog.
  std::optional<std::uint16_t> any_slot() const { return slot_; }
  // The slot under which a session records the request's reply. When the slot moves to another
  // shard, the recorded reply moves too. Returns nullopt if the request is not confined to one
  // slot.
  std::optional<std::uint16_t> slot_of_reply() const;
  bool changes_catalog() const { return changes_catalog_; }
  bool is_sharded(std::uint32_t database) const { return database == 0 && shards_.has_several(); }

 private:
  enum class Scope : std::uint8_t { kUnknown, kStore, kShard };

  bool admits_slot(std::uint16_t slot);
  bool admits_further_slot(std::uint16_t slot);
  bool admits_key(std::string_view key, std::uint32_t database);
  bool admits_moving(std::uint16_t slot);
  bool admits_in_session(std::size_t slot);
  bool admits_patterns(const Command& command, Args args);
  bool admits_other_databases(const Command& command, Args args, std::uint32_t database);
  bool refuse(Reply reply);

  const ShardState& shards_;
  NodeId source_;
  SlotSet excluded_;  // slots for which the request's session is not valid
  std::optional<std::uint16_t> slot_;
  std::optional<Reply> refusal_;
  Scope scope_ = Scope::kUnknown;
  bool script_may_cross_ = false;
  bool is_bound_to_shard_ = false;  // the request's script has used several slots, or all keys
  bool changes_catalog_ = false;
  bool checks_owner_ = true;
  bool may_span_;  // the request may use several slots; see Reach::kOwnSlots
};

// Whether the command, in this database, concerns keys of all shards.
inline bool covers_all_shards(const Command& command, std::uint32_t database) {
  return command.reach == Reach::kAllKeys && (database == 0 || command.has(flag::kAllDatabases));
}

// Returns a MOVED reply, as SlotGuard would, if another shard serves the slot.
std::optional<Reply> redirection(const ShardState& shards, std::uint16_t slot);
// The contents of a MOVED reply from SlotGuard. moved_slot() returns nullopt for any other reply.
struct MovedSlot {
  std::uint16_t slot = 0;
  ShardId owner;
};
std::optional<MovedSlot> moved_slot(const Reply& reply);
Reply moved_to(MovedSlot moved);
// If `reply` is SlotGuard's temporary refusal for a slot that is being moved, returns that slot.
std::optional<std::uint16_t> moving_slot(const Reply& reply);

}  // namespace holdfast::kv
