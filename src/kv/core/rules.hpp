#pragma once

#include <cstdint>

// Replicas execute the log, so all of them must follow the same rules, whatever release of Holdfast
// they run. The rules in force are part of the state. The leader raises them by a log entry
// (RaiseRules) when all members know newer ones. Until then, this release must do exactly what the
// previous release does:
//  - A new command names its feature in its row of the command table.
//  - A change in what a command does depends on has(Execution::rules, feature).
//  - New kinds of batches, peer messages and log records, and new fields of snapshots, are written
//    only when their feature is in force. So no node gets a format that it does not know.
//  - A change of Sessions::digest() or of kv/machine/history.cpp needs a feature, because replicas
//    compare these digests. So does a change in the behavior of the Lua interpreter (src/script).
//
// A node serves from kOldestServedRules on. Older rules only execute stored logs and archives, so
// only kv, script, json and storage ask for their features. Only this file compares versions.
// scripts/check-layers enforces both.

namespace holdfast::kv {

struct Feature {
  std::uint32_t since = 0;  // the version of the rules that introduced the feature
};

inline constexpr std::uint32_t kFirstRules = 1;  // those of an empty state
inline constexpr std::uint32_t kRules = 10;      // the newest version that this binary knows

// clang-format off
namespace feature {

inline constexpr Feature kStrings{1};             // one database of strings; expiries, sessions, transactions

// Versions 2 and 3 were never released, and are refused.
inline constexpr Feature kCollections{4};         // lists, hashes, sets, sorted sets, streams
inline constexpr Feature kDatabases{4};
inline constexpr Feature kMessages{4};            // PUBLISH and keyspace events
inline constexpr Feature kScripts{4};             // scripts and functions
inline constexpr Feature kUsers{4};
inline constexpr Feature kConditionalWrites{4};   // DELEX, DIGEST, MSETEX, SET IFNE and IFDEQ
inline constexpr Feature kUnchangedBits{4};       // SETBIT and BITFIELD write only if a bit changes
inline constexpr Feature kHistory{4};             // replicas compare their states; see State::history
inline constexpr Feature kWorkLimits{4};          // work is limited for every request, not only transactions

inline constexpr Feature kUndo{5};  // a request that reaches a limit is undone; see Journal
inline constexpr Feature kLimitSettings{5};       // CONFIG SET can change the RequestLimits
inline constexpr Feature kMemoryBudget{5};  // maxmemory is checked when an entry is applied
inline constexpr Feature kRightsAtExecution{5};  // the log names a request's user, for ACL checks
// A script's work is counted so that one unit takes about a nanosecond.
inline constexpr Feature kRealScriptCost{5};
inline constexpr Feature kRedis8Replies{5};       // adopts reply changes of Redis 8 and Valkey 9
inline constexpr Feature kRedis8Options{5};       // BITOP DIFF, AGGREGATE COUNT, XTRIM ACKED and others
// SCAN cursors are short enough for doubles, and for the 14 digits that Lua prints.
inline constexpr Feature kCoarseCursors{5};
inline constexpr Feature kAllEncodings{5};        // RESTORE reads encodings up to Redis 8.8 and Valkey 9.1
// Subscriber counts are replicated, so that scripts see the same counts on all replicas.
inline constexpr Feature kSubscriberCounts{5};
inline constexpr Feature kImport{5};              // the cluster can replicate from a Redis server
inline constexpr Feature kFeeds{5};
inline constexpr Feature kCaches{5};              // caches, whose keys the leader evicts

inline constexpr Feature kRenumbering{6};         // a restored cluster reuses no revision or id
inline constexpr Feature kImportHistory{6};       // the cluster remembers the sources of its imports
inline constexpr Feature kRepeatableOom{6};       // ONCE runs a script again if it failed with OOM
inline constexpr Feature kDeclaredSettings{6};    // the state has each node's configured settings
inline constexpr Feature kRedis74Identity{6};     // scripts see version 7.4, and can call INFO and LASTSAVE
inline constexpr Feature kCommonReplies{6};       // more replies match Redis 8 and Valkey 9
inline constexpr Feature kTruthfulObject{6};  // OBJECT IDLETIME returns an error instead of a false 0
inline constexpr Feature kBoundedScanPages{6};    // a page of a scan has a limit in bytes
inline constexpr Feature kWatchOfMissingKeys{6};  // WATCH of a missing key ignores changes of other keys
inline constexpr Feature kFeedRights{6};          // FEED CREATE needs the right to read the values
inline constexpr Feature kLongListpackEntries{6}; // DUMP encodes back pointers of long entries as Redis does
// Pending feed entries count toward a request's memory, and FEED CREATE has the option MAXBYTES.
inline constexpr Feature kFeedMemory{6};
// Writes that add expiry times also remove some expired keys. A read of a key that is due to expire
// waits for that expiry.
inline constexpr Feature kPacedExpiry{6};
inline constexpr Feature kShards{6};              // a store can have several shards

inline constexpr Feature kVisitedWork{7};         // work includes the data that a command visits
// A script that keeps reaching its work limit gets a lower limit.
inline constexpr Feature kRunawayScripts{7};
inline constexpr Feature kStateMemory{7};         // users, scripts and other non-key state count as used memory
inline constexpr Feature kImportTarget{7};  // a continuous import can target one chosen database
// By default, a restore keeps revisions and ids below 10^14, because Lua prints only 14 digits.
inline constexpr Feature kShortNumbers{7};

inline constexpr Feature kForwarding{7};          // nodes forward requests to other shards
// The log says whether a script was sent to one specific shard or to the whole store.
inline constexpr Feature kStoreScope{7};
inline constexpr Feature kMovedChanges{7};        // a slot move resends only the changed parts of a large key
inline constexpr Feature kMoveRoom{7};            // the target of a slot move checks its own capacity
// Any lost shard can be replaced. A shard that was replaced or rolled back stops serving.
inline constexpr Feature kShardRecovery{7};
inline constexpr Feature kLiveRestore{7};         // a backup can be restored into a running store

inline constexpr Feature kDocuments{7};           // JSON documents and Bloom filters
inline constexpr Feature kIndexes{7};             // the definitions and aliases of search indexes

// Searches support cursors, and load only the requested page if the offset is large. Writes wait
// while indexing is far behind.
inline constexpr Feature kSearchSteps{8};
inline constexpr Feature kIndexTuning{8};         // FT.CREATE accepts tuning options and languages
inline constexpr Feature kMeasuredThrottle{8};    // script throttling uses measured run times
// The operator can tell a new or restored home shard to serve without the other shards.
inline constexpr Feature kLastShard{8};
inline constexpr Feature kLastAdministrator{8};   // a change of the users must leave an administrator
inline constexpr Feature kRescueUser{8};          // the setting rescue-password creates an administrator
// After a restore into a running store, that store's users can still log in.
inline constexpr Feature kLoginsOfBoth{8};
inline constexpr Feature kAdminWrites{8};         // +@write allows no command of @admin
// EVALSHA of an unknown script fails by itself, and does not abort its transaction.
inline constexpr Feature kScriptsOfStore{8};
// The memory for undoing a Bloom filter write is counted per changed bit, and not per page.
inline constexpr Feature kBitwiseUndo{8};
inline constexpr Feature kNameFilters{8};         // a lookup in a large JSON object has capped work
inline constexpr Feature kJsonCauses{8};          // errors about JSON and its limits name their causes
inline constexpr Feature kManyMatches{8};         // only returned JSONPath matches count toward the reply size
inline constexpr Feature kPathPatterns{8};        // the operator =~ in JSONPath
inline constexpr Feature kDangerousDrop{8};       // -@dangerous forbids FT.DROPINDEX with DD
inline constexpr Feature kLocalReads{8};          // the setting read-mode, and leases of followers
inline constexpr Feature kBitOffsetLimit{8};      // a bit offset beyond max-value-bytes is reported as too large

inline constexpr Feature kEvenDraws{9};           // random choices in the log are uniform and independent
inline constexpr Feature kScriptAddress{9};       // the log can name a script's client, for the audit log
inline constexpr Feature kPatternWidth{9};        // =~ in JSONPath counts only the parts that can be active at once
inline constexpr Feature kTiering{9};             // the setting data-tiering; a string's digest needs only its checksum

inline constexpr Feature kClockOffset{10};        // the log has the cluster time's offset from the wall clocks
inline constexpr Feature kDatedBatches{10};       // a leader drops a batch that was long on its way
inline constexpr Feature kDiskCounts{10};         // members keep the evidence of disks that were put back
inline constexpr Feature kHiddenScriptWork{10};   // a script pays for the searches that Lua makes for itself
inline constexpr Feature kScratchMemory{10};      // a command's arguments and temporary memory are limited
inline constexpr Feature kKeptLogins{10};         // a restore leaves the store's users as they are
inline constexpr Feature kImportInsert{10};       // IMPORT INSERT
inline constexpr Feature kWorkerReserve{10};      // the writes that workers need may exceed maxmemory
inline constexpr Feature kPassingValues{10};      // with tiering, a script may read many values one by one
inline constexpr Feature kHolds{10};              // a popped element is held until its reply is sent
// Only the voters' disks limit tiered data, and the files of other programs only at a quorum.
inline constexpr Feature kQuorumRoom{10};
// With tiering, a batch ends early if its entry changes too many bytes of values that may be cold.
inline constexpr Feature kEntryAllowance{10};
inline constexpr Feature kRecordBytes{10};        // the room on disk counts the bytes of the values' records
inline constexpr Feature kIndexedTypes{10};       // an index keeps only its own type of keys in memory
inline constexpr Feature kSizesFromStubs{10};     // LLEN, MEMORY USAGE and the like don't count as uses of a value
inline constexpr Feature kPrefixCounts{10};       // the keys of a new index's prefixes are counted in steps
inline constexpr Feature kJsonEstimates{10};      // all reads of JSON documents estimate the work of their paths
inline constexpr Feature kLimitAdvice{10};        // the OOM of a script or transaction also names memory-limit
inline constexpr Feature kParts{10};              // with tiering, lists and streams go to the disk in parts
}  // namespace feature
// clang-format on

constexpr bool has(std::uint64_t rules, Feature feature) {
  return rules >= feature.since;
}

constexpr bool are_newer(std::uint64_t rules, std::uint64_t other) {
  return rules > other;
}

constexpr bool are_unreleased_rules(std::uint32_t rules) {
  return rules > kFirstRules && !has(rules, feature::kCollections);
}

}  // namespace holdfast::kv
