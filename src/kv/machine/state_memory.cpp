// The state machine's functions for measuring and freeing its memory.

#include <algorithm>

#include "kv/machine/state.hpp"

namespace holdfast::kv {

std::uint64_t StateMachine::footprint() const {
  return footprint_of(*state_);
}

std::uint64_t StateMachine::memory() const {
  const State& state = *state_;
  const std::uint64_t definitions =
      has(state.rules, feature::kStateMemory)
          ? state.scripts.memory() + state.libraries.memory() + state.users.memory()
          : state.scripts.bytes() + state.libraries.bytes();
  return state.databases.memory() - state.databases.cold().saved_memory + definitions +
         state.sessions.reply_bytes() + state.indexer.bytes() + holds().bytes();
}

const Tiering& StateMachine::tiering() const {
  return state_->databases.tiering();
}

std::uint64_t StateMachine::disk_bytes_max() const {
  return state_->databases.disk_bytes_max();
}

ColdTotals StateMachine::cold_totals() const {
  return state_->databases.cold();
}

std::uint64_t StateMachine::footprint_on_disk() const {
  return state_->databases.disk_bytes(state_->rules);
}

Cooler& StateMachine::cooler() {
  return state_->cooler;
}

Repairs StateMachine::repairs() {
  return Repairs(state_->databases);
}

void StateMachine::limit_compiled_code(std::uint64_t maxmemory) {
  constexpr std::uint64_t kLeastBytes = 2 << 20, kMostBytes = 256 << 20;
  const std::uint64_t bytes =
      maxmemory == 0 ? kMostBytes : std::clamp(maxmemory / 16, kLeastBytes, kMostBytes);
  state_->scripts.limit_compiled(bytes);
  state_->libraries.limit_excerpts(bytes);
}

bool StateMachine::needs_sweep() const {
  return state_->databases.unswept() > 0;
}

void StateMachine::sweep(std::uint64_t members) {
  state_->databases.sweep(members);
}

bool StateMachine::compact(collection::Compaction& compaction) {
  State& state = *state_;
  if (is_taking_snapshot()) return false;
  for (; state.compacted_database < state.databases.count(); ++state.compacted_database) {
    if (!state.databases[state.compacted_database].stored().compact(state.compacted, compaction))
      return false;
    state.compacted = {};
  }
  state.compacted_database = 0;
  return true;
}

}  // namespace holdfast::kv
