// The state machine's functions for search indexes; see docs/internals/search.md.

#include "kv/index/index_reads.hpp"
#include "kv/machine/state.hpp"

namespace holdfast::kv {

Indexer& StateMachine::indexer() {
  return state_->indexer;
}

const Indexer& StateMachine::indexer() const {
  return state_->indexer;
}

const IndexDefinitions& StateMachine::index_definitions() const {
  return state_->databases.indexes();
}

bool StateMachine::awaits_indexer(const Call& call) const {
  return call.is_valid() && reads_indexes(*call.row) &&
         awaits_index(indexer(), index_definitions(), call);
}

std::string StateMachine::limit_indexes(std::uint64_t limit_bytes, std::uint64_t kept_bytes_max,
                                        const std::function<std::uint64_t()>& heap_bytes) {
  if (index_definitions().empty()) return {};
  if (limit_bytes == 0) return indexer().limit_memory({.limit_bytes = UINT64_MAX});
  return indexer().limit_memory({.limit_bytes = limit_bytes,
                                 .kept_bytes_max = kept_bytes_max,
                                 .data_bytes = memory(),
                                 .heap_bytes = indexer().is_any_incomplete() ? heap_bytes() : 0});
}

}  // namespace holdfast::kv
