#include "cli/demo/local_cluster.hpp"

#include <fmt/format.h>

#include <set>
#include <thread>

#include "base/patience.hpp"

namespace holdfast::cli {

namespace {

constexpr auto kPoll = std::chrono::milliseconds(10);

auto status_and_digest(const ChildServers& servers, int id) {
  return servers.ask(id, {"RAFT", "STATUS", "DIGEST"}).transform(client::NodeStatus::of_pairs);
}

}  // namespace

void expect(bool holds, const std::string& expected, const std::string& seen) {
  if (!holds) throw NotAsExpected("expected: " + expected + "\nseen: " + seen);
}

void wait_until(const std::string& what, std::chrono::seconds limit,
                const std::function<bool()>& holds) {
  const auto deadline = std::chrono::steady_clock::now() + stretched(limit);
  while (!holds()) {
    expect(std::chrono::steady_clock::now() < deadline, what,
           fmt::format("not within {} s", limit.count()));
    std::this_thread::sleep_for(kPoll);
  }
}

std::string milliseconds_since(LocalCluster::Time begin) {
  const auto passed = std::chrono::steady_clock::now() - begin;
  return fmt::format("{} ms",
                     std::chrono::duration_cast<std::chrono::milliseconds>(passed).count());
}

client::NodeStatus LocalCluster::status(int id) const {
  auto status = status_and_digest(servers_, id);
  expect(status.has_value(), fmt::format("node {} to answer", id),
         status ? "" : status.error().what());
  return std::move(*status);
}

std::vector<int> LocalCluster::others(int id) const {
  std::vector<int> ids;
  for (int other = 1; other <= servers_.count(); ++other) {
    if (other != id) ids.push_back(other);
  }
  return ids;
}

std::string LocalCluster::ask(int id, const std::vector<std::string>& args) const {
  const auto reply = servers_.ask(id, args);
  if (reply) return client::text_in(*reply);
  const client::Failure& failure = reply.error();
  return failure.reply.empty() ? std::string("(no reply) ") + failure.what()
                               : "(error) " + failure.reply;
}

int LocalCluster::wait_for_leader() {
  int leader = 0;
  wait_until("one leader that all running nodes agree on", std::chrono::seconds(30), [&] {
    std::set<std::uint64_t> seen;
    int leading = 0;
    for (int id = 1; id <= servers_.count(); ++id) {
      if (!servers_.is_running(id)) continue;
      const auto status = servers_.status(id);
      if (!status) return false;
      seen.insert(status->number("leader"));
      if (status->leads()) leading = id;
    }
    leader = leading;
    return seen.size() == 1 && leading != 0 && *seen.begin() == static_cast<std::uint64_t>(leading);
  });
  return leader;
}

void LocalCluster::wait_until_equal() {
  std::string seen;
  const auto are_equal = [&] {
    std::set<std::uint64_t> applied;
    std::set<std::string> digests;
    seen.clear();
    for (int id = 1; id <= servers_.count(); ++id) {
      if (!servers_.is_running(id)) continue;
      const auto status = status_and_digest(servers_, id);
      if (!status) return false;
      applied.insert(status->number("applied_index"));
      digests.insert(status->text("digest"));
      seen += fmt::format("node {}: applied {}, digest {}\n", id, status->number("applied_index"),
                          status->text("digest"));
    }
    if (applied.size() != 1) return false;
    expect(digests.size() == 1,
           "the same data digest on all nodes that have applied the same entries", seen);
    return true;
  };
  wait_until("all nodes to have applied the same log", std::chrono::seconds(30), are_equal);
}

}  // namespace holdfast::cli
