#include <gmock/gmock.h>

#include "kv/machine.hpp"
#include "replica/reads/read_queue.hpp"

namespace holdfast::replica {
namespace {

class LongReadQueue : public testing::Test {
 protected:
  LongReadQueue() {
    config.short_read_work_max = 0;
    machine.raise_rules();
    machine.run({"SADD", "set", "m"});
  }
  void add(RequestKey key, const kv::Words& words) {
    queue.add({}, key, kv::parse_logged_call(kv::views(words)), {},
              [](const kv::Reply&, PageBuffer& out) { out.append("r"); });
    queue.granted({}, {.read_id = queue.next_read_request({}), .index = Index(1)});
  }
  std::vector<RequestKey> answered() {
    queue.answer(machine.state(), false);
    std::vector<RequestKey> keys;
    for (const Completion& done : queue.take_completions()) keys.push_back(done.key);
    return keys;
  }

  Config config;
  kv::Machine machine;
  LoadLimits load_limits;
  ReadQueue queue{7, config, machine.state(), load_limits};
};

TEST_F(LongReadQueue, DelayOnlyTheFurtherReadsOfTheirOwnClient) {
  add({1, 1}, {"SMEMBERS", "set"});
  add({1, 2}, {"GET", "k"});
  add({2, 1}, {"GET", "k"});
  EXPECT_THAT(answered(), testing::ElementsAre(RequestKey{2, 1}));
  EXPECT_FALSE(queue.has_ready());
  queue.long_read_done(execute(std::move(queue.take_long_reads({}).at(0))));
  EXPECT_THAT(answered(), testing::ElementsAre(RequestKey{1, 1}, RequestKey{1, 2}));
}

TEST_F(LongReadQueue, OfAClientThatIsGone_AreNotExecuted) {
  add({1, 1}, {"SMEMBERS", "set"});
  add({1, 2}, {"SMEMBERS", "set"});
  answered();
  queue.forget_client(1);
  const Completion done = execute(std::move(queue.take_long_reads({}).at(0)));
  EXPECT_EQ(done.encoded, nullptr);
  queue.long_read_done(done);
  EXPECT_THAT(answered(), testing::IsEmpty());
  EXPECT_EQ(queue.bytes() + queue.size(), 0u);
}

TEST_F(LongReadQueue, FewOfManyClientsAreGone_TheirReadsAreSkippedWithoutASearch) {
  constexpr std::uint64_t kClients = 500;
  for (std::uint64_t client = 1; client <= kClients; ++client) add({client, 1}, {"GET", "k"});
  queue.forget_client(7);
  EXPECT_EQ(queue.size(), kClients);
  const std::vector<RequestKey> keys = answered();
  EXPECT_EQ(keys.size(), kClients - 1);
  EXPECT_THAT(keys, testing::Not(testing::Contains(RequestKey{7, 1})));
  EXPECT_EQ(queue.bytes(), 0U);
}

TEST_F(LongReadQueue, ManyClientsAreGone_TheirMemoryIsFreedBeforeAnyAnswer) {
  for (std::uint64_t client = 1; client <= 500; ++client) add({client, 1}, {"GET", "k"});
  for (std::uint64_t client = 1; client <= 500; ++client) queue.forget_client(client);
  EXPECT_EQ(queue.bytes() + queue.size(), 0U);
}

}  // namespace
}  // namespace holdfast::replica
