#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kv/core/call.hpp"
#include "kv/request/detached_read.hpp"
#include "search/search.hpp"

namespace holdfast::kv {

// If form.is_part, wraps one shard's partial result as [digest, reply]. `digest` identifies the
// shard's definition of the index, and is zero if the shard lacks the index.
Reply in_form(SearchForm form, std::uint64_t digest, Reply reply);

// Runs a search, or merges the shards' partial results. Expensive work moves to another thread.
//
// The cost is not known in advance, so the search starts on the node's thread with a low work
// limit. Whenever it exceeds its limit, it restarts in the first lane of long reads that may be
// enough for it (see kLaneWorkEnds). That way slow searches don't delay quick ones.
//
// The reply is normally a Reply::Encoded or an error. If the search opens a cursor or needs another
// request, the reply is a bulk string with the state for continuing; see search::Unfinished.
struct IndexQuery {
  search::Verb verb;
  Args words;  // the arguments after the command's name
  SearchForm form;
  std::uint64_t digest;
  search::Scope scope;       // scope.work_max limits the work done on the node's thread
  std::uint64_t work_limit;  // the overall limit, also for background threads

  // A null reply means that the caller must run `detached` on another thread to get the result.
  Reply search(const search::Index& postings, DetachedRead& detached) const;
  Reply merge(std::vector<std::string> parts, DetachedRead& detached) const;
};

}  // namespace holdfast::kv
