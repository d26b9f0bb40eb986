#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/prng.hpp"
#include "kv/snapshots.hpp"
#include "kv/tiered_machine.hpp"

// The sizes that are known without reading a value: its bytes on disk, its memory and its length.

namespace holdfast::kv {
namespace {

constexpr std::uint32_t kRulesWithFootprintOnDisk = feature::kRecordBytes.since - 1;

// Makes the commands that fill and change one key, with one kind of elements.
class SizedValues {
 public:
  static constexpr std::string_view kTypes = "slthzxjb";
  static constexpr int kKinds = 10;

  SizedValues(std::uint64_t seed, int kind) : prng_(seed), kind_(kind) {}

  Words addition(char type, const std::string& key) {
    switch (type) {
      case 's':
        return {"APPEND", key, element()};
      case 'l':
        return {prng_.below(2) == 0 ? "LPUSH" : "RPUSH", key, element()};
      case 't':
        return {"SADD", key, element()};
      case 'h':
        return {"HSET", key, prng_.below(8) == 0 ? element() : "f" + number(2000), element()};
      case 'z':
        return {"ZADD", key, kind_ % 2 == 0 ? number(100) : "0." + number(1 << 30), element()};
      case 'x':
        return {"XADD", key, "*", "f" + number(kind_ % 2 == 0 ? 1 : 40), element()};
      case 'j':
        return {"JSON.MERGE", key, "$", "{\"m" + number(2000) + "\":\"" + element() + "\"}"};
      default:
        return {"BF.ADD", key, element()};
    }
  }

  // These commands also erase ranges, which a tree does without visiting their elements.
  std::vector<Words> changes(char type, const std::string& key) {
    switch (type) {
      case 'l':
        return {{"LSET", key, "0", element()},
                {"LREM", key, "9", element()},
                {"LTRIM", key, "1", "700"}};
      case 't':
        return {{"SREM", key, element(), element(), element()}};
      case 'h':
        return {{"HDEL", key, "f" + number(2000), element()}, {"HINCRBY", key, "n", number(999)}};
      case 'z':
        return {{"ZINCRBY", key, "1.5", element()}, {"ZREMRANGEBYRANK", key, "30", "330"}};
      case 'x':
        return {{"XGROUP", "CREATE", key, "g", "0"},
                {"XGROUP", "CREATE", key, "other", "0"},
                {"XREADGROUP", "GROUP", "g", "leaving", "COUNT", "70", "STREAMS", key, ">"},
                {"XREADGROUP", "GROUP", "other", "c", "COUNT", "9", "STREAMS", key, ">"},
                {"XREADGROUP", "GROUP", "g", element(), "COUNT", "200", "STREAMS", key, ">"},
                {"XGROUP", "DELCONSUMER", key, "g", "leaving"},
                {"XTRIM", key, "MAXLEN", "600"}};
      default:
        return {};
    }
  }

