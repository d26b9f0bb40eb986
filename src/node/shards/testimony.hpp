#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>

#include "kv/shards/shard_state.hpp"
#include "raft/types.hpp"

namespace holdfast::node {

// A Testimony tells a peer what the sender knows about the peer's shard. With it, the peer can
// detect that its shard has lost data or was replaced. Each report and hello carries a Testimony,
// even if the peer's connection is refused. The content is committed state, but may be outdated.
struct Testimony {
  std::uint64_t catalog_version = 0;  // zero: the sender knows nothing
  std::uint64_t cluster = 0;          // the receiver's cluster id, per the sender's catalog
  std::uint64_t address = 0;          // the checksum of the receiver's listed peer address
  kv::CommitMark mark = {};

  std::string encoded() const;
  static Testimony decode(std::string_view bytes);  // returns an empty Testimony if malformed
};

// Whether the commit positions `own` and `heard` prove that two Raft logs have diverged. `terms`
// are the latest terms of the log that contains `own`.
// REQUIRES: the two positions have the same cluster and generation.
bool contradicts(const kv::CommitMark& own, std::span<const raft::TermRun> terms,
                 const kv::CommitMark& heard);

// Remembers the commit positions (marks) of the other shards, and each far node's latest Testimony.
class Testimonies {
 public:
  struct Heard {
    std::uint64_t witness = 0;  // the sender's cluster
    Testimony testimony;
    std::uint64_t number = 0;  // the value of count() just after this testimony arrived
  };

  void note_mark(const kv::ShardState& state, ShardId shard, const kv::CommitMark& mark);
  // Returns the newest known commit position of `shard`, from note_mark() or from `state`. Ignores
  // positions of any cluster other than the one that the catalog lists for `shard`.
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
