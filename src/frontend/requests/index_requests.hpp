#pragma once

#include "frontend/requests/cursor_requests.hpp"
#include "frontend/requests/gate_chain.hpp"

namespace holdfast::frontend {

// Handles a connection's search commands that take several internal requests (IndexSteps):
// - FT.CREATE of an existing index, which libraries send often, is rejected without a log entry.
// - With data tiering, FT.CREATE first has the replicas count the keys of its prefixes, in steps.
// - FT.DROPINDEX with DD reads and deletes batches of keys, and drops the definition last.
// - With shards, a search with a large offset first finds the keys, and then loads the documents.
// - Cursors are opened and read by CursorRequests.
class IndexRequests {
 public:
  static constexpr CallKinds kGuards = calls::kData | calls::kQueued;

  IndexRequests(ConnectionContext& context, IndexSteps& steps)
      : c_(context), steps_(steps), cursors_(context, steps) {}

  // Holds the command while its internal requests are under way. May change `call`: for example, it
  // removes DD once the documents are deleted.
  Verdict admit(ClientCall& call) {
    if (call.row == nullptr || !kv::is_of_indexes(*call.row)) return Verdict::pass();
    return call.is_valid() ? prepare(call) : Verdict::pass();
  }

 private:
  Verdict prepare(ClientCall& call);
  Verdict prepare_creation(const ClientCall& call);
  Verdict count_prefixes(const ClientCall& call);
  Verdict delete_documents(ClientCall& call);
  Verdict prepare_search(ClientCall& call);
  Verdict load_late_page(const ClientCall& call);

  ConnectionContext& c_;
  IndexSteps& steps_;
  CursorRequests cursors_;
};

}  // namespace holdfast::frontend
