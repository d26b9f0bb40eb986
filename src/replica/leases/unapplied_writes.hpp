#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "kv/machine/state_machine.hpp"
#include "raft/core.hpp"

namespace holdfast::replica {

// Tells whether the log entries that this node has not applied yet may change the reply to a read.
// False positives are possible. Entries are examined lazily, when a read needs them.
class UnappliedWrites {
 public:
  // The arguments must outlive this object.
  UnappliedWrites(const raft::Core& core, const kv::StateMachine& machine)
      : core_(core), machine_(machine) {}

  // Whether an unapplied entry up to `last` may change the reply to `read`.
  // REQUIRES: those entries stay in the log for the rest of the term.
  bool may_change(const kv::Call& read, Index last);
  // The latest cluster time in the examined entries. Applying them expires keys up to this time.
  std::uint64_t time_ms() const { return time_ms_; }

 private:
  bool examine_until(Index last);
  bool is_written(std::string_view key) const;
  bool writes_documents_of(const kv::Call& search, Index last);
  static std::size_t place_of(std::string_view key);

  const raft::Core& core_;
  const kv::StateMachine& machine_;
  Term term_;
  Index examined_;
  Index unbounded_;                // the last entry that may change arbitrary keys
  std::vector<Index> last_write_;  // the last entry that writes a key, indexed by place_of(key)
  std::uint64_t time_ms_ = 0;
  std::vector<std::string_view> words_;  // a scratch buffer
};

}  // namespace holdfast::replica
