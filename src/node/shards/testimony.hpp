#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>

#include "kv/shards/shard_state.hpp"
#include "raft/types.hpp"

namespace holdfast::node {

// The facts that a node knows about a peer's shard, from which the peer can tell whether it has
// lost data or its place in the store. They are sent in each report and hello, even to a peer that
// is refused. They come from committed state, but may be outdated.
struct Testimony {
  std::uint64_t catalog_version = 0;  // zero: the sender knows nothing
  std::uint64_t cluster = 0;          // the receiver's cluster id, per the sender's catalog
  std::uint64_t address = 0;          // the checksum of the receiver's listed peer address
  kv::CommitMark mark = {};

  std::string encoded() const;
  static Testimony decode(std::string_view bytes);  // returns an empty Testimony if malformed
};

// Whether the commit positions `own` and `heard` must come from Raft logs that have diverged.
// `terms` are the latest terms of the log that contains `own`.
// REQUIRES: the two positions have the same cluster and generation.
bool contradicts(const kv::CommitMark& own, std::span<const raft::TermRun> terms,
                 const kv::CommitMark& heard);

// Remembers the other shards' commit positions (marks), and what their nodes say about this shard.
class Testimonies {
 public:
  struct Heard {
    std::uint64_t witness = 0;  // the sender's cluster
    Testimony testimony;
    std::uint64_t number = 0;  // the count() when it was heard
  };

  void note_mark(const kv::ShardState& state, ShardId shard, const kv::CommitMark& mark);
  // Returns the newest known commit position of the cluster that the catalog lists as `shard`,
  // whether it was reported to this process or is in the replicated state.
  kv::CommitMark mark_of(const kv::ShardState& state, ShardId shard) const;
  Testimony about(const kv::ShardState& state, NodeId peer) const;

  void hear(NodeId peer, const Heard& heard);
  const std::map<NodeId, Heard>& heard() const { return heard_; }
  std::uint64_t count() const { return count_; }  // how often hear() was called
  bool has_heard(std::uint64_t cluster) const;

 private:
  std::map<ShardId, kv::CommitMark> marks_;
  std::map<NodeId, Heard> heard_;
  std::uint64_t count_ = 0;
};

}  // namespace holdfast::node
