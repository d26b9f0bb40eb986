// Checks that `read-mode local` stays linearizable while leadership is transferred and lease
// holders are partitioned.

#include <fmt/format.h>

#include <algorithm>

#include "base/integer.hpp"
#include "toolsim/promise.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

// Writes and reads at random nodes, and checks that no read sees an older state than an earlier
// read. All keys share one slot, so a pipeline keeps its order even in a sharded store.
class ReadsAtAnyNode {
 public:
  explicit ReadsAtAnyNode(Promise& promise) : promise_(promise) {}

  void write(const Talk::Commands& commands) {
    for (RoamingClient client(promise_); client.next_round();) {
      for (int left = kRepetitions; left > 0 && client.is_open(); --left) client.ask_all(commands);
    }
  }

  void write_brief_keys() {
    for (RoamingClient client(promise_); client.next_round();) {
      const std::uint64_t number = ++last_sent_;
      const std::uint64_t ms = client.rng().between(20, 100);
      if (!client.ask({"SET", brief_key(number), "1", "PX", std::to_string(ms)}).is_error())
        last_set_ = number;
      promise_.world().run_for(std::chrono::milliseconds(ms + 10));
    }
  }

  void read() {
    for (RoamingClient client(promise_); client.next_round();) {
      for (int left = kRepetitions; left > 0 && client.is_open(); --left)
        client.rng().chance(0.3) ? read_in_order(client) : read_brief_key(client);
    }
  }

 private:
  static constexpr int kRepetitions = 10;

  static std::string brief_key(std::uint64_t number) {
    return fmt::format("{{r}}brief:{}", number);
  }

  void read_in_order(RoamingClient& client) {
    const auto replies = client.ask_all({{"HGET", "{r}hash", "copy"}, {"GET", "{r}counter"}});
    if (replies[0].is_error() || replies[1].is_error()) return;
    const auto number = [&](std::size_t at) {
      return parse_integer(client::text_in(replies[at])).value_or(0);
    };
    promise_.check(number(0) <= number(1), "the second read of a pipeline sees an older state");
  }

  void read_brief_key(RoamingClient& client) {
    const std::uint64_t number = last_set_;
    const bool was_gone = last_gone_ >= number;
    const auto count = client::number_in(client.ask({"EXISTS", brief_key(number)}));
    if (count == 0U) last_gone_ = std::max(last_gone_, number);
    if (count && was_gone) promise_.check(count == 0U, "a key that has expired is back");
  }

  Promise& promise_;
  // The short-lived keys are numbered. These are the numbers of the last key whose SET was sent,
  // the last whose SET was acknowledged, and the last that a read found expired.
  std::uint64_t last_sent_ = 0;
  std::uint64_t last_set_ = 0;
  std::uint64_t last_gone_ = 0;
};

void check_reads(World& world) {
  Promise promise(world, "reads are linearizable", {"{r}"});
  ReadsAtAnyNode reads(promise);
  // The hash field `copy` is incremented atomically with the counter. Another client increments the
  // field `noise`, so that a write to the hash is always in flight.
  const Talk::Commands count{
      {"MULTI"}, {"INCR", "{r}counter"}, {"HINCRBY", "{r}hash", "copy", "1"}, {"EXEC"}};
  const auto read = [&] { reads.read(); };
  promise.run({[&] { reads.write(count); },
               [&] {
                 reads.write({{"HINCRBY", "{r}hash", "noise", "1"}});
               },
               [&] { reads.write_brief_keys(); }, read, read, read});
}

// Schedules pairs of faults: a node is isolated, and then leadership is transferred while that node
// may still hold a lease.
void prepare_reads(Plan& plan, Rng& rng) {
  Promise::prepare(plan, rng);
  plan.use_local_reads();
  for (Duration at = 1s; at < plan.duration; at += rng.between(1s, 3s)) {
    const ShardId shard(rng.between(1, plan.shards));
    plan.faults.push_back({FaultKind::kIsolation, at, 400ms, rng.seed(), shard});
    plan.faults.push_back({FaultKind::kLeadershipTransfer, at + 5ms, {}, rng.seed(), shard});
  }
  std::ranges::stable_sort(plan.faults, {}, &Fault::at);
}

}  // namespace

const Workload kReadsWorkload{.name = "reads", .run = check_reads, .prepare = prepare_reads};

}  // namespace holdfast::sim
