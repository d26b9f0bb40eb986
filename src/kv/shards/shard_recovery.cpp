#include "kv/shards/shard_recovery.hpp"

#include <utility>

namespace holdfast::kv {

std::string_view name_of(StopReason reason) {
  switch (reason) {
    case StopReason::kNone:
      break;
    case StopReason::kReplaced:
      return "replaced";
    case StopReason::kUnlisted:
      return "unlisted";
    case StopReason::kPutBack:
      return "put back";
  }
  return "";
}

StopReason decode_stop_reason(Reader& in) {
  const std::uint8_t number = in.u8();
  if (number <= std::to_underlying(StopReason::kPutBack)) return StopReason{number};
  in.fail();
  return StopReason::kNone;
}

bool CommitMark::supersedes(const CommitMark& older) const {
  if (cluster != older.cluster) return cluster != 0;
  if (generation != older.generation) return generation > older.generation;
  return index > older.index && (term == older.term ? process == older.process : term > older.term);
}

void CommitMark::encode(Writer& out) const {
  out.put(cluster);
  out.put(generation);
  out.put(term);
  out.put(index);
  out.put(process);
}

CommitMark CommitMark::decode(Reader& in) {
  return {in.u64(), in.u64(), in.id<Term>(), in.id<Index>(), in.u64()};
}

CommitMark ShardRecovery::mark_of(ShardId shard) const {
  const auto found = marks.find(shard);
  return found == marks.end() ? CommitMark() : found->second;
}

void ShardRecovery::encode(Writer& out) const {
  out.put(std::to_underlying(stop));
  out.put(generation);
  out.put(static_cast<std::uint32_t>(marks.size()));
  for (const auto& [shard, mark] : marks) {
    out.put(shard);
    mark.encode(out);
  }
}

ShardRecovery ShardRecovery::decode(Reader& in) {
  ShardRecovery recovery{decode_stop_reason(in), in.u64()};
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const auto shard = in.id<ShardId>();
    recovery.marks[shard] = CommitMark::decode(in);
  }
  return recovery;
}

}  // namespace holdfast::kv
