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
#include "kv/core/rules.hpp"

namespace holdfast::kv {

using Args = std::span<const std::string_view>;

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
  // A source node that knows feature::kMemoryBudget to be in force sets this, with or without a
  // limit. Its commands then also name their users, whose rights the replicas check; see
  // LoggedWords.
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

// Deletes keys of caches that the leader has chosen; see Eviction. From feature::kCaches on.
struct Evict {
  std::string_view victims;  // written by put_victim()
};
struct Victim {
  std::uint32_t database = 0;
  std::string_view key;
  std::uint64_t revision = 0;         // the key stays if it has another one by now
  bool is_of_declared_cache = false;  // the key stays if only maxmemory-policy covers it by now
};
void put_victim(const Victim& victim, Writer& out);
Victim get_victim(Reader& in);

// Precedes all writes of a cluster that began with a backup. Revisions, the numbers of feeds and
// the ids of sessions go on above those that the lost cluster can have given out, and all feeds get
// `reset`. It has an effect only once for each cluster. From feature::kRenumbering on.
struct Renumber {
  std::uint64_t cluster = 0;     // the id of the new cluster
  std::uint64_t cluster_ms = 0;  // the new numbers are derived from this time
};

// Says how far the cluster time is ahead of Unix time from now on; see Keyspace::clock_offset_ms().
// It is the only batch of its entry. From feature::kClockOffset on.
struct SetClockOffset {
  std::uint64_t offset_ms = 0;
};

using Batch = std::variant<CommandBatch, OpenEpoch, RaiseRules, Evict, Renumber, SetClockOffset>;

// How far the commands of a source node have been applied. The epoch is zero if the node has never
// opened one.
struct SourceProgress {
  Index epoch;
  std::uint64_t next_seq = 1;
};

void put_command(Args args, Writer& out);
std::size_t encoded_command_size(Args args);
void put_command(Args args, char* at);  // REQUIRES: there is room for encoded_command_size()
// Reads one command into `args`, as views into the reader's input. Fails `in` if the bytes are
// malformed.
void get_command(Reader& in, std::vector<std::string_view>& args);
// These two do the same for a string that holds exactly one command. The second returns no words if
// the bytes are malformed.
std::string encoded_command(Args args);
std::vector<std::string_view> decoded_command(std::string_view command);

void put_batch(const Batch& batch, Writer& out);
// Writes a batch without its commands. The caller appends these; they take `commands_bytes`.
void put_batch_head(const CommandBatch& batch, std::size_t commands_bytes, Writer& out);
// Reads a batch whose views point into the reader's input. Returns nullopt and fails `in` if the
// bytes are malformed. It does not check the commands; get_batch() in kv/machine does.
std::optional<Batch> get_validated_batch(Reader& in);

// The beginning of a log entry. Batches follow until the end of the entry.
struct EntryHeader {
  std::uint64_t cluster_ms = 0;  // cluster time
  // The part of the time since the previous entry during which there was no leader.
  std::uint64_t leaderless_ms = 0;
};
inline constexpr std::size_t kEntryHeaderBytes = 17;
// The version in the header of an entry that the first release has written; see
// kv/compat/first_release.hpp. The layout is that of version 2.
inline constexpr std::uint8_t kEntryOfFirstRelease = 1;
void put_entry_header(const EntryHeader& header, Writer& out);
std::optional<EntryHeader> get_entry_header(Reader& in);

}  // namespace holdfast::kv
