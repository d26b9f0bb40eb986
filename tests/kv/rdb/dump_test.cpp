#include "kv/rdb/dump.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cmath>

#include "base/prng.hpp"
#include "kv/machine.hpp"

namespace holdfast::kv {
namespace {

constexpr std::size_t kSizeMax = 1 << 20;

std::string from_hex(std::string_view hex) {
  std::string bytes;
  for (std::size_t i = 0; i < hex.size(); i += 2) {
    bytes += static_cast<char>(std::stoi(std::string(hex.substr(i, 2)), nullptr, 16));
  }
  return bytes;
}

// Replies of redis-server 7.0 to DUMP.
const std::string kList = from_hex(
    "120102c33c407b1f7b0000000a008161020c01dffb02c12c02f2c063ff04f200127a04f400a22f4d00ff20000d09f4"
    "ff9f724e1809000009e04678e03c0003488001ff0a007863463d1036d379");
const std::string kIntegers =
    from_hex("0b14040000000300000090eefeff01000000020000000a005d9df7da2f43d06b");
const std::string kSet = from_hex("020301620161c0110a00d5d351c7eac4f93e");
const std::string kSmallSortedSet =
    from_hex("111d1d0000000600816202842d696e660581610283312e35048163020701ff0a0051045ee1e370efe5");
const std::string kSortedSet = from_hex(
    "0502016d0000000000000a40c3094046017a7ae03900017a7a00000000000000400a00a3900173422aaf73");
const std::string kSmallHash =
    from_hex("1013130000000400816602817602816702df7f02ff0a0026a269b08e1c2d4e");
const std::string kHash = from_hex(
    "0404066669656c64310176066669656c6432027676066669656c643000046c6f6e67c3094050017979e0430001797"
    "90a006968ee598982a10d");
const std::string kStream = from_hex(
    "130110000000000000000500000000000000014048480000001d0003010101010181660200010201000100010101"
    "04010301000101010201040102010201dfff020301040100010301dfff0202018167028178028168028179020801"
    "ff03080005010502040101670800040300000000000000050000000000000001191c769ea2010000010000000000"
    "0000070000000000000000191c769ea20100000100000000000000080000000000000000191c769ea20100000102"
    "02616c191c769ea2010000010000000000000005000000000000000103626f62191c769ea2010000020000000000"
    "0000070000000000000000000000000000000800000000000000000a0070aa4fd53022e975");

const std::array kPayloads = {kList,      kIntegers,  kSet,  kSmallSortedSet,
                              kSortedSet, kSmallHash, kHash, kStream};

class Restored {
 public:
  explicit Restored(const std::string& payload) : entry_(load_dump("k", payload, kSizeMax)) {
    EXPECT_TRUE(entry_);
  }
  template <class T>
  const T& as() const {
    const T* value = find_in<T>((*entry_)->content());
    EXPECT_NE(value, nullptr);
    return *value;
  }

