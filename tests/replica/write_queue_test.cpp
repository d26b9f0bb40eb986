#include "replica/writes/write_queue.hpp"

#include <gtest/gtest.h>

#include "kv/request/transaction.hpp"

namespace holdfast::replica {
namespace {

using std::chrono::milliseconds;

constexpr std::uint64_t kNonce = 7;

std::string text_of(const Completion& completion) {
  const auto* error = std::get_if<kv::Reply::Error>(&completion.reply.value);
  return error == nullptr ? "" : error->text.substr(0, error->text.find(' '));
}

class WriteQueueTest : public testing::Test {
 protected:
  WriteQueueTest() { queue.opened(kNonce, Index(1)); }

  void add(int count, const std::vector<std::string_view>& words = {"SET", "k", "v"}) {
    for (int i = 0; i < count; ++i)
      EXPECT_FALSE(queue.add(now, {1, ++request}, kv::parse_logged_call(words)));
  }
  void number_all() {
    while (!queue.next_batch(now).empty()) {
    }
  }

  Config config;
  WriteQueue queue{NodeId(2), kNonce, config};
  Instant now{std::chrono::seconds(1)};
  std::uint64_t request = 0;
};

TEST_F(WriteQueueTest, WriteAboveTheLimit_IsAcceptedOnlyAlone) {
  config.pending_bytes_max = 2;
  add(1);
  const std::vector<std::string_view> set{"SET", "k", "v"};
  EXPECT_TRUE(queue.add(now, {1, ++request}, kv::parse_logged_call(set)));
}

TEST_F(WriteQueueTest, EachBatchIsCutShort_TheWritesAreSentOnlyAFewTimes) {
  constexpr std::uint64_t kWrites = 1000;
  add(kWrites);
  std::uint64_t sent = 0;
  for (std::uint64_t seq = 1; seq <= kWrites; ++seq) {
    const std::string bytes = queue.next_batch(now);
    Reader in(bytes);
    const auto batch = std::get<kv::CommandBatch>(kv::get_batch(in).value());
    ASSERT_EQ(batch.first_seq, seq);
    sent += batch.count;
    queue.applied(now, Index(1), seq, kv::Reply::ok());
    if (batch.count > 1) queue.cut_short(Index(1), seq + 1);
  }
  EXPECT_EQ(queue.take_completions().size(), kWrites);
  EXPECT_LT(sent, 3 * kWrites);
}

TEST_F(WriteQueueTest, WritesAreRevokedAfterACut_OnlyTheOthersAreSentAgain) {
  const std::vector<std::string_view> set{"SET", "k", "v"};
  const std::vector<std::string_view> del{"DEL", "k"};
  add(2, set);
  add(1, del);
  number_all();
  add(1, set);
  queue.applied(now, Index(1), 1, kv::Reply::ok());
  queue.cut_short(Index(1), 2);
  const kv::Reply refusal = kv::Reply::error("MISCONF no room");
  queue.revoke_if([&](const kv::Call& call) {
    return call.args[0] == "SET" ? std::optional(refusal) : std::nullopt;
  });
  EXPECT_EQ(queue.take_completions().back().reply, refusal);
  const std::string replaced = queue.next_batch(now);
  EXPECT_TRUE(replaced.contains("no room"));
  EXPECT_FALSE(replaced.contains("SET"));
  queue.applied(now, Index(1), 2, kv::Reply(refusal));
  EXPECT_TRUE(queue.next_batch(now).contains("DEL"));
}

TEST_F(WriteQueueTest, ClientIsWithdrawn_OnlyTheWritesOfOthersAreSentAgain) {
  const std::vector<std::string_view> wanted{"SET", "k", "wanted"};
  const std::vector<std::string_view> old{"SET", "k", "old"};
  add(1, old);
  EXPECT_FALSE(queue.add(now, {2, 1}, kv::parse_logged_call(wanted)));
  number_all();
  add(1, old);
  queue.withdraw(1);
  queue.finish_withdrawals();
  const auto unsent = queue.take_completions();
  ASSERT_EQ(unsent.size(), 1u);
  EXPECT_EQ(unsent[0].key.request, 2u);
  EXPECT_EQ(unsent[0].reply, withdrawn_reply());
  EXPECT_EQ(queue.add(now, {1, 3}, kv::parse_logged_call(old)), withdrawn_reply());
  EXPECT_EQ(queue.unsent_bytes(), 0u);

  queue.send_again();
  const std::string batch = queue.next_batch(now);
  EXPECT_TRUE(batch.contains("wanted"));
  EXPECT_FALSE(batch.contains("old"));
  Reader in(batch);
  EXPECT_EQ(std::get<kv::CommandBatch>(kv::get_batch(in).value()).count, 2u);
}

TEST_F(WriteQueueTest, Expired_AreUnknownIfSentAndRefusedIfNot) {
  add(2);
  number_all();
  now += milliseconds(1);
  add(1);
  const Instant last_deadline = now + config.request_timeout;
  queue.tick(last_deadline - milliseconds(1), true);
  EXPECT_EQ(queue.size(), 3u);
  EXPECT_EQ(queue.next_deadline(), last_deadline);
  now = last_deadline;
  queue.tick(now, true);
  const auto done = queue.take_completions();
  ASSERT_EQ(done.size(), 3u);
  EXPECT_EQ(text_of(done[0]), "UNKNOWN");
  EXPECT_EQ(text_of(done[1]), "UNKNOWN");
  EXPECT_EQ(text_of(done[2]), "CLUSTERDOWN");
  EXPECT_EQ(queue.size(), 2u) << "writes with an unknown outcome stay until a new epoch is open";
}

// Kills two mistakes: writes with the reply UNKNOWN get new numbers and are executed after all; and
// the writes behind them are lost.
TEST_F(WriteQueueTest, NewEpoch_KeepsAwaitedWritesInOrder) {
  add(2);
  number_all();
  now += milliseconds(1);
  add(2);
  number_all();
  add(1);
  queue.tick(now - milliseconds(1) + config.request_timeout, true);
  EXPECT_EQ(queue.take_completions().size(), 2u);
  queue.opened(kNonce, Index(9));
  EXPECT_EQ(queue.size(), 3u);
  number_all();
  for (std::uint64_t seq = 1; seq <= 3; ++seq) queue.applied(now, Index(9), seq, kv::Reply::ok());
  const auto done = queue.take_completions();
  ASSERT_EQ(done.size(), 3u);
  for (std::uint64_t i = 0; i < 3; ++i) EXPECT_EQ(done[i].key.request, 3 + i);
  EXPECT_EQ(queue.bytes(), 0u);
}

// Kills: each tick goes through all writes that were given up, which took minutes.
TEST_F(WriteQueueTest, ManyWritesThatWereGivenUp_AreVisitedOnlyOnce) {
  constexpr int kMany = 200'000;
  config.pending_bytes_max = std::size_t{1} << 30;
  add(kMany);
  number_all();
  for (int i = 0; i < kMany; ++i) {
    now += Duration(1);
    add(1);
  }
  now = Instant(std::chrono::seconds(1)) + config.request_timeout;
  queue.tick(now, true);
  for (int i = 0; i < kMany; ++i) {
    now = queue.next_deadline();
    queue.tick(now, true);
  }
  EXPECT_EQ(queue.take_completions().size(), 2u * kMany);
  EXPECT_EQ(queue.size(), static_cast<std::size_t>(kMany));
}

// Kills: the head of a batch does not match the commands behind it.
TEST_F(WriteQueueTest, Batch_HoldsWhatFitsAndStartsWithTheRequestedRoom) {
  config.batch_bytes_max = 130;  // two commands of 60 bytes
  const std::string value(40, 'x');
  const std::vector<std::string_view> set{"SET", "k", value};
  for (int i = 0; i < 3; ++i)
    EXPECT_FALSE(queue.add(now, {1, ++request}, kv::parse_logged_call(set)));
  std::vector<std::uint64_t> counts;
  for (std::string batch = queue.next_batch(now, 5); !batch.empty();
       batch = queue.next_batch(now, 5)) {
    EXPECT_EQ(batch.substr(0, 5), std::string(5, '\0'));
    Reader reader(std::string_view(batch).substr(5));
    const auto got = kv::get_batch(reader);
    ASSERT_TRUE(got && reader.finished());
    const auto& commands = std::get<kv::CommandBatch>(*got);
    EXPECT_EQ(commands.first_seq, counts.empty() ? 1 : 1 + counts.front());
    counts.push_back(commands.count);
  }
  EXPECT_EQ(counts, (std::vector<std::uint64_t>{2, 1}));
}

TEST_F(WriteQueueTest, LongWrite_SharesItsBytesWithItsFirstEntryAndIsSentAgainAlike) {
  const std::string value(20'000, 'x');
  const std::vector<std::string_view> set{"SET", "k", value};
  queue.set_memory_budget({.maxmemory = 1, .footprint_max = 2, .request_bytes_max = 3});
  add(1);
  EXPECT_FALSE(queue.is_next_shareable());
  number_all();
  ASSERT_FALSE(queue.add(now, {1, ++request}, kv::parse_logged_call(set)));
  ASSERT_TRUE(queue.is_next_shareable());
  const std::string header(kv::kEntryHeaderBytes, 'h');
  const Payload entry = queue.next_entry(now, header);
  queue.applied(now, Index(1), 1, kv::Reply::ok());

  queue.send_again();
  EXPECT_FALSE(queue.is_next_shareable());
  EXPECT_EQ(header + queue.next_batch(now), entry.view());
  queue.opened(kNonce, Index(5));
  EXPECT_FALSE(queue.is_next_shareable());
  number_all();
  queue.applied(now, Index(5), 1, kv::Reply::ok());
  const CommandBytes command = queue.take_completions().at(1).timings.command;
  EXPECT_EQ(kv::decoded_command(command.view()), set);
  EXPECT_TRUE(command.view().end() == entry.view().end());
  EXPECT_EQ(queue.bytes(), 0u);
}

TEST_F(WriteQueueTest, LongWrites_WaitForTheWindowAndCanBeCancelled) {
  config.window_bytes = 1;
  const std::string value(20'000, 'x');
  const std::vector<std::string_view> pop{"BLPOP", value, "0"};
  for (int i = 0; i < 2; ++i)
    ASSERT_FALSE(queue.add(now, {1, ++request}, kv::parse_logged_call(pop)));
  const Payload entry = queue.next_entry(now, "");
  EXPECT_FALSE(queue.is_next_shareable());
  queue.cancel({1, 1});
  EXPECT_TRUE(entry.view().contains(value));
  queue.applied(now, Index(1), 1, kv::Reply::ok());
  EXPECT_TRUE(queue.is_next_shareable());
  queue.cancel({1, 2});
  EXPECT_FALSE(queue.is_next_shareable());
  EXPECT_LT(queue.next_batch(now).size(), 100u);
}

// Catches an element that is taken for a client that has left during an election: the write was
// sent to the old leader, and is sent again to the new one.
TEST_F(WriteQueueTest, Cancelled_DoesNothingWhenItIsSentAgain) {
  const std::vector<std::string_view> pop{"BLPOP", "k", "0"};
  add(3, pop);
  number_all();
  add(1, pop);
  queue.cancel({1, 2});
  queue.cancel({1, 4});
  queue.cancel({1, 9});
  queue.send_again();
  const std::string batch = queue.next_batch(now);
  Reader reader(batch);
  const auto got = kv::get_batch(reader);
  ASSERT_TRUE(got);
  const auto& commands = std::get<kv::CommandBatch>(*got);
  EXPECT_EQ(commands.first_seq, 1u);
  Reader words(commands.commands);
  std::vector<std::string_view> args;
  std::string names;
  for (std::uint32_t i = 0; i < commands.count; ++i) {
    kv::get_command(words, args);
    names += std::string(args[0]) + " ";
  }
  EXPECT_EQ(names, "BLPOP |reply BLPOP |reply ");
  for (std::uint64_t seq = 1; seq <= 4; ++seq) queue.applied(now, Index(1), seq, kv::Reply::null());
  EXPECT_EQ(queue.take_completions().size(), 4u);
  EXPECT_EQ(queue.bytes(), 0u);
  EXPECT_EQ(queue.unsent_bytes(), 0u);
}

}  // namespace
}  // namespace holdfast::replica
