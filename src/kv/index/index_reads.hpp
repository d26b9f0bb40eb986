#pragma once

#include <cstdint>
#include <span>

#include "kv/core/call.hpp"
#include "kv/request/detached_read.hpp"

// The commands that read search indexes. All functions REQUIRE a valid call with reads_indexes().

namespace holdfast::kv {

class Indexer;

// Whether the command needs only the definitions, which the home shard alone can tell.
bool reads_only_definitions(const Command& row);

// See StateMachine::read(). The reply is LOADING if the index is behind the keys.
Reply read_indexes(const Indexer& indexer, const Call& call, const Reading& reading,
                   std::uint64_t work_max, DetachedRead& detached);

// Makes one reply of those that all shards have given with SearchForm::is_part. It has a Refusal
// if their definitions differ, because some shard has not copied the catalog yet. A long merge
// is left in `detached` instead. `request_work` is the cluster's limit for one request.
Reply merge_index_parts(const Call& call, std::span<Reply> parts, std::uint64_t request_work,
                        DetachedRead& detached);

}  // namespace holdfast::kv
