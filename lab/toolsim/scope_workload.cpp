// Checks, while slots move, that commands at the --listen port cover the whole store and not just
// one shard, and that a script which uses all slots of a shard is atomic.

#include <fmt/format.h>

#include <map>

#include "toolsim/promise.hpp"

namespace holdfast::sim {

namespace {

constexpr const char* kSweptKeys = "{swept:*";

void search_whole_store(Promise& promise) {
  const std::string count_keys = "return #redis.call('keys', ARGV[1])";
  for (RoamingClient seeker(promise); seeker.next_round();) {
    const std::string& key = seeker.rng().pick(promise.keys());
    const auto replies =
        seeker.ask_all({{"CLUSTER", "NODES"},
                        {"KEYS", kSweptKeys},
                        {"EVAL", count_keys, "0", kSweptKeys},
                        {"EVAL", count_keys, "0", key + "*"},
                        {"CLUSTER", "COUNTKEYSINSLOT", std::to_string(key_slot(key))}});
    const auto check = [&](std::size_t at, bool holds, const char* what) {
      if (!replies[at].is_error()) promise.check(holds, fmt::format("{} has missed a key", what));
    };
    check(1, client::items_in(replies[1]).size() == promise.keys().size(), "KEYS");
    check(2, client::number_in(replies[2]) == promise.keys().size(), "a script for all keys");
    check(3, client::number_in(replies[3]) == 1U, "a script for a hash tag");
    check(4, client::number_in(replies[4]) > 0U, "COUNTKEYSINSLOT");
  }
}

void count_in_one_shard(Promise& promise) {
  const std::string script =
      "local all = redis.call('keys', ARGV[1]) "
      "for at, key in ipairs(all) do all[at] = {key, redis.call('incr', key)} end return all";
  std::map<std::string, std::uint64_t> acknowledged;
  std::uint64_t unknown = 0;
  for (RoamingClient sweeper(promise); sweeper.next_round();) {
    const resp::Value reply =
        sweeper.ask_all({{"SHARD", "ONLY"}, {"EVAL", script, "0", kSweptKeys}}).back();
    if (client::is_error(reply, resp::ErrorCode::kUnknownOutcome)) ++unknown;
    if (client::is_error(reply, resp::ErrorCode::kMoved) ||
        client::is_error(reply, resp::ErrorCode::kCrossSlot))
      promise.check(false, "a script was refused a key of its own shard");
    for (const resp::Value& pair : client::items_in(reply)) {
      const std::string key = client::text_in(client::items_in(pair).at(0));
      const std::uint64_t count = client::number_in(client::items_in(pair).at(1)).value_or(0);
      const std::uint64_t least = ++acknowledged[key];
      promise.check(least <= count && count <= least + unknown,
                    fmt::format("{} is {} after {} acknowledged scripts and {} unknown ones", key,
                                count, least, unknown));
    }
    if (sweeper.rng().chance(0.2)) sweeper.close();
  }
}

void check_scope(World& world) {
  const std::vector<std::string> keys{"{swept:a}", "{swept:b}", "{swept:c}", "{swept:d}"};
  for (const std::string& key : keys) world.insist({"SETNX", key, "0"});
  Promise promise(world, "scope of commands", keys);
  promise.run({[&] { search_whole_store(promise); }, [&] { count_in_one_shard(promise); }});
}

}  // namespace

const Workload kScopeWorkload{
    .name = "scope", .run = check_scope, .prepare = Promise::prepare, .shards_min = 2};

}  // namespace holdfast::sim