 private:
  std::expected<EntryHandle, DumpError> entry_;
};

TEST(LoadDump, ListOfRedis_HasItsElements) {
  const Restored restored(kList);
  std::vector<std::string> elements;
  const auto& list = restored.as<collection::List>();
  list.visit(0, list.count(), collection::Direction::kForward,
             [&](std::string_view element) { elements.emplace_back(element); });
  EXPECT_EQ(elements,
            (std::vector<std::string>{"a", "12", "-5", "300", "-40000", "8000000", "-3000000000",
                                      "9999999999999", std::string(70, 'x'), ""}));
}

TEST(LoadDump, SetsOfRedis_HaveTheirMembers) {
  const Restored integers(kIntegers), set(kSet);
  EXPECT_EQ(integers.as<collection::Set>().count(), 3u);
  for (const char* member : {"1", "2", "-70000"}) {
    EXPECT_TRUE(integers.as<collection::Set>().contains(member)) << member;
  }
  EXPECT_EQ(set.as<collection::Set>().count(), 3u);
  for (const char* member : {"a", "b", "17"}) {
    EXPECT_TRUE(set.as<collection::Set>().contains(member)) << member;
  }
}

TEST(LoadDump, SortedSetsOfRedis_HaveTheirScores) {
  const Restored small(kSmallSortedSet), large(kSortedSet);
  EXPECT_EQ(small.as<collection::SortedSet>().score("a"), 1.5);
  EXPECT_EQ(small.as<collection::SortedSet>().score("b"), -INFINITY);
  EXPECT_EQ(small.as<collection::SortedSet>().score("c"), 7);
  EXPECT_EQ(large.as<collection::SortedSet>().score("m"), 3.25);
  EXPECT_EQ(large.as<collection::SortedSet>().score(std::string(70, 'z')), 2);
}

TEST(LoadDump, HashesOfRedis_HaveTheirFields) {
  const Restored small(kSmallHash), large(kHash);
  EXPECT_EQ(small.as<collection::Hash>().find("f")->value.view(), "v");
  EXPECT_EQ(small.as<collection::Hash>().find("g")->value.view(), "-129");
  EXPECT_EQ(large.as<collection::Hash>().count(), 4u);
  EXPECT_EQ(large.as<collection::Hash>().find("long")->value.view(), std::string(80, 'y'));
}

TEST(LoadDump, StreamOfRedis_HasItsEntriesAndGroups) {
  const Restored restored(kStream);
  const auto& stream = restored.as<collection::Stream>();
  ASSERT_EQ(stream.count(), 3u);
  EXPECT_EQ(stream.at(1).id, (collection::StreamId{7, 0}));
  int fields = 0;
  stream.at(2).fields.visit([&](std::string_view, std::string_view) { ++fields; });
  EXPECT_EQ(fields, 2);
  EXPECT_EQ(stream.last_id, (collection::StreamId{8, 0}));
  EXPECT_EQ(stream.max_deleted_id, (collection::StreamId{5, 2}));
  EXPECT_EQ(stream.entries_added, 4u);
  const collection::ConsumerGroup& group = *stream.groups.find("g");
  EXPECT_EQ(group.consumers(), 2u);
  EXPECT_EQ(group.pending_of("bob"), 2u);
  EXPECT_EQ(group.find_pending({7, 0})->deliveries, 1u);
}

// Holdfast writes other types than Redis, but reads back what it has written.
TEST(Dump, OfEachType_RestoresAnEqualValue) {
  for (const std::string& payload : kPayloads) {
    const auto entry = load_dump("k", payload, kSizeMax);
    ASSERT_TRUE(entry);
    const auto again = load_dump("k", dump(**entry), kSizeMax);
    ASSERT_TRUE(again);
    EXPECT_EQ(digest_of(**again), digest_of(**entry)) << name_of((*entry)->type());
  }
}

TEST(Dump, OfAHashWithFieldsThatExpire_KeepsTheirExpiry) {
  collection::Hash hash;
  hash.set("never", "1");
  hash.set("soon", "2", 1000);
  hash.set("later", "3", 90'000);
  const EntryHandle entry("k", to_content(std::move(hash)));
  const auto again = load_dump("k", dump(*entry), kSizeMax);
  ASSERT_TRUE(again);
  EXPECT_EQ(digest_of(**again), digest_of(*entry));
}

TEST(Dump, OfAStream_KeepsEntriesAndGroups) {
  collection::Stream stream;
  for (std::uint64_t i = 1; i <= 250; ++i) {
    const std::string value = std::to_string(i);
    // The sequence number is sometimes below that of the entry before.
    const collection::StreamId id{i / 7 + 1, i % 7 + 1};
    if (i % 10 == 0) {
      stream.append(id, std::array<std::string_view, 2>{"other", value});
    } else {
      stream.append(id, std::array<std::string_view, 4>{"a", value, "b", "x"});
    }
  }
  stream.erase({3, 4});
  collection::ConsumerGroup& group = stream.groups["g"];
  group.last_delivered = {5, 1};
  group.set_consumer({"c", 70, 70});
  group.set_consumer({"idle", 80, 80});
  group.set_pending({{2, 1}, "c", 60, 3});
  const EntryHandle entry("k", to_content(std::move(stream)));
  const auto again = load_dump("k", dump(*entry), kSizeMax);
  ASSERT_TRUE(again);
  EXPECT_EQ(digest_of(**again), digest_of(*entry));
}

// A payload whose checksum is right, but not its body, comes from a client that wants to do harm.
TEST(LoadDump, ChangedBytesWithARightChecksum_AreRefusedOrMakeAValueThatWorks) {
  Prng prng(1);
  int loaded = 0;
  for (const std::string& payload : kPayloads) {
    for (int i = 0; i < 3000; ++i) {
      std::string body = payload.substr(0, payload.size() - 10);
      for (auto changes = prng.between(1, 3); changes > 0; --changes) {
        body[prng.below(body.size())] = static_cast<char>(prng.below(256));
      }
      body.resize(prng.below(4) == 0 ? prng.below(body.size()) : body.size());
      const auto entry = load_dump("k", with_footer(body), kSizeMax);
      if (!entry) continue;
      ++loaded;
      const auto again = load_dump("k", dump(**entry), kSizeMax);
      ASSERT_TRUE(again);
      EXPECT_EQ(digest_of(**again), digest_of(**entry));
    }
  }
  EXPECT_GT(loaded, 1000);
}

// Redis 5 and 6 do not count the entries that a group has read. Here, the stream has two entries.
// The group g1 has read the first one, and g2 none.
TEST(Restore, StreamOfRedis5_TellsHowManyEntriesItsGroupsHaveRead) {
  const std::string payload = from_hex(
      "0f011000000000000000010000000000000000c3404a4057165700000023000201040101018464617461050001"
      "03010020010381610204200a0001400a0062600a0002400a0063600a4022018164200a4039200a0065600a0005"
      "400a0066200a00ff02060002026731050004000000000000000100000000000000003ef783437a010000010000"
      "00000000000200000000000000003ef783437a01000001000000000000000400000000000000003ef783437a01"
      "000001000000000000000500000000000000003ef783437a0100000101036331313ef783437a01000004000000"
      "000000000100000000000000000000000000000002000000000000000000000000000000040000000000000000"
      "000000000000000500000000000000000267320000000009003d52ef6867521dfa");
  for (const std::uint32_t rules : {feature::kCollections.since, kRules}) {
    Machine machine;
    machine.raise_rules(rules);
    ASSERT_EQ(machine.run({"RESTORE", "s", "0", payload}), Reply::ok());
    const Reply groups = machine.read({"XINFO", "GROUPS", "s"});
    std::vector<Reply> read;
    for (const Reply& group : std::get<Reply::Array>(groups.value)) {
      const auto& items = std::get<Reply::Map>(group.value).items;
      read.push_back(*(std::ranges::find(items, b("entries-read")) + 1));
    }
    EXPECT_EQ(read, std::vector({n(1), n(0)}));
  }
}

TEST(Restore, OfACollection_NeedsTheRulesWithTypes) {
  Machine machine;
  EXPECT_EQ(machine.run({"RESTORE", "k", "0", kSet}), Reply::error("ERR Bad data format"));
  machine.raise_rules();
  EXPECT_EQ(machine.run({"RESTORE", "k", "0", kSet}), Reply::ok());
  EXPECT_EQ(machine.read({"TYPE", "k"}), Reply::status("set"));
  EXPECT_EQ(first_word(error_of(machine.read({"GET", "k"}))), "WRONGTYPE");
}

}  // namespace
}  // namespace holdfast::kv
