// The part of the state machine that only a store with shards uses.

#include <algorithm>

#include "kv/machine/state.hpp"
#include "kv/request/routed_request.hpp"
#include "kv/request/slot_guard.hpp"
#include "kv/shard_commands/move_commands.hpp"
#include "kv/shards/catalog.hpp"
#include "kv/shards/move_metadata.hpp"

namespace holdfast::kv {

// Executes a request from the log if this shard owns the request's slot. Ownership was checked when
// the request arrived, but the slot may have moved since. A refusal is not recorded in the
// request's session, so the request can be retried.
Reply State::execute_in_slot(const Call& call, Execution& execution) {
  if (call.once || !call.has(flag::kAlone)) ++client_requests;
  const NodeId source = notifier.origin.source;
  SlotGuard guard(shards, source);
  guard.take_scope(call, rules);
  const auto routing = Routing::decode(call.routing);
  if (!routing) return syntax_error();
  execution.has_flushed = false;
  execution.copies_catalog = shards.has_copy_of_catalog();
  const std::uint64_t indexes_before = databases.indexes().digest();
  Reply reply;
  if (auto refusal = check_routing(*routing, call, execution)) {
    reply = std::move(*refusal);
  } else if (guard.admits(call)) {
    if (guard.changes_catalog()) ++shards.catalog_version;
    execution.slots = &guard;
    notifier.published_count = &shards.published;
    reply = execute(call, execution);
    execution.slots = nullptr;
    notifier.published_count = nullptr;
  }
  // FLUSHDB and FLUSHALL can drop search indexes, whose definitions are part of the catalog. Raise
  // the catalog's version, so that the other shards copy the change.
  if (databases.indexes().digest() != indexes_before && !execution.copies_catalog &&
      !guard.changes_catalog())
    ++shards.catalog_version;
  if (execution.has_flushed) note_flush_for_moves(execution, routing->flush_id != 0);
  if (guard.refusal()) reply = *guard.refusal();
  if (const auto slot = moving_slot(reply)) shards.moves.fences[source].add({*slot, *slot});
  note_outcome(*routing, call, reply, execution);
  return reply;
}

const ShardState& StateMachine::shards() const {
  return state_->shards;
}

std::uint64_t StateMachine::digest_of_settings() const {
  return settings_in(*state_).digest() + index_definitions().digest();
}

std::string StateMachine::catalog() const {
  const State& state = *state_;
  Catalog catalog{.version = state.shards.catalog_version,
                  .script_flushes = state.shards.script_flushes,
                  .last_session_id = state.sessions.last_id(),
                  .groups = state.shards.groups,
                  .removed = state.shards.removed,
                  .slots = state.shards.slots,
                  .plan = state.shards.moves.plan,
                  .users = state.users,
                  .settings = settings_in(state),
                  .indexes = index_definitions()};
  for (const auto& [name, library] : state.libraries.all())
    catalog.libraries.push_back(library->source);
  return catalog.encoded(state.rules);
}

std::string StateMachine::metadata_of(SlotSpan span) const {
  const auto is_moving = [&](std::uint32_t database, std::string_view key) {
    return database == 0 && span.contains(key_slot(key));
  };
  return MoveMetadata{.feeds = state_->feeds.encoded_of(span),
                      .sessions = state_->sessions.part_for(span),
                      .holds = holds().encoded(is_moving, keyspace(0).to_unix())}
      .encoded();
}

}  // namespace holdfast::kv
