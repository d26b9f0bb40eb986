#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "frontend/requests/gate_chain.hpp"
#include "frontend/requests/index_steps.hpp"

namespace holdfast::frontend {

// Slows a connection's writes to indexed keys to the pace of their indexes.
//
// Documents are indexed after their writes were acknowledged, and a search waits for the indexing.
// To keep this wait short, a node limits the unindexed bytes for each key prefix. At the limit, a
// write to a key with that prefix waits until the shard that owns the key has updated its indexes.
class IndexedWrites {
 public:
  static constexpr CallKinds kGuards = calls::kData | calls::kExec;

  IndexedWrites(const kv::StateMachine& machine, IndexDebts& debts, const ClientState& client,
                IndexSteps& steps)
      : machine_(machine), debts_(debts), client_(client), steps_(steps) {}

  Verdict admit(const ClientCall& call) {
    written_.reset();
    if (!has_indexes()) return Verdict::pass();
    written_ = find_written(call);
    return written_ ? await_indexes(*written_) : Verdict::pass();
  }
  void note_outcome(const ClientCall& /*call*/, Verdict outcome) {
    if (written_ && outcome.is_done()) written_->debt->written_bytes += written_->bytes;
  }

 private:
  struct Written {
    std::string_view key;  // the command's first key that an index covers
    IndexDebts::Debt* debt;
    std::uint64_t bytes;
  };

  bool has_indexes() const;
  std::optional<Written> find_written(const ClientCall& call) const;
  void add_written(const kv::Command& row, kv::Args args, std::optional<Written>& written) const;
  Verdict await_indexes(const Written& written);

  const kv::StateMachine& machine_;
  IndexDebts& debts_;
  const ClientState& client_;
  IndexSteps& steps_;
  std::optional<Written> written_;   // valid from admit() to note_outcome()
  std::uint64_t awaited_bytes_ = 0;  // Debt::written_bytes when the current wait began
};

}  // namespace holdfast::frontend
