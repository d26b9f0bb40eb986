#pragma once

#include <optional>

#include "frontend/core/spanning_requests.hpp"
#include "kv/request/transaction.hpp"
#include "tools/import/source.hpp"
#include "tools/import/target_shards.hpp"

namespace holdfast::tools::importing {

// Detects cross-slot writes in a source's stream, in order to warn the user. The import can split
// such writes, but a sharded store will reject them when the application sends them directly.
class SpanningWrites {
 public:
  SpanningWrites(Environment& environment, TargetShards& shards)
      : environment_(environment), shards_(shards) {}

  // Call this for each command of the stream, including MULTI and EXEC. `database` is the database
  // in Holdfast that the command goes to, which may differ from its database at the source.
  void add(Args args, std::uint32_t database);
  bool has_news() const { return examples_size() > reported_size_; }
  // Warns the user, and stores the examples in the home shard, so that the switch-over can repeat
  // the warning. REQUIRES: no writes are in flight.
  void report();

 private:
  std::size_t examples_size() const {
    return seen_.examples().splittable.size() + seen_.examples().atomic.size();
  }

  Environment& environment_;
  TargetShards& shards_;
  frontend::SpanningRequests seen_;
  std::optional<kv::TransactionWords> transaction_;
  std::size_t reported_size_ = 0;
};

// These warn about the application's cross-slot requests, which may fail after a switch-over.
void warn_of_spanning_writes(Environment& environment, TargetShards& shards);
void warn_of_spanning_reads(Environment& environment, SourceView& source, TargetShards& shards,
                            const DatabaseChoice& databases);

}  // namespace holdfast::tools::importing
