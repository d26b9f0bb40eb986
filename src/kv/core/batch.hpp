#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/codec.hpp"
#include "base/ids.hpp"
#include "kv/core/memory_budget.hpp"

namespace holdfast::kv {

using Args = std::span<const std::string_view>;

// The newest version of the rules by which this version of Holdfast executes log entries.
//
// Replicas execute the log, so all of them must follow the same rules, whatever version of Holdfast
// they run. The rules in force are part of the state. The leader raises them by a log entry
// (RaiseRules) when all members know newer ones. Until then, this version must do exactly what the
// version before it does:
//  - A new command has the new version in its row of the command table.
//  - A change in what a command does depends on Execution::rules.
//  - New kinds of batches, peer messages and log records, and new fields of snapshots, are written
//    only when the new rules are in force. So every node that reads them knows them.
//  - The same holds for changes of Sessions::digest() and of src/kv/machine/history.cpp, because
//  replicas
//    compare these digests.
//
//   1  the first version
//   2  the state has a history (see State::history), and replicas compare it
//   3  there are lists, hashes, sets, sorted sets and streams; several databases (see
//      PlacedCommand), MOVE and SWAPDB; PUBLISH, SPUBLISH and the setting notify-keyspace-events;
//      followers tell the leader their wall clocks; scripts and functions. What a script does
//      depends on its interpreter (src/script) as well, so changes there need new rules, too
//   4  users; limits for the work of each request and entry; busy nodes send wire::Alive; DELEX,
//      DIGEST, MSETEX, further conditions of SET, and NOSCORES of ZSCAN. As in Redis: SETBIT and
//      BITFIELD of bits that are already so, XTRIM with "~", ranges of names in sorted sets with
//      different scores, BLPOP in scripts, and RESTORE of a stream of Redis 6
//   5  a limit of Holdfast's own undoes the whole request (see Journal); the limits are replicated
//      settings; a batch has a budget of memory; rights are checked when a request is executed.
//      Scripts count their steps by their real cost. Commands answer as in Redis 8 and Valkey 9
//      where these agree against Redis 7.0
inline constexpr std::uint32_t kRules = 5;
inline constexpr std::uint32_t kRulesAtRealSize = 5;
inline constexpr std::uint32_t kRulesCloserToRedis = 4;  // the changes of commands listed above

// A log entry consists of a header (see EntryHeader) and batches. A batch holds commands that the
// clients of one node sent; that node is the batch's source. Its commands have consecutive sequence
// numbers in the current epoch of the source node. With these numbers every replica applies each
// command at most once and in order, even if a batch is sent several times and through several
// leaders (see StateMachine).

struct CommandBatch {
  NodeId source;
  Index epoch;                  // log index of the OpenEpoch that opened it
  std::uint64_t first_seq = 0;  // of the first command; an epoch begins with 1
  // A setting of the source node: every replica refuses writes that would make a longer value.
  std::uint32_t value_bytes_max = 0;
  std::uint32_t count = 0;
  std::string_view commands;  // `count` commands, written by put_command()
  // A source node that knows kRulesAtRealSize to be in force sets this, with or without a limit.
  // Its commands then also name their users, whose rights the replicas check; see PlacedCommand.
  std::optional<MemoryBudget> memory = {};
};

// Opens a new epoch for a node; the log index of this batch becomes the epoch. Commands of the
// node's earlier epochs that are not applied by then are never applied.
struct OpenEpoch {
  NodeId source;
  std::uint64_t nonce = 0;  // random; tells a process whether the batch is its own
};

// Puts newer rules in force; see kRules. Has no effect if they are in force already. It is the last
// batch of its entry, because a node that does not know the new rules must execute nothing after
// it.
struct RaiseRules {
  std::uint32_t version = 0;
};

using Batch = std::variant<CommandBatch, OpenEpoch, RaiseRules>;

// How far the commands of a source node have been applied. The epoch is zero if the node has never
// opened one.
struct SourceProgress {
  Index epoch;
  std::uint64_t next_seq = 1;
};

void put_command(Args args, Writer& out);
// Reads one command into `args`, as views into the reader's input. Fails `in` if the bytes are
// malformed.
void get_command(Reader& in, std::vector<std::string_view>& args);

void put_batch(const Batch& batch, Writer& out);
// Writes a batch without its commands. The caller appends these; they take `commands_bytes`.
void put_batch_head(const CommandBatch& batch, std::size_t commands_bytes, Writer& out);
// Reads a batch whose views point into the reader's input. Returns nullopt and fails `in` if the
// bytes are malformed. Also checks every command in the batch, so that a batch from a peer can be
// applied if it passes.
std::optional<Batch> get_batch(Reader& in);
// Like get_batch(), but does not check the commands. For bytes that get_batch() has accepted
// before.
std::optional<Batch> get_validated_batch(Reader& in);

// The beginning of a log entry. Batches follow until the end of the entry.
struct EntryHeader {
  std::uint64_t cluster_ms = 0;  // cluster time
  // The part of the time since the previous entry during which there was no leader.
  std::uint64_t leaderless_ms = 0;
};
inline constexpr std::size_t kEntryHeaderBytes = 17;
void put_entry_header(const EntryHeader& header, Writer& out);
std::optional<EntryHeader> get_entry_header(Reader& in);

}  // namespace holdfast::kv
