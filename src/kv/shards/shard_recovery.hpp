#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "base/codec.hpp"
#include "base/ids.hpp"

// The replicated state by which shards notice that one of them has lost its data or its place; see
// docs/internals/recovery.md. Each decode function fails `in` if the bytes are malformed.
namespace holdfast::kv {

// The reason why a cluster has stopped serving.
enum class StopReason : std::uint8_t {
  kNone,
  kReplaced,  // the store has given its number to another cluster
  kUnlisted,  // it is a new shard 1, and the other shards expect the old one
  kPutBack,   // it lacks entries that it had committed
};
std::string_view name_of(StopReason reason);  // is empty for kNone
StopReason decode_stop_reason(Reader& in);

// An entry that the leader of a shard has committed in its own term.
struct CommitMark {
  std::uint64_t cluster = 0;     // zero: there is no mark
  std::uint64_t generation = 0;  // see ShardRecovery
  Term term = {};
  Index index = {};
  std::uint64_t process = 0;  // of that leader

  // Returns false if the marks contradict each other, so that the evidence in `older` is kept.
  bool supersedes(const CommitMark& older) const;
  void encode(Writer& out) const;
  static CommitMark decode(Reader& in);
  bool operator==(const CommitMark&) const = default;
};

struct ShardRecovery {
  StopReason stop = StopReason::kNone;
  // This rises to the cluster time when an operator accepts a loss. Marks of earlier generations
  // prove nothing.
  std::uint64_t generation = 0;
  std::map<ShardId, CommitMark> marks = {};  // of the other shards

  bool empty() const { return stop == StopReason::kNone && generation == 0 && marks.empty(); }
  CommitMark mark_of(ShardId shard) const;
  void encode(Writer& out) const;
  static ShardRecovery decode(Reader& in);
};

}  // namespace holdfast::kv
