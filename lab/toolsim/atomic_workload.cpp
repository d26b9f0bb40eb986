// Checks two guarantees of atomicity:
// - A transaction runs completely or not at all, even if a shard lacks the script of its EVALSHA.
// - A multi-key command that is split by slot is atomic within each slot.

#include <fmt/format.h>

#include "kv/core/request_limits.hpp"
#include "sim/any_node_check.hpp"
#include "toolsim/promise.hpp"

namespace holdfast::sim {

namespace {

// Runs transactions that increment one counter by INCR and another by EVALSHA, and checks that the
// two stay equal. Each script is sent only once by EVAL, and is then used at any shard.
void order_and_debit(Promise& promise) {
  std::string hash;
  for (RoamingClient shop(promise); shop.next_round();) {
    const std::string& account = shop.rng().pick(promise.keys());
    const std::string beside = "{" + account + "}:";
    if (shop.is_new() || hash.empty() || shop.rng().chance(0.2)) {
      const std::string source = fmt::format(
          "local n = redis.call('incr', KEYS[1]) return ARGV[1] and redis.sha1hex(ARGV[1]) or n "
          "--{}",
          shop.rng().seed());
      hash = client::text_in(shop.ask({"EVAL", source, "1", beside + "other", source}));
      continue;
    }
    if (shop.rng().chance(0.3))
      shop.ask_all({{"WATCH", beside + "other"}, {"INCR", beside + "other"}});
    const resp::Value reply =
        shop.ask_all(
                {{"MULTI"}, {"INCR", beside + "orders"}, {"EVALSHA", hash, "1", account}, {"EXEC"}})
            .back();
    if (reply.is_error() && error_text(reply)->contains("NOSCRIPT"))
      promise.check(false, "a node has forgotten the script of its client");
    if (const auto& counts = client::items_in(reply); !counts.empty())
      promise.check(counts.at(0) == counts.at(1), "a transaction ran without its script");
  }
}

void check_scripts_in_transactions(World& world) {
  Promise promise(world, "scripts in transactions", {"account:a", "account:b", "account:c"});
  const auto shop = [&] { order_and_debit(promise); };
  promise.run({shop, shop, shop});
}

// Sets, deletes and reads two keys in each of several slots. Each value consists of a version
// number and the key's name.
class SplittingClient {
 public:
  SplittingClient(Promise& promise, const std::string& name) : promise_(promise), client_(promise) {
    for (const int twin : {1, 2}) {
      for (const std::string& tag : promise.keys())
        keys_.push_back(fmt::format("{{{}}}{}{}", tag, name, twin));
    }
  }

  void run() {
    for (std::uint64_t round = 1; client_.next_round(); ++round) {
      const std::uint64_t version = client_.rng().chance(0.2) ? kDeleted : round;
      const auto replies =
          client_.ask_all({write_of(version), for_all_keys("MGET"), for_all_keys("EXISTS")});
      check_refusals(replies);
      if (!replies[0].is_error()) acknowledged_ = version;
      if (client::is_error(replies[0], resp::ErrorCode::kUnknownOutcome)) unknown_.insert(version);
      if (!replies[1].is_error()) check_values(client::items_in(replies[1]));
      if (replies[2].is_error() || !unknown_.empty()) continue;
      promise_.check(
          client::number_in(replies[2]) == (acknowledged_ == kDeleted ? 0 : keys_.size()),
          "EXISTS has counted " + client::text_in(replies[2]));
    }
  }

 private:
  static constexpr std::uint64_t kDeleted = 0;

  client::Words for_all_keys(const std::string& command) const {
    client::Words words = keys_;
    words.insert(words.begin(), command);
    return words;
  }

  client::Words write_of(std::uint64_t version) const {
    if (version == kDeleted) return for_all_keys("DEL");
    client::Words words{"MSET"};
    for (const std::string& key : keys_)
      words.insert(words.end(), {key, std::to_string(version) + key});
    return words;
  }

  // A node that was down or cut off may reply CROSSSLOT until it has applied the CONFIG SET that
  // enables splitting. Once it has served a split command, CROSSSLOT is a violation.
  void check_refusals(const std::vector<resp::Value>& replies) {
    if (client_.is_new()) was_served_ = false;
    for (const resp::Value& reply : replies) {
      if (was_served_ && client::is_error(reply, resp::ErrorCode::kCrossSlot))
        promise_.check(false, "a command was refused instead of split");
    }
    was_served_ |= !replies[0].is_error();
  }

  void check_values(const std::vector<resp::Value>& values) {
    const auto version_at = [&](std::size_t at) {
      return client::number_in(values.at(at)).value_or(kDeleted);
    };
    for (std::size_t at = 0; at < keys_.size(); ++at) {
      const std::uint64_t version = version_at(at);
      const std::uint64_t twin = version_at(at % promise_.keys().size());
      const std::string text = client::text_in(values[at]);
      promise_.check((version == acknowledged_ || unknown_.contains(version)) && version == twin &&
                         (text.empty() || text.ends_with(keys_[at])),
                     fmt::format("{} is '{}', its slot has version {}, and {} was acknowledged",
                                 keys_[at], text, twin, acknowledged_));
    }
  }

  Promise& promise_;
  RoamingClient client_;
  std::vector<std::string> keys_;
  std::uint64_t acknowledged_ = kDeleted;
  std::set<std::uint64_t> unknown_;
  bool was_served_ = false;  // a split command has succeeded on this connection
};

void check_split_commands(World& world) {
  world.insist({"CONFIG", "SET", std::string(kv::kCrossSlotSetting), "split"});
  Promise promise(world, "split commands", {"part:a", "part:b", "part:c", "part:d"});
  promise.run(
      {[&] { SplittingClient(promise, "x").run(); }, [&] { SplittingClient(promise, "y").run(); }});
  world.await_turn();
  world.settle();
  if (!world.tools().has_hung_node()) AnyNodeCheck(world).check_settings();
}

void prepare_for_split(Plan& plan, Rng& rng) {
  Promise::prepare(plan, rng);
  plan.regrows = plan.shards == 2 && rng.chance(0.4);
}

}  // namespace

const Workload kEvalshaWorkload{.name = "evalsha",
                                .run = check_scripts_in_transactions,
                                .prepare = Promise::prepare,
                                .shards_min = 2};
const Workload kSplitWorkload{
    .name = "split", .run = check_split_commands, .prepare = prepare_for_split, .shards_min = 2};

}  // namespace holdfast::sim
