#include "node/shards/testimony.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/checksum.hpp"

namespace holdfast::node {

std::string Testimony::encoded() const {
  std::string bytes;
  Writer out(bytes);
  out.put(catalog_version);
  out.put(cluster);
  out.put(address);
  mark.encode(out);
  return bytes;
}

Testimony Testimony::decode(std::string_view bytes) {
  Reader in(bytes);
  const Testimony testimony{in.u64(), in.u64(), in.u64(), kv::CommitMark::decode(in)};
  return in.ok() ? testimony : Testimony();
}

// Each mark identifies a committed entry. Returns true if the two entries prove diverged logs:
// - the marks name different leader processes for the same term, or
// - one mark has a later term than the other, but a lower or equal index, or
// - `heard` is older, and its term differs from the term at its index in this node's log (`terms`).
bool contradicts(const kv::CommitMark& own, std::span<const raft::TermRun> terms,
                 const kv::CommitMark& heard) {
  CHECK(heard.cluster == own.cluster && heard.generation == own.generation);
  if (heard.term == own.term) return heard.process != own.process;
  if (heard.term > own.term) return heard.index <= own.index;
  if (heard.index >= own.index) return true;
  const auto later = std::ranges::upper_bound(terms, heard.index, {}, &raft::TermRun::first);
  return later != terms.begin() && std::prev(later)->term != heard.term;
}

void Testimonies::note_mark(const kv::ShardState& state, ShardId shard,
                            const kv::CommitMark& mark) {
  if (mark.supersedes(mark_of(state, shard))) marks_[shard] = mark;
}

kv::CommitMark Testimonies::mark_of(const kv::ShardState& state, ShardId shard) const {
  const auto listed = state.groups.find(shard);
  if (listed == state.groups.end()) return {};
  kv::CommitMark newest;
  for (const kv::CommitMark& mark :
       {state.recovery.mark_of(shard),
        marks_.contains(shard) ? marks_.at(shard) : kv::CommitMark()}) {
    if (mark.cluster == listed->second.cluster && mark.supersedes(newest)) newest = mark;
  }
  return newest;
}

// Returns what this node knows about the peer's shard. Such a testimony can make that shard stop
// serving. So the result is empty if this node's own shard is no longer part of the store.
Testimony Testimonies::about(const kv::ShardState& state, NodeId peer) const {
  const auto listed = state.groups.find(shard_of(peer));
  if (listed == state.groups.end() || !state.groups.contains(state.own) ||
      state.recovery.stop == kv::StopReason::kReplaced)
    return {};
  const kv::ShardGroup& group = listed->second;
  const auto node = std::ranges::find(group.nodes, node_in_shard(peer), &kv::ShardNode::id);
  return {.catalog_version = state.catalog_version,
          .cluster = group.cluster,
          .address = node == group.nodes.end() ? 0 : checksum(node->peer_address),
          .mark = mark_of(state, shard_of(peer))};
}

void Testimonies::hear(NodeId peer, const Heard& heard) {
  constexpr std::size_t kWitnessesMax = 1024;
  // Bound the map. Clearing it is safe, because running peers send their testimonies again.
  if (heard_.size() >= kWitnessesMax) heard_.clear();
  heard_[peer] = heard;
  heard_[peer].number = ++count_;
}

bool Testimonies::has_heard(std::uint64_t cluster) const {
  return std::ranges::any_of(heard_,
                             [&](const auto& one) { return one.second.witness == cluster; });
}

}  // namespace holdfast::node
