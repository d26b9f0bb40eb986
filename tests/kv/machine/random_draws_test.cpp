#include <gtest/gtest.h>

#include <cmath>
#include <map>

#include "base/prng.hpp"
#include "kv/listener.hpp"

// Tests that commands with random results draw uniformly and independently, however they are
// executed: for example alone or in a transaction.

namespace holdfast::kv {
namespace {

constexpr std::size_t kChoices = 6;
constexpr std::size_t kDraws = 720;

using Replies = std::vector<Reply>;

Words as_script(const std::string& name, const Words& command, std::size_t count) {
  Words words{name,
              "local all = {} for i = 1, " + std::to_string(count) +
                  " do all[i] = redis.call(unpack(ARGV)) end return all",
              "0"};
  words.insert(words.end(), command.begin(), command.end());
  return words;
}

// Compares `counts` with a uniform distribution over `kinds` values (Pearson's chi-squared test).
// The result is in standard deviations. It is large if the counts are too uneven, or too even.
double unevenness(const std::map<std::string, int>& counts, std::size_t kinds) {
  double total = 0, squares = 0;
  for (const auto& [kind, count] : counts) {
    total += count;
    squares += count * count;
  }
  const auto freedom = static_cast<double>(kinds - 1);
  const double chi_squared = squares * static_cast<double>(kinds) / total - total;
  return std::abs(chi_squared - freedom) / std::sqrt(2 * freedom);
}

class RandomDraws : public testing::Test {
 protected:
  RandomDraws() { machine.raise_rules(); }

  void fill() {
    for (std::size_t at = 0; at < kChoices; ++at) {
      const std::string name = std::to_string(at);
      machine.run_all(
          {{"SADD", "set", name}, {"HSET", "hash", name, "v"}, {"ZADD", "zset", "1", name}});
    }
    machine.run({"MSET", "{set}1", "v", "{set}2", "v", "other", "v"});
  }

  Reply read(const Words& words) { return machine.read(words, {.seed = seeds.next()}); }

  // Runs `command` kDraws times on each execution path, and returns the replies by the path's name.
  std::map<std::string, Replies> draw(const Words& command) {
    const auto items = [](Reply reply) { return std::get<Reply::Array>(std::move(reply.value)); };
    const std::vector<Words> all(kDraws, command);
    std::map<std::string, Replies> paths{{"one entry", machine.run_all(all)},
                                         {"logged MULTI", items(machine.run(as_transaction(all)))}};
    for (std::size_t at = 0; at < kDraws; ++at) {
      paths["entries"].push_back(machine.run(command));
      paths["reads"].push_back(read(command));
    }
    if (command[0] == "EVAL_RO") return paths;
    paths["MULTI of reads"] = items(read(as_transaction(all)));
    paths["EVAL"] = items(machine.run(as_script("EVAL", command, kDraws)));
    paths["EVAL_RO"] = items(read(as_script("EVAL_RO", command, kDraws)));
    return paths;
  }

  Machine machine;
  Prng seeds{1};
};

TEST_F(RandomDraws, EachCommandOnEachPath_AllPairsAreEquallyLikely) {
  fill();
  const std::vector<Words> commands{{"SRANDMEMBER", "set"},
                                    {"SRANDMEMBER", "set", "1"},
                                    {"HRANDFIELD", "hash", "-1"},
                                    {"ZRANDMEMBER", "zset"},
                                    {"RANDOMKEY"},
                                    {"EVAL_RO", "return math.random(6)", "0"}};
  for (const Words& command : commands) {
    for (const auto& [path, replies] : draw(command)) {
      std::map<std::string, int> pairs;
      for (std::size_t at = 0; at < kDraws; at += 2)
        ++pairs[testing::PrintToString(std::pair(replies.at(at), replies.at(at + 1)))];
      EXPECT_LT(unevenness(pairs, kChoices * kChoices), 4) << command[0] << " by " << path;
    }
  }
}

TEST_F(RandomDraws, ManyKeysInOneSlot_TheLogDrawsEachEquallyOften) {
  constexpr std::size_t kKeys = 100;
  for (std::size_t at = 0; at < kKeys; ++at) machine.run({"SET", "{t}" + std::to_string(at), "v"});
  std::map<std::string, int> counts;
  for (const Reply& reply : machine.run_all(std::vector<Words>(100 * kKeys, {"RANDOMKEY"})))
    ++counts[testing::PrintToString(reply)];
  EXPECT_LT(unevenness(counts, kKeys), 4);
}

}  // namespace
}  // namespace holdfast::kv
