#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "base/version.hpp"
#include "replica/members/disk_space.hpp"
#include "replica/time/cluster_clock.hpp"
#include "replica/writes/entry_times.hpp"
#include "replica/writes/evictor.hpp"
#include "replica/writes/write_queue.hpp"
#include "wire/messages.hpp"

namespace holdfast::replica {

// Makes log entries while this node is the leader. All writes of a turn share one entry: those of
// this node's clients and those that followers forwarded. Each entry begins with the cluster time.
// An entry without writes is proposed when keys must expire, and for the victims of the Evictor.
// Such entries keep a distance, so that expiries share a sync. Reads don't wait for that; see
// ReadQueue.
//
// While the previous entry is still on its way to a majority, a few more writes are gathered before
// the next entry is proposed, because each entry costs every node a disk write and messages.
//
// All functions may be called on a follower too, where nothing is proposed.
class Proposer {
 public:
  // The arguments must outlive this object.
  Proposer(const Config& config, const DiskSpace& disk, const kv::StateMachine& machine,
           raft::Core& core, ClusterClock& clock, WriteQueue& writes, Evictor& evictor);

  // To be called when the term or the leader has changed, before step().
  void notice_leader();
  // Takes writes that `from` forwarded to this node as the leader; step() proposes them. Writes
  // that can't be proposed now are dropped, because `from` sends them again. If the message breaks
  // the protocol, a line is added to `trace`.
  void receive(NodeId from, const wire::Forward& forward, std::vector<std::string>& trace);
  // All members know this version of the rules; see kv::kRules. step() proposes to raise the rules
  // to it if older ones are in force. Every peer that a node accepts knows kOldestServedRules, so
  // those need only a quorum.
  void set_known_rules(std::uint32_t version) {
    known_rules_ = std::max(version, kOldestServedRules);
  }
  std::uint32_t known_rules() const { return known_rules_; }
  void set_peers_listen(bool listen) { peers_listen_ = listen; }  // see PeerHints
  // step() proposes this offset of the cluster time, unless the leadership ends first.
  void set_clock_offset(std::uint64_t ms) { clock_offset_ms_ = ms; }
  // Proposes the writes that have gathered, unless it is better to wait for more of them.
  void step(Instant now);
  // Entries up to the core's durable_index() are on this node's disk.
  void persisted(Instant now) { entry_times_.durable(core_.durable_index(), now); }

  // When step() must be called even if no input arrives; Instant::max() if never.
  Instant next_deadline(Instant now);
  // When the entry that is being applied was durable here; zero if unknown. Indexes must rise.
  Instant durable_at(Index applied) { return entry_times_.durable_at(applied); }
  // True if clients of other nodes wait for the last entry that was proposed.
  bool is_awaited() const { return is_awaited_; }
  // The size of the writes that this node has neither proposed nor forwarded yet.
  std::size_t waiting_bytes() const { return writes_.unsent_bytes() + forwarded_bytes_; }

 private:
  void maybe_renumber(Instant now);
  void propose_clock_offset(Instant now);
  void propose_victims(Instant now);
  void propose_writes(Instant now);
  std::string entry_header(Instant now);
  bool may_propose() const;
  bool may_evict() const;
  Instant eviction_deadline(Instant now);
  void propose(Instant now, Payload payload);
  bool must_raise_rules() const;
  bool is_gathering(Instant now) const;
  Instant gathering_deadline(Instant now) const;
  Instant expiry_deadline(Instant now);
  std::uint64_t cluster_time_ms(Instant now) {
    return clock_.read(now, machine_.cluster_time_ms());
  }

  const Config& config_;
  const DiskSpace& disk_;
  const kv::StateMachine& machine_;
  raft::Core& core_;
  ClusterClock& clock_;
  WriteQueue& writes_;
  Evictor& evictor_;

  Term term_;            // as of the last notice_leader()
  Index last_proposed_;  // zero: none in this leadership
  Instant proposed_at_;  // of that entry
  std::uint32_t known_rules_ = kOldestServedRules;
  Index rules_proposed_at_;  // the last entry that raises the rules; zero: none in this leadership
  Instant gather_until_;  // after the last entry, while a nearby majority may still acknowledge it
  bool is_awaited_ = false;
  bool peers_listen_ = false;
  bool holds_writes_ = false;  // the last step left writes waiting for Evictor::write_room()
  std::optional<std::uint64_t> clock_offset_ms_;  // to be proposed
  EntryTimes entry_times_;
  std::vector<Payload> forwarded_;  // batches of other nodes, to be proposed by the next step()
  std::size_t forwarded_bytes_ = 0;
};

}  // namespace holdfast::replica
