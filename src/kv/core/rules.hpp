#pragma once

#include <cstdint>

// Replicas execute the log, so all of them must follow the same rules, whatever version of Holdfast
// they run. The rules in force are part of the state. The leader raises them by a log entry
// (RaiseRules) when all members know newer ones. Until then, this version must do exactly what the
// version before it does:
//  - A new command has the new version in its row.
//  - A change in what a command does depends on Execution::rules.
//  - New kinds of batches, peer messages and log records, and new fields of snapshots, are written
//    only when the new rules are in force. So every node that reads them knows them.
//  - The same holds for changes of Sessions::digest() and of kv/machine/history.cpp, because
//    replicas compare these digests, and for the interpreter of scripts (src/script).

namespace holdfast::kv {

// Every cluster is born under these rules. They have strings in one database, expiries, sessions
// and transactions. Only the work of a transaction is limited.
inline constexpr std::uint32_t kFirstRules = 1;

// No release has had the versions 2 and 3, and they are refused. Version 4 adds:
//  - lists, hashes, sets, sorted sets and streams; several databases; messages and keyspace events;
//    scripts and functions; users; DELEX, DIGEST, MSETEX and further conditions of SET
//  - a history of the state, which replicas compare; see State::history
//  - limits for the work of each request and entry
//  - the peer messages wire::WallClock and wire::Alive
//  - SETBIT and BITFIELD change nothing if the bits are already so
inline constexpr std::uint32_t kRulesBeyondStrings = 4;

// Version 5 adds:
//  - A limit of Holdfast's own undoes the whole request (see Journal), and is a replicated setting.
//  - A batch has a budget of memory, and rights are checked when a request is executed.
//  - Scripts count their steps by their real cost.
//  - Commands answer as in Redis 8 and Valkey 9 where these agree against Redis 7.0.
//  - The state has the numbers of subscribers, which PUBLISH and PUBSUB in a script return.
//  - IMPORT and its state (see ImportState). RESTORE takes all encodings up to Redis 8.8 and
//    Valkey 9.1, and ZUNION and ZINTER take AGGREGATE COUNT.
//  - FEED and its state (see Feeds).
//  - Caches (see CacheSettings), the batch Evict, and the peer message wire::CacheReport.
inline constexpr std::uint32_t kRulesAtRealSize = 5;

// Version 6 adds:
//  - The batch Renumber and its state.
inline constexpr std::uint32_t kRulesOfSafeTools = 6;

inline constexpr std::uint32_t kRules = kRulesOfSafeTools;  // the newest that this version knows

constexpr bool are_unreleased_rules(std::uint32_t rules) {
  return rules > kFirstRules && rules < kRulesBeyondStrings;
}

}  // namespace holdfast::kv
