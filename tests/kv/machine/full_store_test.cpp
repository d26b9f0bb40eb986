// Tests which writes a full store accepts: those of a queue's workers, but not those of producers.

#include <gmock/gmock.h>

#include <functional>

#include "kv/machine.hpp"
#include "kv/steps.hpp"
#include "sim/state_checks.hpp"

namespace holdfast::kv {
namespace {

using testing::AllOf;
using testing::Gt;
using testing::HasSubstr;
using testing::Le;

class FullStore : public testing::Test {
 protected:
  using Request = std::function<Words(const std::string& id)>;
  static constexpr std::uint64_t kMaxmemory = 4 << 20;

  explicit FullStore(std::uint32_t rules = kRules) {
    machine_.raise_rules(rules);
    machine_.run({"RPUSH", "queue", "first", "second"});
    machine_.run({"HSET", "rq:job:1", "status", "queued"});
  }
  void fill() {
    machine_.memory = MemoryBudget::of(kMaxmemory, kMaxmemory, machine_.state().footprint());
  }
  // Returns the bytes that the requests add before the first of them is refused.
  std::uint64_t flood(const Request& request) {
    const std::uint64_t before = machine_.state().footprint();
    for (int sent = 0; sent < 100'000; ++sent) {
      const Reply reply = machine_.run(request(std::to_string(++last_id_)));
      if (!reply.is_error()) continue;
      EXPECT_THAT(error_of(reply), HasSubstr("OOM"));
      break;
    }
    return machine_.state().footprint() - before;
  }
  void expect_accepted(const std::vector<Words>& requests) {
    for (const Words& words : requests)
      EXPECT_EQ(error_of(machine_.run(words)), "(no error)") << testing::PrintToString(words);
  }
  // These are the writes without which a worker of Celery, RQ or Sidekiq exits or loses its job.
  void expect_working_workers() {
    expect_accepted({
        {"SET", "unacked_mutex", "token", "PX", "300000", "NX"},
        {"SADD", "_kombu.binding.celeryev", "worker"},
        transaction_of({{"ZADD", "unacked_index", "1", "tag"}, {"HSET", "unacked", "tag", job_}}),
        transaction_of({{"HSET", "rq:worker:a", "birth", "now"},
                        {"SADD", "rq:workers", "rq:worker:a"},
                        {"EXPIRE", "rq:worker:a", "480"}}),
        {"HSET", "rq:worker:a", "state", "started"},
        transaction_of({{"ZADD", "rq:wip", "1", "1"}, {"HSET", "rq:job:1", "started_at", "now"}}),
        {"ZADD", "retry", "1", job_},
        transaction_of({{"SETEX", "task-meta", "100", job_}, {"PUBLISH", "task-meta", job_}}),
    });
  }

  Machine machine_;
  std::string job_ = std::string(3000, 'j');
  int last_id_ = 0;
};

TEST_F(FullStore, WorkersWrite_AllIsAccepted) {
  fill();
  expect_working_workers();
  expect_accepted({
      {"SETEX", "result", "100", "done"},
      {"ONCE", std::to_string(machine_.open_session()), "1", "SET", "lock", "a", "NX", "EX", "9"},
      transaction_of({{"INCRBY", "stat:processed", "1"},
                      {"HSET", "process:workers", "thread", job_},
                      {"EXPIRE", "process:workers", "60"}}),
      transaction_of({{"HSET", "rq:job:1", "progress", "50"}, {"RPUSH", "queue", "event"}}),
  });
}

TEST_F(FullStore, ProducersWrite_AllIsRefused) {
  for (int id = 0; id < 2000; ++id) {
    machine_.run_all({{"ZADD", "schedule", "1", std::to_string(id)},
                      {"SADD", "pending", std::to_string(id)},
                      {"XADD", "stream", "*", "job", "x"}});
  }
  fill();
  const std::string small(100, 's');
  const std::vector<Words> commands{{"LPUSH", "queue", "x"},
                                    {"LPUSH", "new-queue", "x"},
                                    {"ZADD", "schedule", "1", small},
                                    {"SADD", "pending", small},
                                    {"XADD", "stream", "*", "a", small},
                                    {"HSET", "job", "data", "x"},
                                    {"SET", "lasting", "x", "NX"},
                                    {"SET", "large", job_, "NX", "EX", "9"},
                                    {"COPY", "pending", "copy"},
                                    {"SUNIONSTORE", "copy", "pending"}};
  const std::uint64_t before = sim::digest_of_data(machine_.state());
  for (const Words& words : commands) {
    EXPECT_THAT(error_of(machine_.run(words)), HasSubstr("OOM")) << words[0];
    EXPECT_THAT(error_of(machine_.run(transaction_of({words}))), HasSubstr("OOM")) << words[0];
  }
  const Words of_rq = transaction_of({{"SADD", "queues", "queue"},
                                      {"HSET", "job", "data", "x"},
                                      {"EXPIRE", "job", "9"},
                                      {"RPUSH", "queue", "job"}});
  EXPECT_THAT(error_of(machine_.run(of_rq)), HasSubstr("OOM"));
  EXPECT_EQ(sim::digest_of_data(machine_.state()), before);
}

TEST_F(FullStore, SessionsAndDelayedJobsFloodIt_WorkersStillWrite) {
  fill();
  EXPECT_THAT(flood([](const std::string& id) {
                return Words{"SET", id, "session", "EX", "99"};
              }),
              AllOf(Gt(0U), Le(kMaxmemory / 32)));
  EXPECT_LE(flood([&](const std::string& id) {
              return Words{"ZADD", "schedule", "1", id + job_};
            }),
            kMaxmemory / 50);
  EXPECT_LE(flood([&](const std::string& id) {
              return transaction_of({{"HSET", id, "data", job_}, {"ZADD", "delayed", "1", id}});
            }),
            kMaxmemory / 50);
  expect_working_workers();
}

TEST_F(FullStore, LocksAndSetsFloodIt_TheyAreBoundedAndJobsCanBeTaken) {
  fill();
  const std::uint64_t of_locks =
      flood([](const std::string& id) { return Words{"SET", id, "owner", "NX", "EX", "99"}; });
  const std::uint64_t of_sets = flood([](const std::string& id) { return Words{"SADD", id, "a"}; });
  EXPECT_THAT(of_locks + of_sets, AllOf(Gt(kMaxmemory / 16), Le(kMaxmemory / 32 * 3)));
  expect_accepted({transaction_of({{"LPOP", "queue"}, {"SET", "active", job_}})});
}

class FullStoreOfOlderRules : public FullStore {
 protected:
  FullStoreOfOlderRules() : FullStore(feature::kTiering.since) {}
};

TEST_F(FullStoreOfOlderRules, OnlySmallTransactionsHaveAReserve) {
  fill();
  const Words lock{"SET", "lock", "token", "NX", "PX", "1000"};
  EXPECT_THAT(error_of(machine_.run(lock)), HasSubstr("OOM"));
  EXPECT_THAT(error_of(machine_.run(transaction_of({{"SADD", "set", "a"}}))), HasSubstr("OOM"));
  expect_accepted({transaction_of({lock}), transaction_of({{"LPUSH", "queue", "x"}})});
}

}  // namespace
}  // namespace holdfast::kv
