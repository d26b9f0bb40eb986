#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "replica/snapshot_sent.hpp"

namespace holdfast::replica {
namespace {

using std::chrono::milliseconds;

constexpr std::uint64_t kEarlierNonce = 10;

std::string batch_of(const kv::Batch& batch) {
  std::string payload;
  Writer writer(payload);
  kv::put_entry_header({1}, writer);
  kv::put_batch(batch, writer);
  return payload;
}

std::string opening(std::uint64_t nonce) {
  return batch_of(kv::OpenEpoch{.source = kSelf, .nonce = nonce});
}

std::string append(Index epoch, std::uint64_t seq) {
  std::string command;
  Writer writer(command);
  const std::vector<std::string_view> args{"APPEND", "k", "v"};
  kv::put_command(args, writer);
  return batch_of(kv::CommandBatch{.source = kSelf,
                                   .epoch = epoch,
                                   .first_seq = seq,
                                   .value_bytes_max = 100,
                                   .count = 1,
                                   .commands = command});
}

// Node 2 of three. The test plays its leader, node 1. Entry 2 has opened the node's epoch, and two
// writes are on their way to the leader.
class SnapshotArrives : public testing::Test {
 protected:
  static constexpr Term kTerm{1};
  static constexpr Index kEpoch{2};

  SnapshotArrives() {
    Config config;
    config.raft.id = kSelf;
    config.raft.voters = {kLeader, kSelf, kOther};
    const raft::Restored disk{.hard_state = {kTerm, NodeId()},
                              .entries = {{kTerm, raft::EntryKind::kNoop, Payload()}}};
    node.emplace(config, disk, kNonce, now);
    append_entry(Index(2), opening(kNonce));
    write();
    write();
    turn();
    EXPECT_EQ(first_sent(), 1U);
  }

  void append_entry(Index index, const std::string& payload) {
    node->receive(
        now, kLeader,
        raft::AppendRequest{.term = kTerm,
                            .prev_index = index.prev(),
                            .prev_term = kTerm,
                            .commit = index,
                            .entries = {{kTerm, raft::EntryKind::kCommand, Payload(payload)}}});
    turn();
  }
  void write() {
    const std::vector<std::string_view> args{"APPEND", "k", "v"};
    node->submit_write(now, {1, ++request}, args);
  }
  void turn() {
    Output output = node->take_output(now);
    for (const raft::Persist& batch : output.persist) node->persisted(now, batch.ticket);
    sent = Payload();
    for (const Outgoing& out : output.messages) {
      if (const auto* forward = std::get_if<wire::Forward>(&out.message)) sent = forward->batch;
    }
    for (Completion& done : output.completions) answers.push_back(std::move(done));
  }

  // The batch that the last turn sent to the leader, if any.
  std::optional<kv::Batch> sent_batch() const {
    Reader reader(sent.view());
    return sent.size() == 0 ? std::nullopt : kv::get_batch(reader);
  }
  std::uint64_t first_sent() const {
    const auto batch = sent_batch();
    const auto* commands = batch ? std::get_if<kv::CommandBatch>(&*batch) : nullptr;
    return commands ? commands->first_seq : 0;
  }
  bool sent_an_opening() const {
    const auto batch = sent_batch();
    return batch && std::holds_alternative<kv::OpenEpoch>(*batch);
  }
  bool all_unknown() const {
    return std::ranges::all_of(answers, [](const Completion& done) {
      const auto* error = std::get_if<kv::Reply::Error>(&done.reply.value);
      return error != nullptr && error->text.starts_with("UNKNOWN");
    });
  }

