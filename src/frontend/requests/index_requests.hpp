#pragma once

#include "frontend/requests/cursor_requests.hpp"

namespace holdfast::frontend {

// Prepares a connection's commands on search indexes. These take several IndexSteps:
// - FT.CREATE of a known index is answered by a read, because libraries repeat it often.
// - FT.DROPINDEX with DD reads and deletes batches of keys, and drops the definition last.
// - With shards, a page at a large offset is selected first and then loaded; see search::Paging.
// - Cursors are opened and read by CursorRequests.
class IndexRequests {
 public:
  IndexRequests(ConnectionContext& context, IndexSteps& steps)
      : c_(context), steps_(steps), cursors_(context, steps) {}

  // Passes if the call, which may have changed, must now run like any other command on data.
  // REQUIRES: the call is valid, and kv::is_of_indexes().
  Verdict prepare(ClientCall& call);

 private:
  Verdict prepare_creation(const ClientCall& call);
  Verdict delete_documents(ClientCall& call);
  Verdict prepare_search(const ClientCall& call);
  Verdict load_late_page(const ClientCall& call);

  ConnectionContext& c_;
  IndexSteps& steps_;
  CursorRequests cursors_;
};

}  // namespace holdfast::frontend
