#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "kv/core/call.hpp"
#include "kv/request/detached_read.hpp"
#include "search/search.hpp"

// The commands that read search indexes. All functions REQUIRE a valid call with reads_indexes().

namespace holdfast::kv {

class IndexDefinitions;
class Indexer;

// The node of a writing client sends `|ft-has-read key` to the key's shard. The reply comes when
// the indexes that cover the key have processed all earlier writes; see frontend::IndexedWrites.
inline constexpr std::string_view kIndexHasRead = "|ft-has-read";

std::optional<search::Verb> verb_of(const Command& row);
// Whether the read must wait for more calls of Indexer::step().
bool awaits_index(const Indexer& indexer, const IndexDefinitions& definitions, const Call& call);

// Whether the command needs only the index definitions, so that asking the home shard is enough.
bool reads_only_definitions(const Command& row);

// See StateMachine::read(). The reply is LOADING if the index is behind the keys.
Reply read_indexes(const Indexer& indexer, const Call& call, const Reading& reading,
                   std::uint64_t work_max, DetachedRead& detached);

// Merges the partial results that the shards returned for SearchForm::is_part. The reply is a
// Refusal if their index definitions differ, because some shard has not copied the catalog yet. A
// long merge is left in `detached` instead. `request_work` is the work limit for one request.
Reply merge_index_parts(const Call& call, std::span<Reply> parts, std::uint64_t request_work,
                        DetachedRead& detached);

}  // namespace holdfast::kv
