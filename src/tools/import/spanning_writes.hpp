#pragma once

#include <optional>

#include "frontend/core/spanning_requests.hpp"
#include "kv/request/transaction.hpp"
#include "tools/import/source.hpp"
#include "tools/import/target_shards.hpp"

namespace holdfast::tools::importing {

// Finds the writes in a source's stream that a store with shards would refuse from its application.
// The import itself gets them in by splitting them.
class SpanningWrites {
 public:
  SpanningWrites(Environment& environment, TargetShards& shards)
      : environment_(environment), shards_(shards) {}

  // Takes each command of the stream, with MULTI and EXEC. `database` is the store's.
  void add(Args args, std::uint32_t database);
  bool has_news() const { return examples_size() > reported_size_; }
  // Tells the user, and leaves the examples with the home shard for the switch-over.
  // REQUIRES: no step is under way.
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

// These tell the user which of the application's requests will fail, or may, after a switch-over.
void warn_of_spanning_writes(Environment& environment, TargetShards& shards);
void warn_of_spanning_reads(Environment& environment, SourceView& source, TargetShards& shards,
                            const DatabaseChoice& databases);

}  // namespace holdfast::tools::importing
