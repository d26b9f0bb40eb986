#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "base/codec.hpp"
#include "base/ids.hpp"

// The replicated state with which shards detect that one of them has lost data or was replaced; see
// docs/internals/recovery.md. On malformed bytes, each decode function puts the reader into its
// error state.
namespace holdfast::kv {

// The reason why a cluster has stopped serving.
enum class StopReason : std::uint8_t {
  kNone,
  kReplaced,  // the store has given this shard's number to another cluster
  // This cluster is an empty or restored home shard (shard 1), but the other shards still expect
  // the previous cluster in that role.
  kUnlisted,
  kPutBack,  // this cluster was rolled back, and lacks entries that it had committed
};
std::string_view name_of(StopReason reason);  // is empty for kNone
StopReason decode_stop_reason(Reader& in);

// Identifies a log entry that a shard's leader has committed in its own term. Other shards store
// the mark, so that they can notice if that shard later loses committed entries.
struct CommitMark {
  std::uint64_t cluster = 0;     // zero: there is no mark
  std::uint64_t generation = 0;  // rises when an operator accepts a data loss at the shard
  Term term = {};
  Index index = {};
  std::uint64_t process = 0;  // identifies the leader's process

  // Whether this mark should replace `older`. Returns false if the two contradict each other, for
  // example if this mark has a later term but a lower index. `older` is then kept as evidence that
  // entries were lost.
  bool supersedes(const CommitMark& older) const;
  void encode(Writer& out) const;
  static CommitMark decode(Reader& in);
  bool operator==(const CommitMark&) const = default;
};

struct ShardRecovery {
  StopReason stop = StopReason::kNone;
  // Increases when an operator accepts a data loss. CommitMarks of earlier generations are then
  // ignored. The new value is at least the cluster time in milliseconds.
  std::uint64_t generation = 0;
  std::map<ShardId, CommitMark> marks = {};  // the last recorded commit of each other shard

  bool empty() const { return stop == StopReason::kNone && generation == 0 && marks.empty(); }
  CommitMark mark_of(ShardId shard) const;
  void encode(Writer& out) const;
  static ShardRecovery decode(Reader& in);
};

}  // namespace holdfast::kv
