#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "kv/core/call.hpp"
#include "kv/request/detached_read.hpp"
#include "search/search.hpp"

// The commands that read search indexes. Any Call passed to these functions must be valid, and
// reads_indexes() must be true for it.

namespace holdfast::kv {

class IndexDefinitions;
class Indexer;

std::optional<search::Verb> verb_of(const Command& row);
// Whether the read must wait, because Indexer::step() has not yet brought its index up to date.
bool awaits_index(const Indexer& indexer, const IndexDefinitions& definitions, const Call& call);

// Whether the command needs only the index definitions. If so, the home shard can answer it alone.
bool reads_only_definitions(const Command& row);

// Executes a command that reads an index; see StateMachine::read(). The reply is LOADING if the
// index has not caught up with the keys yet.
Reply read_indexes(const Indexer& indexer, const Call& call, const Reading& reading,
                   std::uint64_t work_max, DetachedRead& detached);

// Merges the shards' partial results of a search into one reply. Returns a Refusal if the shards
// used different index definitions, which happens while a change is still spreading. If the merge
// would take long, it is stored in `detached` for the caller to run on another thread.
// `request_work` is the work limit for one request.
Reply merge_index_parts(const Call& call, std::span<Reply> parts, std::uint64_t request_work,
                        DetachedRead& detached);

}  // namespace holdfast::kv
