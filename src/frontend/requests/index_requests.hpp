#pragma once

#include "frontend/requests/cursor_requests.hpp"

namespace holdfast::frontend {

// Handles a connection's search commands that take several internal requests (IndexSteps):
// - FT.CREATE of an existing index, which libraries send often, is rejected without a log entry.
// - FT.DROPINDEX with DD reads and deletes batches of keys, and drops the definition last.
// - With shards, a search with a large offset first finds the keys, and then loads the documents.
// - Cursors are opened and read by CursorRequests.
class IndexRequests {
 public:
  IndexRequests(ConnectionContext& context, IndexSteps& steps)
      : c_(context), steps_(steps), cursors_(context, steps) {}

  // Returns Verdict::pass() if the caller must now run `call` like any other command on data. May
  // change `call`: for example, it removes DD once the documents are deleted.
  // REQUIRES: the call is valid, and kv::is_of_indexes().
  Verdict prepare(ClientCall& call);

 private:
  Verdict prepare_creation(const ClientCall& call);
  Verdict delete_documents(ClientCall& call);
  Verdict prepare_search(ClientCall& call);
  Verdict load_late_page(const ClientCall& call);

  ConnectionContext& c_;
  IndexSteps& steps_;
  CursorRequests cursors_;
};

}  // namespace holdfast::frontend