 private:
  std::string number(std::uint64_t end) { return std::to_string(prng_.below(end)); }
  std::string element() {
    const int kind = kind_ == kKinds - 1 ? static_cast<int>(prng_.below(kKinds - 1)) : kind_;
    const auto text = [&](std::size_t bytes) { return std::string(bytes, 'x') + number(5000); };
    switch (kind) {
      case 0:
        return number(1000);
      case 1:
        return "1000000000" + number(1'000'000'000);
      case 2:
        return std::to_string(static_cast<std::int64_t>(prng_.next()) >> prng_.below(64));
      case 3:
        return text(1);
      case 4:
        return text(20);
      case 5:
        return text(46);
      case 6:
        return text(250);
      case 7:
        return text(477);
      default:
        return text(prng_.below(900));
    }
  }

  Prng prng_;
  int kind_;
};

// Calls check(machine) for a store of each type and kind. Each key is named by its count of writes.
template <class Check>
void for_each_sized_store(const Check& check) {
  for (const char type : SizedValues::kTypes) {
    for (int kind = 0; kind < SizedValues::kKinds; ++kind) {
      SCOPED_TRACE(std::string("type ") + type + ", kind " + std::to_string(kind));
      SizedValues values(static_cast<std::uint64_t>(kind) + 1, kind);
      TieredMachine machine;
      for (const std::size_t count : {3U, 60U, 400U, 900U}) {
        const std::string key = std::to_string(count);
        std::vector<Words> commands;
        while (commands.size() < count) commands.push_back(values.addition(type, key));
        machine.run_all(commands);
        for (const Words& change : values.changes(type, key)) machine.run(change);
      }
      check(machine);
    }
  }
}

TEST(ColdSizes, EveryTypeAndSizeOfElement_CountsTheBytesOfItsRecordAndItsStub) {
  for_each_sized_store([](TieredMachine& machine) {
    machine.state().keyspace(0).for_each(
        [](const Entry& entry) { EXPECT_EQ(entry.record_bytes(), record_of(entry).size()); });
    const std::uint64_t counted = machine.state().footprint_on_disk();
    EXPECT_EQ(state_from(snapshot_of(machine.state())).value().footprint_on_disk(), counted);

    machine.cool();
    EXPECT_EQ(machine.state().footprint_on_disk(), counted);
    std::uint64_t real = machine.file().live_bytes();
    for (const std::string& chunk : snapshot_of(machine.state())) {
      Reader in(chunk);
      if (get_chunk_kind(in) == ChunkKind::kKeys) real += chunk.size();
    }
    // The difference is in the heads of the runs, in the stubs of values that are too small, and in
    // the heads and stubs of parts.
    const bool has_parts = machine.state().keyspace(0).find("900")->has_parts();
    const auto uncounted = static_cast<double>(160 + (has_parts ? counted / 500 : 0));
    EXPECT_NEAR(static_cast<double>(counted), static_cast<double>(real), uncounted);
  });
}

TEST(ColdSizes, RulesAreRaised_StubsOfTheOldRulesCountWithTheirRecords) {
  TieredMachine machine(kRulesWithFootprintOnDisk);
  Words ids{"SADD", "ids"};
  for (std::int64_t id = 0; id < 500; ++id) ids.push_back(std::to_string(INT64_MAX - id));
  machine.run(ids);
  machine.cool();
  EXPECT_LT(machine.state().footprint_on_disk(), 5000U);
  machine.raise_rules();
  EXPECT_GT(machine.state().footprint_on_disk(), machine.file().live_bytes());
  EXPECT_EQ(machine.file().reads, 0U);
}

std::vector<Words> questions_about_size(const std::string& key) {
  std::vector<Words> questions{{"MEMORY", "USAGE", key}};
  for (const char* name : {"TYPE", "STRLEN", "LLEN", "SCARD", "HLEN", "ZCARD", "XLEN"})
    questions.push_back({name, key});
  return questions;
}

TEST(ColdSizes, SearchForBigKeys_ReadsNothingAndGetsTheRepliesOfHotKeys) {
  for_each_sized_store([](TieredMachine& machine) {
    const auto ask = [&] {
      std::vector<Reply> replies;
      for (const char* key : {"60", "400", "900", "missing"}) {
        for (const Words& words : questions_about_size(key)) replies.push_back(machine.read(words));
        replies.push_back(machine.run(transaction_of(questions_about_size(key))));
      }
      return replies;
    };
    // A sorted set that was loaded has no memory of erased members.
    const StateMachine loaded = state_from(snapshot_of(machine.state())).value();
    loaded.keyspace(0).for_each([&](const Entry& entry) {
      const Reply usage = machine.read({"MEMORY", "USAGE", std::string(entry.key())});
      const auto bytes = static_cast<std::uint64_t>(std::get<std::int64_t>(usage.value));
      EXPECT_LT(bytes, 2 * memory_of(entry)) << entry.key();
      EXPECT_GT(bytes, memory_of(entry) / 2) << entry.key();
    });
    const std::vector<Reply> hot = ask();
    machine.cool();
    EXPECT_EQ(ask(), hot);
    EXPECT_EQ(machine.file().reads, 0U);
  });
}

TEST(ColdSizes, LengthsInATransaction_CountForTheLoadLimitOnlyUnderOlderRules) {
  TieredMachine machine(feature::kSizesFromStubs.since - 1);
  for (const char* key : {"a", "b", "c"}) machine.run({"RPUSH", key, std::string(40'000, 'x')});
  machine.cool();
  machine.memory = MemoryBudget::of(1 << 30, 0, 0);
  machine.memory->request_bytes_max = 100'000;
  const Words lengths = transaction_of({{"LLEN", "a"}, {"LLEN", "b"}, {"MEMORY", "USAGE", "c"}});
  EXPECT_THAT(error_of(machine.run(lengths)), testing::HasSubstr("data-tiering"));
  machine.raise_rules();
  EXPECT_FALSE(machine.run(lengths).is_error());
  EXPECT_EQ(machine.file().reads, 0U);
}

}  // namespace
}  // namespace holdfast::kv
