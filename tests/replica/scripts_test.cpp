#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "replica/reads/read_queue.hpp"
#include "replica/replica.hpp"

namespace holdfast::replica {
namespace {

// Kills: a leader that executes many slow scripts in one turn, and answers nobody meanwhile.
// Also kills: the last scripts of a pipeline get UNKNOWN, because the first ones took so long.
class LongScripts : public testing::TestWithParam<std::size_t> {};
INSTANTIATE_TEST_SUITE_P(EntriesOfAtMost, LongScripts, testing::Values(1, 1 << 20));

TEST_P(LongScripts, AreExecutedInDifferentTurnsAndDoNotTimeOut) {
  Config config;
  config.raft.id = NodeId(1);
  config.raft.voters = {NodeId(1)};
  config.batch_bytes_max = GetParam();
  config.turn_work_max = 100'000;
  Instant now{std::chrono::seconds(1)};
  Replica replica(config, raft::Restored(), 7, now);
  replica.set_known_rules(kv::kRules);
  const auto turn = [&] {
    now += std::chrono::milliseconds(1);
    replica.tick(now);
    Output output = replica.take_output(now);
    if (!output.persist.empty()) replica.persisted(now, output.persist.back().ticket);
    for (const Completion& done : output.completions) {
      EXPECT_FALSE(done.reply.is_error());
      const Instant begin = std::exchange(now, now + work_patience(replica.machine()) * 3 / 4);
      replica.turn_took(begin, now);
    }
    return output.completions.size();
  };
  for (int i = 0; i < 5000 && replica.machine().rules() < kv::kRules; ++i) turn();
  ASSERT_EQ(replica.machine().rules(), kv::kRules);

  const std::array<std::string_view, 3> script{"EVAL", "for i = 1, 1e6 do end", "0"};
  for (std::uint64_t client = 1; client <= 3; ++client) {
    replica.submit_write(now, {client, 1}, kv::parse_logged_call(script));
  }
  std::vector<std::size_t> answered;
  for (int i = 0; i < 20; ++i) {
    answered.push_back(turn());
    const bool has_more = answered.back() > 0 && std::ranges::count(answered, 1u) < 3;
    if (has_more) {
      EXPECT_LE(replica.next_deadline(), now) << "the next turn must begin at once";
    }
  }
  EXPECT_EQ(std::ranges::count(answered, 1u), 3);
  EXPECT_EQ(std::ranges::max(answered), 1u);
}

TEST(LongReads, OfOneClient_LetOtherClientsComeInBetween) {
  kv::StateMachine state;
  struct : kv::ApplyEvents {
    void applied(NodeId, Index, std::uint64_t, kv::Reply) override {}
    void gap(NodeId, Index, std::uint64_t) override {}
    void opened(NodeId, std::uint64_t, Index) override {}
  } events;
  state.apply(Index(1), "", events);
  const Config config;
  const LoadLimits load_limits;
  ReadQueue reads(1, config, state, load_limits);
  const std::array<std::string_view, 3> script{"EVAL_RO", "for i = 1, 1e6 do end", "0"};
  for (std::uint64_t request = 1; request <= 3; ++request)
    reads.add({}, {1, request}, kv::parse_logged_call(script), {});
  reads.add({}, {2, 9}, kv::parse_logged_call(std::array<std::string_view, 1>{"DBSIZE"}), {});
  reads.granted({}, {.read_id = reads.next_read_request({}), .index = Index(1)});
  std::string order;
  do {
    reads.answer(state, false);
    for (const Completion& done : reads.take_completions())
      order += std::to_string(done.key.request);
    order += '|';
  } while (reads.has_ready());
  EXPECT_EQ(order, "19|2|3|");
}

}  // namespace
}  // namespace holdfast::replica
