#pragma once

#include <cstddef>
#include <string_view>

#include "kv/core/command.hpp"

namespace holdfast::kv {

// A client's node sends these internal commands; see frontend::IndexRequests.
//
//   |ft-exists index        Replies with 1 if an index or an alias has this name, and else with 0.
//   |ft-keys index          Replies with a batch of the indexed keys, for FT.DROPINDEX with DD.
//   |ft-delete index key …  Deletes those of the keys that this shard serves and the index covers.
//   |ft-count step prefix …  Counts some of the keys that a new index would keep in memory, so that
//                           FT.CREATE need not; see PrefixTotals. `step` is the number of earlier
//                           calls. Replies with 1 if more steps may be needed, and else with 0.
inline constexpr std::string_view kIndexExists = "|ft-exists";
inline constexpr std::string_view kIndexedKeys = "|ft-keys";
inline constexpr std::string_view kDeleteIndexed = "|ft-delete";
inline constexpr std::string_view kCountPrefixes = "|ft-count";

inline constexpr std::size_t kBatchKeysMax = 500;
// If a reply to kIndexedKeys is a full batch, the index may have more documents.
constexpr bool is_full_batch(std::size_t keys, std::size_t key_bytes) {
  return keys >= kBatchKeysMax || key_bytes >= (64U << 10);
}

// A step of kCountPrefixes visits this many keys, which takes a millisecond or two.
inline constexpr std::size_t kCountedKeysPerStep = 8000;
// Whether FT.CREATE with these prefixes may have to visit more keys than one step does, after
// `steps` steps. The result is equal on all replicas.
bool may_need_counting(const Keyspace& keyspace, Args prefixes, std::uint64_t steps);

// For ACLs, kIndexedKeys and kDeleteIndexed are checked as FT.DROPINDEX.
inline constexpr Command kDropIndexRight{
    .name = "ft.dropindex", .flags = flag::kWrite, .group = &group::kSearch};

// Client libraries match the texts of these errors, so the texts must not change.
Reply index_exists();
Reply unknown_index();
Reply no_right_to_index();

}  // namespace holdfast::kv
