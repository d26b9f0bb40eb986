#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "kv/request/transaction.hpp"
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
    const raft::Restored disk{
        .hard_state = {kTerm, NodeId()},
        .entries = {{kTerm, raft::EntryKind::kCommand, Payload(first_entry())}}};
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
    node->submit_write(now, {1, ++request}, kv::parse_logged_call(args));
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
  node->job_done(now, snapshot_of({"", opening(kNonce), append(kEpoch, 1)}, kTerm));
  turn();
  EXPECT_EQ(answers.size(), 1U);
  EXPECT_TRUE(all_unknown());
  EXPECT_EQ(first_sent(), 2U);
}

// The snapshot includes a delayed request of an earlier process, which closed this process's epoch.
// It is then unknown which of the waiting writes were executed before that.
// Kills: these writes are sent again in the new epoch, and some are executed twice.
TEST_F(SnapshotArrives, EpochClosedInSnapshot_AllAreUnknownAndNoneIsSentAgain) {
  node->job_done(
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
  for (int i = 0; i < 90; ++i) pass(milliseconds(60));
  node->submit_admin(now, {1, 1}, SnapshotRequest());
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
    node->job_done(now, result::ReceiveFailed{id, "no space left on device"});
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

// The node has the key k, and has received the whole file of a snapshot of entry 5.
class SnapshotIsWhole : public SnapshotArrives {
 protected:
  SnapshotIsWhole() {
    append_entry(Index(3), append(kEpoch, 1));
    append_entry(Index(4), append(kEpoch, 2));
    answers.clear();
    receive_file();
  }

  static result::LoadedSnapshot snapshot() {
    return snapshot_of({"", opening(kNonce), append(kEpoch, 1), append(kEpoch, 2), time_only()},
                       kTerm);
  }
  static std::string time_only() {
    std::string payload;
    Writer writer(payload);
    kv::put_entry_header({1}, writer);
    return payload;
  }
  void receive_file() {
    node->receive(
        now, kLeader,
        wire::SnapshotChunk{
            .term = kTerm, .last = id.last, .number = id.number, .total = id.bytes, .bytes = {}});
    node->job_done(now, result::ReceiveProgress{id, id.bytes});
    turn();
  }
  template <class Job>
  static std::ptrdiff_t place_of(const Output& output) {
    const auto& jobs = output.snapshot_jobs;
    const auto found = std::ranges::find_if(
        jobs, [](const SnapshotJob& job) { return std::holds_alternative<Job>(job); });
    return found == jobs.end() ? -1 : found - jobs.begin();
  }
  // Submits GET k, and confirms the index of the last applied entry for it.
  void read(Duration max_stale) {
    node->submit_read(now, {1, ++request},
                      kv::parse_logged_call(std::vector<std::string_view>{"GET", "k"}), max_stale);
    Output output = node->take_output(now);
    for (Completion& done : output.completions) answers.push_back(std::move(done));
    for (const Outgoing& out : output.messages) {
      const auto* message = std::get_if<raft::Message>(&out.message);
      const auto* asked = message ? std::get_if<raft::ReadIndexRequest>(message) : nullptr;
      if (asked == nullptr) continue;
      raft::ReadIndexResponse response;
      response.term = kTerm;
      response.read_id = asked->read_id;
      response.granted = true;
      response.index = node->machine().applied_index();
      node->receive(now, kLeader, response);
    }
    turn();
  }

  const storage::SnapshotId id = snapshot().id;
};

// Kills: the new state is built beside the old one, which takes twice the memory.
TEST_F(SnapshotIsWhole, FileIsVerified_KeysAreFreedBeforeTheStateIsBuilt) {
  EXPECT_EQ(node->status().keys, 1U);
  node->job_done(now, result::ReceivedIsWhole{id});
  EXPECT_EQ(node->status().keys, 0U);
  EXPECT_EQ(node->machine().applied_index(), Index(4));
  EXPECT_GE(place_of<job::FinishReceive>(node->take_output(now)), 0);
  node->job_done(now, snapshot());
  EXPECT_EQ(node->status().keys, 1U);
  EXPECT_EQ(node->status().snapshot_index, Index(5));
}

TEST_F(SnapshotIsWhole, FileIsDamaged_KeysStay) {
  node->job_done(now, result::ReceiveFailed{id, "a block is damaged"});
  append_entry(Index(5), time_only());
  EXPECT_EQ(node->status().keys, 1U);
  EXPECT_EQ(node->machine().applied_index(), Index(5));
}

TEST_F(SnapshotIsWhole, LogHasCaughtUpMeanwhile_KeysStayAndTheFileIsDeleted) {
  append_entry(Index(5), time_only());
  node->job_done(now, result::ReceivedIsWhole{id});
  EXPECT_EQ(node->status().keys, 1U);
  EXPECT_GE(place_of<job::AbandonReceive>(node->take_output(now)), 0);
}

// Kills: the node counts as receiving for good, and is never offered to clients again.
TEST_F(SnapshotIsWhole, EntriesOvertakeATransfer_ItEnds) {
  node->receive(
      now, kLeader,
      wire::SnapshotChunk{
          .term = kTerm, .last = id.last, .number = id.number + 1, .total = 9, .bytes = {}});
  turn();
  EXPECT_TRUE(node->is_receiving_snapshot());
  append_entry(Index(5), time_only());
  EXPECT_FALSE(node->is_receiving_snapshot());
}

// Kills: a read finds no key while the keys are freed.
TEST_F(SnapshotIsWhole, KeysAreFreed_ReadsWaitOrAreRefused) {
  read({});
  ASSERT_EQ(std::exchange(answers, {}).size(), 1U);
  node->job_done(now, result::ReceivedIsWhole{id});
  read(std::chrono::seconds(10));
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_TRUE(answers[0].reply.is_error());
  read({});
  EXPECT_EQ(answers.size(), 1U);
  node->job_done(now, snapshot());
  turn();
  ASSERT_EQ(answers.size(), 2U);
  EXPECT_EQ(answers[1].reply, kv::Reply::bulk("vv"));
}

// Kills: the node saves its state without the keys.
TEST_F(SnapshotIsWhole, KeysAreFreed_OwnSnapshotIsAbandonedAndNoneBegins) {
  node->submit_admin(now, {1, ++request}, SnapshotRequest());
  ASSERT_GE(place_of<job::BeginSnapshot>(node->take_output(now)), 0);
  node->job_done(now, result::ReceivedIsWhole{id});
  const Output output = node->take_output(now);
  EXPECT_GE(place_of<job::AbandonSnapshot>(output), 0);
  EXPECT_EQ(place_of<job::BeginSnapshot>(output), -1);
}

// Kills: entries are applied to the state without keys, or the built state is thrown away because
// the log has its entries by now.
TEST_F(SnapshotIsWhole, EntriesAreCommittedWhileTheStateIsBuilt_LaterOnesAreAppliedToIt) {
  node->job_done(now, result::ReceivedIsWhole{id});
  append_entry(Index(5), time_only());
  append_entry(Index(6), time_only());
  EXPECT_EQ(node->machine().applied_index(), Index(4));
  EXPECT_GT(node->next_deadline(), now) << "the node must not spin meanwhile";
  node->job_done(now, snapshot());
  turn();
  EXPECT_EQ(node->machine().applied_index(), Index(6));
  EXPECT_EQ(node->status().keys, 1U);
}

TEST_F(SnapshotIsWhole, StateCannotBeBuilt_NextSnapshotIsInstalled) {
  node->job_done(now, result::ReceivedIsWhole{id});
  node->job_done(now, result::ReceiveFailed{id, "the device failed"});
  EXPECT_FALSE(node->take_output(now).read_failure);
  receive_file();
  node->job_done(now, result::ReceivedIsWhole{id});
  node->job_done(now, snapshot());
  append_entry(Index(6), time_only());
  EXPECT_EQ(node->machine().applied_index(), Index(6));
  EXPECT_EQ(node->status().keys, 1U);
}

TEST_F(SnapshotIsWhole, StateCannotBeBuiltAndAnEntryMustBeApplied_NodeStops) {
  node->job_done(now, result::ReceivedIsWhole{id});
  append_entry(Index(5), time_only());
  node->job_done(now, result::ReceiveFailed{id, "the device failed"});
  EXPECT_TRUE(node->take_output(now).read_failure.value_or("").contains("the device failed"));
  EXPECT_EQ(node->machine().applied_index(), Index(4));
}

// The node has a set of 1000 members, and a snapshot is due after little work.
template <std::uint64_t kWorkPerByte, int kMicrosecondsPerReading = 0>
class SnapshotAfterWork : public SnapshotSent {
 protected:
  SnapshotAfterWork() : SnapshotSent(config()) {
    node->set_known_rules(kv::kRules);
    pass_making();
    std::vector<std::string> words{"SADD", "set"};
    for (int i = 0; i < 1000; ++i) words.push_back("member" + std::to_string(i));
    write({words.begin(), words.end()});
  }
  static Config config() {
    Config config;
    config.snapshot_work = 500'000;
    config.snapshot_work_per_byte = kWorkPerByte;
    config.stopwatch = [watch = Instant()]() mutable {
      return watch += std::chrono::microseconds(kMicrosecondsPerReading);
    };
    return config;
  }
  void write(const std::vector<std::string_view>& args) {
    node->submit_write(now, {1, ++request}, kv::parse_logged_call(args));
    pass_making();
  }
  // Returns how many snapshots were made.
  int repeat(const std::vector<std::string_view>& args) {
    int snapshots = 0;
    for (int i = 0; i < 50; ++i) {
      const Index before = node->status().snapshot_index;
      write(args);
      snapshots += node->status().snapshot_index != before ? 1 : 0;
    }
    return snapshots;
  }

  std::uint64_t request = 0;
};
using SnapshotOfASmallState = SnapshotAfterWork<0>;
using SnapshotOfALargeState = SnapshotAfterWork<1'000'000>;
using SnapshotOnASlowMachine = SnapshotAfterWork<0, 100>;

// Kills: only the bytes of the log count, so a restart repeats hours of work.
TEST_F(SnapshotOfASmallState, ShortCommandsThatTakeLong_MakeItDue) {
  EXPECT_EQ(repeat({"SET", "k", "v"}), 0);
  EXPECT_GT(repeat({"SUNIONSTORE", "copy", "set", "set"}), 1);
  EXPECT_LE(repeat({"SET", "k", "v"}), 1);
}

TEST_F(SnapshotOnASlowMachine, CommandsThatTakeLongerThanEstimated_MakeItDue) {
  EXPECT_GT(repeat({"SET", "k", "v"}), 1);
}

TEST_F(SnapshotOfALargeState, WorkIsLessThanThatOfTheCopy_IsNotDue) {
  EXPECT_EQ(repeat({"SUNIONSTORE", "copy", "set", "set"}), 0);
}

// Kills: a request is completed by a snapshot that began before the request arrived.
TEST_F(SnapshotMadeOften, RequestWhileASnapshotIsMade_IsCompletedByTheNextOne) {
  const std::vector<std::string_view> set{"SET", "k", "v"};
  holds = true;
  for (int i = 0; i < 10 && !is_held; ++i) pass(milliseconds(1));
  ASSERT_TRUE(is_held);
  const Index first = made.last.index;
  node->submit_write(now, {1, 1}, kv::parse_logged_call(set));
  for (int i = 0; i < 5; ++i) pass(milliseconds(1));
  ASSERT_EQ(answered, (std::vector<RequestKey>{{1, 1}}));
  node->submit_admin(now, {1, 2}, SnapshotRequest());
  pass(milliseconds(1));
  ASSERT_EQ(made.last.index, first);
  node->job_done(now, result::SnapshotMade{made});
  turn();
  EXPECT_EQ(answered.size(), 1u) << "the first snapshot lacks the acknowledged write";
  ASSERT_GT(made.last.index, first);
  release();
  EXPECT_EQ(answered.back(), (RequestKey{1, 2}));
}

TEST_F(SnapshotSent, UnsavedChanges_AreThoseThatNoCompleteSnapshotHas) {
  std::uint64_t request = 0;
  const auto write = [&](std::array<std::string_view, 3> words) {
    node->submit_write(now, {1, ++request}, kv::parse_logged_call(words));
    for (int i = 0; i < 100 && answered.size() < request; ++i) pass(milliseconds(1));
    ASSERT_EQ(answered.size(), request);
  };
  write({"SET", "a", "1"});
  write({"SETNX", "a", "2"});
  EXPECT_EQ(node->status().unsaved_changes, 1u) << "SETNX has changed nothing";
  holds = true;
  node->submit_admin(now, {2, 1}, SnapshotRequest());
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
    node->submit_write(now, {1, i},
                       kv::parse_logged_call(std::array<std::string_view, 3>{"SET", key, value}));
  }
  for (int i = 0; i < 100 && answered.size() < 4; ++i) pass(milliseconds(1));
  ASSERT_EQ(answered.size(), 4U);
  node->submit_admin(now, {1, 5}, SnapshotRequest());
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
    node->submit_write(now, {1, 1},
                       kv::parse_logged_call(std::array<std::string_view, 3>{"SET", "k", value}));
    if (deletes)
      node->submit_write(now, {1, 2},
                         kv::parse_logged_call(std::array<std::string_view, 2>{"DEL", "k"}));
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
  node->submit_admin(now, {1, 1}, SnapshotRequest());
  turn();
  EXPECT_EQ(answered, (std::vector<RequestKey>{{1, 1}}));
  EXPECT_EQ(made.last.index, last);
}

}  // namespace
}  // namespace holdfast::replica
