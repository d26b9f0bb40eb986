#include "cli/demo/shard_step.hpp"

#include <fmt/format.h>

#include <atomic>
#include <thread>

#include "cli/demo/local_cluster.hpp"
#include "tools/admin/shards.hpp"

namespace holdfast::cli {

namespace {

constexpr int kDemoCounters = 64;
constexpr int kDemoValues = 3000;  // enough data that the slots move in several batches
constexpr std::size_t kDemoValueBytes = 100;

// Returns the id of shard 2's leader once it has received some keys, and zero until then.
int receiving_leader(const ChildServers& servers) {
  for (int id = 1; id <= servers.count(); ++id) {
    if (servers.shard_of(id) != 2) continue;
    const auto status = servers.status(id);
    if (status && status->leads() && status->number("keys") > 0) return id;
  }
  return 0;
}

// Appends one byte to each counter key, round-robin, until stopped. Sets `failure` if an APPEND
// fails or returns an unexpected length, which means that an append was lost or applied twice.
void append_in_turn(const std::stop_token& stop, client::Clerk& clerk, int& appends,
                    std::string& failure) {
  for (; !stop.stop_requested() && failure.empty(); ++appends) {
    const auto length = clerk.append(fmt::format("counter{}", appends % kDemoCounters), "x");
    if (!length) failure = length.error().text;
    if (length && std::cmp_not_equal(*length, appends / kDemoCounters + 1))
      failure = "an append was lost or doubled";
  }
}

}  // namespace

void add_shard_under_load(ChildServers& servers,
                          const std::function<void(const std::string&)>& say) {
  servers.start_all();
  const std::vector<Address> home = servers.endpoints(1);
  client::Clerk clerk(home);
  const std::string value(kDemoValueBytes, 'v');
  for (int i = 0; i < kDemoValues; ++i)
    expect_done(clerk.put(fmt::format("value{}", i), value), "put");
  say(fmt::format("started a new store with {} keys, and three more nodes for a second shard",
                  kDemoValues));

  int appends = 0, exit_code = 1;
  std::string failure;
  {
    const std::jthread load(
        [&](const std::stop_token& stop) { append_in_turn(stop, clerk, appends, failure); });
    std::atomic<bool> has_ended = false;
    const std::jthread command([&] {
      exit_code = tools::run_in_process([&](tools::Environment& environment) {
        client::Cluster store(environment, {home});
        store.accept_shards();
        return tools::add_shard(environment, store, {servers.endpoints(2)},
                                {.bytes_per_second = 100'000});
      });
      has_ended = true;
    });
    int leader = 0;
    wait_until("the first keys to arrive at shard 2", std::chrono::seconds(60),
               [&] { return (leader = receiving_leader(servers)) != 0 || has_ended; });
    if (leader != 0) {
      servers.kill9(leader);
      say(fmt::format("killed node {}, its leader, when the first keys had arrived",
                      servers.name_of(leader)));
    }
  }
  expect(exit_code == 0, "`holdfast shard add` to succeed", "it has failed");
  expect(failure.empty(), "every append, exactly once", failure);
  for (int i = 0; i < kDemoValues; ++i) {
    const auto read = expect_done(clerk.get(fmt::format("value{}", i)), "get");
    expect(read == value, "the value that was put", read ? "another one" : "nil");
  }
  say(fmt::format("no key is lost, and each of {} appends meanwhile took effect exactly once",
                  appends));
}

}  // namespace holdfast::cli
