// Checks what docs/guarantees.md promises to a client that gives up a write, and goes on at another
// node.

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "toolsim/promise.hpp"

namespace holdfast::sim {

namespace {

// Appends rising numbers to a key of its own, so the value shows the order of the executed writes.
class RetryingWriter {
 public:
  RetryingWriter(Promise& promise, std::string key)
      : promise_(promise), client_(promise), key_(std::move(key)) {}

  void run() {
    while (client_.next_round()) {
      append();
      if (!promise_.world().has_faults()) check(client_.ask({"GET", key_}));
    }
  }

  void check(const resp::Value& value) {
    if (value.is_error()) return;
    std::istringstream text(client::text_in(value));
    std::size_t newest = 0;  // of the acknowledged writes
    std::string complaint;
    for (std::size_t number = 0; complaint.empty() && text >> number;) {
      if (number < newest && abandoned_.contains(number)) {
        complaint = fmt::format("the abandoned write {} was executed after the acknowledged {}",
                                number, newest);
      }
      if (acknowledged_.contains(number)) newest = number;
    }
    promise_.check(complaint.empty(), complaint + ", in " + key_);
  }

 private:
  // Sends the next write in one of several forms. A read before it keeps it in the node's input.
  void append() {
    constexpr Duration kGivesUpAfter = std::chrono::seconds(1);
    const std::size_t number = ++last_number_;
    const client::Words write{"APPEND", key_, fmt::format("{} ", number)};
    const std::vector<Talk::Commands> forms{
        {write},
        {{"EXISTS", key_}, write},
        {{"MULTI"}, write, {"EXEC"}},
        {{"EVAL", "return redis.call('APPEND', KEYS[1], ARGV[1])", "1", key_, write.back()}}};
    World& world = promise_.world();
    const Instant sent_at = world.now();
    const resp::Value reply = client_.ask_all(client_.rng().pick(forms), kGivesUpAfter).back();
    if (!reply.is_error()) acknowledged_.insert(number);
    if (client_.is_open() || world.now() - sent_at < kGivesUpAfter) return;
    // The promise does not cover a write that is on its way just when its client gives up.
    abandoned_.insert(number);
    world.counters().add("promises: a client has given up a write");
    world.run_for(std::chrono::milliseconds(500));
  }

  Promise& promise_;
  RoamingClient client_;
  std::string key_;
  std::size_t last_number_ = 0;
  std::set<std::size_t> acknowledged_;
  std::set<std::size_t> abandoned_;
};

void check_retried_writes(World& world) {
  Promise promise(world, "abandoned writes", {"retry:a", "retry:b", "retry:c", "retry:d"});
  std::map<std::string, RetryingWriter> writers;
  std::vector<std::function<void()>> clients;
  for (const std::string& key : promise.keys()) {
    RetryingWriter& writer = writers.try_emplace(key, promise, key).first->second;
    clients.emplace_back([&writer] { writer.run(); });
  }
  promise.run(std::move(clients));
  world.run_for(world.plan().replica.request_timeout);
  for (auto& [key, writer] : writers) writer.check(world.insist({"GET", key}));
}

// The promise is about hangs, partitions and changes of leader. It does not hold on a network that
// delays single messages for long, and lets others pass.
void prepare_for_retries(Plan& plan, Rng& rng) {
  using enum FaultKind;
  Promise::prepare(plan, rng);
  plan.require(kv::feature::kDatedBatches);
  plan.conditions = {};
  plan.faults.clear();
  for (const FaultKind kind : {kPause, kPartition, kIsolation, kOneWayCut, kLinkReset, kKill})
    plan.add_faults(kind, 3, std::chrono::seconds(3), rng);
}

}  // namespace

const Workload kRetriesWorkload{
    .name = "retries", .run = check_retried_writes, .prepare = prepare_for_retries};

}  // namespace holdfast::sim
