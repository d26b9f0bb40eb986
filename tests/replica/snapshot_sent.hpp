#pragma once

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/version.hpp"
#include "replica/replica.hpp"

namespace holdfast::replica {

inline constexpr NodeId kSelf(2);
inline constexpr NodeId kLeader(1);
inline constexpr NodeId kOther(3);
inline constexpr std::uint64_t kNonce = 11;

class IgnoredEvents final : public kv::ApplyEvents {
 public:
  void applied(NodeId, Index, std::uint64_t, kv::Reply) override {}
  void gap(NodeId, Index, std::uint64_t) override {}
  void opened(NodeId, std::uint64_t, Index) override {}
};

// The payload of a cluster's first entry, after which its nodes serve.
inline std::string first_entry() {
  std::string payload;
  Writer writer(payload);
  kv::put_entry_header({}, writer);
  kv::put_batch(kv::RaiseRules{kOldestServedRules}, writer);
  return payload;
}

// A received snapshot of the state after these entries. The first one has index 1, and stands for
// first_entry().
inline result::LoadedSnapshot snapshot_of(const std::vector<std::string>& batches, Term term) {
  IgnoredEvents events;
  kv::StateMachine state;
  Index index;
  for (const std::string& batch : batches) {
    const std::string payload = index ? batch : first_entry();
    state.apply(++index, payload, events);
  }
  const raft::Position last{index, term};
  return {.id = {.last = last, .number = 7, .bytes = 100},
          .meta = {.last = last, .membership = {}},
          .state = std::move(state)};
}

// Node 2 of three, which starts from a snapshot of entry 5 with an empty log and is elected with
// the vote of node 1. The test plays the other nodes, the disk and the SnapshotWorker.
class SnapshotSent : public testing::Test {
 protected:
  static constexpr Term kTerm{2};

  explicit SnapshotSent(Config config = {}) {
    result::LoadedSnapshot loaded = snapshot_of({"", "", "", "", ""}, Term(1));
    config.raft.id = kSelf;
    config.raft.voters = {kLeader, kSelf, kOther};
    config.raft.log_tail_bytes = 0;
    const raft::Restored disk{.hard_state = {Term(1), NodeId()},
                              .snapshot = loaded.meta,
                              .base = loaded.meta.last,
                              .entries = {}};
    node.emplace(config, disk, kNonce, now,
                 InitialState{.state = std::move(loaded.state), .snapshot = loaded.id});
    now = node->next_deadline();
    node->tick(now);
    receive(kLeader, raft::VoteResponse{.term = kTerm, .pre = true, .granted = true});
    turn();
    receive(kLeader, raft::VoteResponse{.term = kTerm, .granted = true});
    turn();
  }

  void receive(NodeId from, raft::Message message) { node->receive(now, from, std::move(message)); }
  // Lets time pass. Node 1 acknowledges all entries, and node 3 is silent.
  void pass(Duration time) {
    now += time;
    receive(kLeader, raft::AppendResponse{
                         .term = kTerm, .accepted = true, .match = node->status().last_index});
    node->tick(now);
    turn();
  }
  // Long enough for a small snapshot to be made.
  void pass_making() {
    for (int i = 0; i < 5; ++i) pass(std::chrono::milliseconds(1));
  }
  void turn() {
    Output output = node->take_output(now);
    if (!output.persist.empty()) unsynced = output.persist.back().ticket;
    if (unsynced && !log_hangs) node->persisted(now, *std::exchange(unsynced, std::nullopt));
    for (const Outgoing& out : output.messages) {
      const auto* chunk = std::get_if<wire::SnapshotChunk>(&out.message);
      if (chunk == nullptr) continue;
      offered = chunk->last.index;
      offers += chunk->bytes.size() == 0 ? 1 : 0;
      number = chunk->number;
    }
    for (std::string& line : output.warnings) warnings.push_back(std::move(line));
    for (const Completion& completion : output.completions) answered.push_back(completion.key);
    for (const SnapshotJob& job : output.snapshot_jobs) do_job(job);
  }
  void do_job(const SnapshotJob& job) {
    if (const auto* read = std::get_if<job::ReadChunk>(&job)) {
      reads.emplace_back(now, read->size);
      read_offset = read->offset;
    }
    if (const auto* drop = std::get_if<job::DeleteFile>(&job)) dropped = drop->id;
    if (const auto* pin = std::get_if<job::Pin>(&job)) pinned = pin->ids;
    if (const auto* begin = std::get_if<job::BeginSnapshot>(&job)) {
      made = {begin->meta.last, 8, 100};
      making = begin->number;
    }
    if (const auto* add = std::get_if<job::AddChunk>(&job)) {
      copied += add->chunk.size();
      node->job_done(now, result::ChunkAdded{making, add->chunk.size()});
    }
    if (!std::holds_alternative<job::FinishSnapshot>(job)) return;
    is_held = holds;
    if (!holds) node->job_done(now, result::SnapshotMade{made});
  }
  // Node 3 rejects entries because its log is empty, so it needs the snapshot.
  void receive_rejection() {
    receive(kOther, raft::AppendResponse{.term = kTerm, .rejected = Index(5), .last = Index()});
  }
  void receive_ack(std::uint64_t received) {
    node->receive(now, kOther,
                  wire::SnapshotAck{.term = kTerm, .number = number, .received = received});
  }
  void release() {
    is_held = holds = false;
    node->job_done(now, result::SnapshotMade{made});
    turn();
  }

  Instant now{std::chrono::seconds(1)};
  std::optional<Replica> node;
  bool holds = false;    // job::FinishSnapshot gets no result until release()
  bool is_held = false;  // a job::FinishSnapshot waits for release()
  bool log_hangs = false;
  std::optional<Ticket> unsynced;
  storage::SnapshotId made;
  std::uint64_t making = 0;
  std::size_t copied = 0;  // bytes of all chunks
  std::vector<RequestKey> answered;
  Index offered;             // the last entry of the snapshot that was offered or sent last
  std::uint64_t number = 0;  // the number of that snapshot
  int offers = 0;
  std::vector<std::pair<Instant, std::size_t>> reads;  // time and size of each job::ReadChunk
  std::uint64_t read_offset = 0;                       // of the last job::ReadChunk
  std::vector<storage::SnapshotId> pinned;
  storage::SnapshotId dropped;
  std::vector<std::string> warnings;
};

// The same node, but a snapshot is due whenever the log is larger than the state, however small.
class SnapshotMadeOften : public SnapshotSent {
 protected:
  SnapshotMadeOften() : SnapshotSent(eagerly()) {}
  static Config eagerly() {
    Config config;
    config.snapshot_log_bytes = 0;
    return config;
  }
};

}  // namespace holdfast::replica
