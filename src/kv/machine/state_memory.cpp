// The memory of a state: how much it takes, and how it gives memory back.

#include "kv/machine/state.hpp"

namespace holdfast::kv {

std::uint64_t StateMachine::footprint() const {
  return footprint_of(state_->databases, state_->libraries);
}

std::uint64_t StateMachine::memory() const {
  return state_->databases.memory() + state_->scripts.bytes() + state_->libraries.bytes() +
         state_->sessions.reply_bytes();
}

bool StateMachine::compact(collection::Compaction& compaction) {
  State& state = *state_;
  if (is_taking_snapshot()) return false;
  for (; state.compacted_database < state.databases.count(); ++state.compacted_database) {
    if (!state.databases[state.compacted_database].compact(state.compacted, compaction))
      return false;
    state.compacted = {};
  }
  state.compacted_database = 0;
  return true;
}

bool StateMachine::has_right_account() const {
  const Databases& databases = state_->databases;
  std::uint64_t memory = 0, footprint = 0, size = 0, cached = 0;
  for (const Keyspace& keyspace : databases) {
    footprint += keyspace.footprint();
    keyspace.for_each([&](const Entry& entry) {
      const bool is_indexed = keyspace.cache_index().member_of(entry) != nullptr;
      memory += is_indexed ? cached_bytes_of(entry) : memory_of(entry);
      cached += is_indexed ? cached_bytes_of(entry) : 0;
      ++size;
    });
  }
  for (const Cache& cache : databases.caches()) cached -= cache.bytes;
  return memory == databases.memory() && footprint == databases.footprint() &&
         size == databases.size() && cached == 0;
}

}  // namespace holdfast::kv
