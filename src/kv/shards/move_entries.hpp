#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/slot_set.hpp"

// The internal commands that move slots; see docs/internals/moves.md. In the log, each has its name
// and then its fields() as words. A command that comes too early changes nothing, and replies with
// the milliseconds to wait.
namespace holdfast::kv {

// The next six commands go into the log of the source shard, which gives the slots away.

// Starts a step, the move of one range of slots. The reply is the step's number, as a string.
struct StartMove {
  static constexpr std::string_view kName = "|move-start";
  SlotSpan span;
  ShardId to;
  auto fields() { return std::tie(span, to); }
};

struct FreezeMove {
  static constexpr std::string_view kName = "|move-freeze";
  Index step;
  auto fields() { return std::tie(step); }
};

// The commit point of a move: from this log entry on, the slots belong to the target.
struct ReleaseMove {
  static constexpr std::string_view kName = "|move-release";
  Index step;
  std::uint64_t sealed_ms = 0;  // when the target applied SealMove, in the source's cluster time
  SlotSpan span;
  ShardId to;
  auto fields() { return std::tie(step, sealed_ms, span, to); }
};

struct AbortMove {
  static constexpr std::string_view kName = "|move-abort";
  Index step;
  // A key that changes too fast to be moved. Its slot stays at the source for the current MovePlan.
  std::optional<std::string_view> busy_key = {};
  auto fields() { return std::tie(step, busy_key); }
};

struct EndMove {
  static constexpr std::string_view kName = "|move-done";
  Index step;
  auto fields() { return std::tie(step); }
};

// Prevents moves from freezing any slot for `duration_ms`.
struct HoldMoves {
  static constexpr std::string_view kName = "|move-hold";
  std::uint64_t duration_ms = 0;
  auto fields() { return std::tie(duration_ms); }
};

// The next five commands go into the log of the target shard. BeginMove, StageMove and SealMove are
// the numbered chunks of one transfer. Each chunk is safe to retry, and its reply is the target's
// cluster time as a string. The target serves the slots only after a later command, kLearnSlots,
// has named it as their owner.

struct ChunkId {
  ShardId from;
  Index step;
  std::uint64_t number = 0;  // zero for BeginMove
};

// The revision counters of the source's keyspace, copied from its Revisions.
struct MovedRevisions {
  std::uint64_t last = 0;
  std::uint64_t all_changed = 0;
};

struct BeginMove {
  static constexpr std::string_view kName = "|move-begin";
  ChunkId id = {};
  // `cluster`, `rules` and `time_ms` are the source's cluster id, rules version and time. The
  // source translates that time, and those of all keys, into the target's cluster time.
  std::uint64_t cluster = 0;
  SlotSpan span;
  std::uint64_t rules = 0;
  std::uint64_t time_ms = 0;
  auto fields() { return std::tie(id, cluster, span, rules, time_ms); }
};

struct StageMove {
  static constexpr std::string_view kName = "|move-stage";
  ChunkId id = {};
  MovedRevisions revisions;
  std::string_view records;  // keys or changes to keys, encoded by SlotCopier
  auto fields() { return std::tie(id, revisions, records); }
};

struct SealMove {
  static constexpr std::string_view kName = "|move-seal";
  ChunkId id = {};
  MovedRevisions revisions;
  std::uint64_t keys = 0;
  std::string_view metadata;  // the encoded MoveMetadata of the moving slots
  auto fields() { return std::tie(id, revisions, keys, metadata); }
};

// Tells the target to drop a transfer that the source has aborted.
struct DropMove {
  static constexpr std::string_view kName = "|move-drop";
  ShardId from;
  Index step;
  auto fields() { return std::tie(from, step); }
};

// Makes a restored shard serve the slots that its backup lacks (Moves::lost), as empty slots.
struct AcceptLoss {
  static constexpr std::string_view kName = "|move-accept";
  static auto fields() { return std::tie(); }
};

// The last two commands are used at both the source and the target.

// Removes some keys of slots that this shard does not serve.
struct SweepKeys {
  static constexpr std::string_view kName = "|move-sweep";
  static auto fields() { return std::tie(); }
};

// A node sends this command before it retries requests that the shard has refused because of a
// move. Until then, the shard also refuses that node's later requests for the same slots
// (Moves::fences), so that those requests can't overtake the retry.
struct ResumeSlots {
  static constexpr std::string_view kName = "|move-resume";
  SlotSet slots;
  auto fields() { return std::tie(slots); }
};

// Turns fields into words. Optional fields must be the last ones.
struct FieldWriter {
  std::vector<std::string> words;

  void put(std::string_view bytes) { words.emplace_back(bytes); }
  void put(std::uint64_t number) { words.push_back(std::to_string(number)); }
  void put(Index step) { put(step.value()); }
  void put(ShardId shard) { put(shard.value()); }
  void put(SlotSpan span);
  void put(const SlotSet& slots);
  void put(const ChunkId& id);
  void put(MovedRevisions revisions);
  template <class Field>
  void put(const std::optional<Field>& field) {
    if (field) put(*field);
  }
};

// Each get() returns false if a word is missing, or is impossible for the field's type.
struct FieldReader {
  std::span<const std::string_view> words;

  bool get(std::string_view& bytes);
  bool get(std::uint64_t& number);
  bool get(Index& step);
  bool get(ShardId& shard);
  bool get(SlotSpan& span);
  bool get(SlotSet& slots);
  bool get(ChunkId& id);
  bool get(MovedRevisions& revisions);
  template <class Field>
  bool get(std::optional<Field>& field) {
    return words.empty() || get(field.emplace());
  }
};

template <class Move>
std::vector<std::string> move_words(Move command) {
  FieldWriter out{{std::string(Move::kName)}};
  std::apply([&](const auto&... field) { (out.put(field), ...); }, command.fields());
  return std::move(out.words);
}

// Returns nullopt unless `words` are a valid `Move` command. The result has views into `words`.
template <class Move>
std::optional<Move> decode_move(std::span<const std::string_view> words) {
  if (words.empty() || words.front() != Move::kName) return std::nullopt;
  FieldReader in{words.subspan(1)};
  Move command{};
  const bool is_valid =
      std::apply([&](auto&... field) { return (in.get(field) && ...); }, command.fields());
  if (!is_valid || !in.words.empty()) return std::nullopt;
  return command;
}

}  // namespace holdfast::kv