  Instant now{std::chrono::seconds(1)};
  std::uint64_t request = 0;
  std::optional<Replica> node;
  Payload sent;
  std::vector<Completion> answers;
};

// Kills: writes wait for ever because a snapshot has replaced the entries that would complete them.
TEST_F(SnapshotArrives, WriteInSnapshot_IsUnknownAndTheNextContinues) {
  node->snapshot_done(now, snapshot_of({"", opening(kNonce), append(kEpoch, 1)}, kTerm));
  turn();
  EXPECT_EQ(answers.size(), 1U);
  EXPECT_TRUE(all_unknown());
  EXPECT_EQ(first_sent(), 2U);
}

// The snapshot includes a delayed request of an earlier process, which closed this process's epoch.
// It is then unknown which of the waiting writes were executed before that.
// Kills: these writes are sent again in the new epoch, and some are executed twice.
TEST_F(SnapshotArrives, EpochClosedInSnapshot_AllAreUnknownAndNoneIsSentAgain) {
  node->snapshot_done(
      now, snapshot_of({"", opening(kNonce), append(kEpoch, 1), opening(kEarlierNonce)}, kTerm));
  turn();
  EXPECT_EQ(answers.size(), 2U);
  EXPECT_TRUE(all_unknown());
  EXPECT_TRUE(sent_an_opening());
  append_entry(Index(5), opening(kNonce));
  EXPECT_FALSE(sent_batch());
  write();
  turn();
  EXPECT_EQ(first_sent(), 1U);
  EXPECT_EQ(answers.size(), 2U);
}

// While a peer does not answer, the log after its snapshot is not kept.
// Kills: the transfer continues with the old snapshot, after which entries are missing.
TEST_F(SnapshotSent, LogAfterSnapshotIsGone_NewestSnapshotIsSent) {
  receive(kOther, raft::AppendResponse{.term = kTerm, .rejected = Index(5), .last = Index()});
  pass(milliseconds(1));
  ASSERT_EQ(offered, Index(5));
  for (int i = 0; i < 10; ++i) pass(milliseconds(60));
  node->submit_snapshot(now, {1, 1});
  pass_making();
  ASSERT_GT(node->status().first_index, Index(6));
  for (int i = 0; i < 10; ++i) pass(milliseconds(60));
  EXPECT_EQ(offered, node->status().first_index.prev());
}

// Kills two mistakes: the follower does not report the error, so the leader starts again at once;
// and each attempt adds a warning to the log.
TEST_F(SnapshotArrives, ReceiveFails_LeaderIsToldEachTimeAndOperatorOnce) {
  const storage::SnapshotId id{.last = {Index(9), kTerm}, .number = 7, .bytes = 100};
  std::size_t warnings = 0;
  for (int i = 0; i < 2; ++i) {
    node->receive(now, kLeader,
                  wire::SnapshotChunk{.term = kTerm,
                                      .last = id.last,
                                      .number = id.number,
                                      .total = id.bytes,
                                      .bytes = Payload()});
    turn();
    node->snapshot_done(now, result::ReceiveFailed{id, "no space left on device"});
    const Output output = node->take_output(now);
    warnings += output.warnings.size();
    ASSERT_EQ(output.messages.size(), 1u);
    const auto* ack = std::get_if<wire::SnapshotAck>(&output.messages[0].message);
    ASSERT_NE(ack, nullptr);
    EXPECT_EQ(ack->received, wire::SnapshotAck::kRejected);
  }
  EXPECT_EQ(warnings, 1u);
  EXPECT_NE(node->status().snapshot_trouble.find("no space left"), std::string::npos);
}

// Kills: a request is completed by a snapshot that began before the request arrived.
TEST_F(SnapshotMadeOften, RequestWhileASnapshotIsMade_IsCompletedByTheNextOne) {
  const std::vector<std::string_view> set{"SET", "k", "v"};
  holds = true;
  for (int i = 0; i < 10 && !is_held; ++i) pass(milliseconds(1));
  ASSERT_TRUE(is_held);
  const Index first = made.last.index;
  node->submit_write(now, {1, 1}, set);
  for (int i = 0; i < 5; ++i) pass(milliseconds(1));
  ASSERT_EQ(answered, (std::vector<RequestKey>{{1, 1}}));
  node->submit_snapshot(now, {1, 2});
  pass(milliseconds(1));
  ASSERT_EQ(made.last.index, first);
  node->snapshot_done(now, result::SnapshotMade{made});
  turn();
  EXPECT_EQ(answered.size(), 1u) << "the first snapshot lacks the acknowledged write";
  ASSERT_GT(made.last.index, first);
  release();
  EXPECT_EQ(answered.back(), (RequestKey{1, 2}));
}

TEST_F(SnapshotSent, UnsavedChanges_AreThoseThatNoCompleteSnapshotHas) {
  std::uint64_t request = 0;
  const auto write = [&](std::array<std::string_view, 3> words) {
    node->submit_write(now, {1, ++request}, words);
    for (int i = 0; i < 100 && answered.size() < request; ++i) pass(milliseconds(1));
    ASSERT_EQ(answered.size(), request);
  };
  write({"SET", "a", "1"});
  write({"SETNX", "a", "2"});
  EXPECT_EQ(node->status().unsaved_changes, 1u) << "SETNX has changed nothing";
  holds = true;
  node->submit_snapshot(now, {2, 1});
  for (int i = 0; i < 100 && !is_held; ++i) pass(milliseconds(1));
  write({"SET", "b", "1"});
  EXPECT_EQ(node->status().unsaved_changes, 2u);
  release();
  EXPECT_EQ(node->status().unsaved_changes, 1u);
}

// Kills: copying a large state takes all of a node's time until the copy is complete.
TEST_F(SnapshotSent, LargeState_IsCopiedAtALimitedRate) {
  const std::string value(1 << 20, 'v');
  for (std::uint64_t i = 1; i <= 4; ++i) {
    const std::string key = "k" + std::to_string(i);
    node->submit_write(now, {1, i}, std::array<std::string_view, 3>{"SET", key, value});
  }
  for (int i = 0; i < 100 && answered.size() < 4; ++i) pass(milliseconds(1));
  ASSERT_EQ(answered.size(), 4U);
  node->submit_snapshot(now, {1, 5});
  const auto asked_at = now;
  bool rests = false;  // the node had nothing to do before the next chunk was due
  for (int i = 0; i < 1000 && answered.size() < 5; ++i) {
    pass(milliseconds(1));
    rests = rests || node->next_deadline() > now;
  }
  EXPECT_EQ(answered.size(), 5U);
  EXPECT_GE(copied, 4 * value.size());
  EXPECT_GE(now - asked_at, milliseconds(30));
  EXPECT_TRUE(rests);
}

// Kills: a disk stays full after a delete, because the log still has the deleted data.
TEST_F(SnapshotSent, DiskIsFull_SnapshotIsMadeIfItIsMuchSmallerThanTheLog) {
  for (const bool deletes : {false, true}) {
    const std::string value(1 << 20, 'v');
    node->submit_write(now, {1, 1}, std::array<std::string_view, 3>{"SET", "k", value});
    if (deletes) node->submit_write(now, {1, 2}, std::array<std::string_view, 2>{"DEL", "k"});
    for (int i = 0; i < 20; ++i) pass(milliseconds(1));
    ASSERT_EQ(made.last.index, Index()) << "the disk has room";
    node->set_disk_room(storage::DiskRoom::kReserve);
    pass_making();
    EXPECT_EQ(made.last.index, deletes ? node->status().last_index : Index());
    node->set_disk_room(storage::DiskRoom::kEnough);
    for (int i = 0; i < 3000; ++i)
      pass(milliseconds(1));  // the node has tried to transfer leadership
  }
}

TEST_F(SnapshotMadeOften, RequestWithoutNewEntries_IsCompletedAtOnce) {
  for (int i = 0; i < 10; ++i) pass(milliseconds(1));
  const Index last = made.last.index;
  node->submit_snapshot(now, {1, 1});
  turn();
  EXPECT_EQ(answered, (std::vector<RequestKey>{{1, 1}}));
  EXPECT_EQ(made.last.index, last);
}

}  // namespace
}  // namespace holdfast::replica
