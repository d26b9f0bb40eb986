#include "collection/stream.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "pieces.hpp"
#include "random_text.hpp"

namespace holdfast::collection {
namespace {

using Strings = std::vector<std::string>;
using Entries = std::map<StreamId, Strings>;

Strings strings(const Stream::Fields& fields) {
  Strings strings;
  fields.visit([&](std::string_view name, std::string_view value) {
    strings.emplace_back(name);
    strings.emplace_back(value);
  });
  return strings;
}

Entries entries(const Stream& stream) {
  Entries entries;
  stream.visit(0, stream.count(), Direction::kForward, [&](const Stream::Entry& entry) {
    EXPECT_TRUE(entries.empty() || entry.id > entries.rbegin()->first);
    entries.emplace(entry.id, strings(entry.fields));
  });
  return entries;
}

void append(Stream& stream, StreamId id, const Strings& fields) {
  stream.append(id, std::vector<std::string_view>(fields.begin(), fields.end()));
}

struct ModelPending {
  std::string consumer;
  std::uint64_t delivered_ms;
  std::uint64_t deliveries;
  bool operator==(const ModelPending&) const = default;
};
using PendingEntries = std::map<StreamId, ModelPending>;

PendingEntries pending(const ConsumerGroup& group) {
  PendingEntries entries;
  group.visit_pending(0, group.pending(), [&](const ConsumerGroup::Pending& one) {
    entries[one.id] = {std::string(one.consumer), one.delivered_ms, one.deliveries};
  });
  return entries;
}

void expect_equal(const ConsumerGroup& group, const PendingEntries& model) {
  ASSERT_EQ(pending(group), model);
  std::uint64_t owned = 0;
  group.visit_consumers(0, group.consumers(), [&](const ConsumerGroup::Consumer& consumer) {
    std::vector<StreamId> ids, expected;
    group.visit_pending_of(consumer.name, 0, group.pending_of(consumer.name),
                           [&](StreamId id) { ids.push_back(id); });
    for (const auto& [id, entry] : model) {
      if (entry.consumer != consumer.name) continue;
      EXPECT_EQ(group.pending_below(consumer.name, id), expected.size());
      expected.push_back(id);
    }
    EXPECT_EQ(ids, expected);
    owned += ids.size();
  });
  EXPECT_EQ(owned, model.size()) << "every entry belongs to a consumer";
}

TEST(Stream, RandomChanges_EqualThoseOfAMap) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    Stream stream;
    Entries model;
    StreamId id{1, 0};
    for (int round = 0; round < 20; ++round) {
      const Stream before = stream.clone();
      const Entries model_before = model;
      for (int i = 0; i < 200; ++i) {
        (prng.below(4) == 0 ? id.ms : id.seq) += 1 + prng.below(3);
        const Strings fields = {random_text(prng, 1000), random_text(prng, 1000)};
        append(stream, id, fields);
        model[id] = fields;
        const StreamId other{prng.below(id.ms + 1), prng.below(id.seq + 1)};
        const auto below = std::ranges::distance(model.begin(), model.lower_bound(other));
        EXPECT_EQ(stream.count_below(other), below);
        EXPECT_EQ(stream.find_entry(other).has_value(), model.contains(other));
        EXPECT_EQ(stream.erase(other), model.erase(other) == 1);
      }
      const std::uint64_t trimmed = prng.below(std::min<std::size_t>(model.size(), 150));
      Garbage garbage;
      stream.trim(0, trimmed, garbage);
      model.erase(model.begin(), std::next(model.begin(), static_cast<std::ptrdiff_t>(trimmed)));
      ASSERT_EQ(entries(stream), model);
      ASSERT_EQ(entries(before), model_before);
    }
    EXPECT_EQ(stream.last_id, id);
    EXPECT_EQ(stream.entries_added, 4000u);
  }
}

// Makes random changes to a consumer group and to its model.
void change(ConsumerGroup& group, PendingEntries& model, int times, Prng& prng) {
  for (int i = 0; i < times; ++i) {
    const std::string consumer = random_text(prng, 20);
    const StreamId id{prng.below(5), prng.below(100)};
    const std::uint64_t kind = prng.below(100);
    if (kind == 0) {
      const auto erased = std::erase_if(
          model, [&](const auto& entry) { return entry.second.consumer == consumer; });
      const bool exists = group.find_consumer(consumer).has_value();
      Garbage garbage;
      EXPECT_EQ(group.erase_consumer(consumer, garbage),
                exists ? std::optional(erased) : std::nullopt);
    } else if (kind < 40) {
      EXPECT_EQ(group.erase_pending(id), model.erase(id) == 1);
    } else {
      if (!group.find_consumer(consumer)) {
        EXPECT_TRUE(group.set_consumer({consumer, prng.below(9), 0}));
      }
      const ModelPending entry{consumer, prng.below(1000), prng.below(5)};
      group.set_pending({id, consumer, entry.delivered_ms, entry.deliveries});
      model[id] = entry;
    }
  }
}

TEST(ConsumerGroup, RandomChanges_EqualThoseOfAMap) {
  Prng prng(1);
  ConsumerGroup group;
  PendingEntries model;
  for (int round = 0; round < 50; ++round) {
    const ConsumerGroup before = group.clone();
    const PendingEntries model_before = model;
    change(group, model, 100, prng);
    expect_equal(group, model);
    expect_equal(before, model_before);
  }
}

// Consumers get one entry each in turn, or many in a row.
TEST(ConsumerGroup, ErasedConsumer_LeavesTheEntriesOfTheOthers) {
  for (const std::uint64_t in_a_row : {1, 7, 100, 5000}) {
    ConsumerGroup group;
    PendingEntries model;
    for (const char* name : {"a", "b"}) group.set_consumer({name, 1, 1});
    for (std::uint64_t i = 0; i < 5000; ++i) {
      const char* consumer = i / in_a_row % 2 == 0 ? "a" : "b";
      group.set_pending({{i, 0}, consumer, 1, 1});
      if (*consumer == 'b') model[{i, 0}] = {consumer, 1, 1};
    }
    Garbage garbage;
    EXPECT_EQ(group.erase_consumer("a", garbage), 5000 - model.size()) << in_a_row;
    expect_equal(group, model);
  }
}

Stream random_stream(Prng& prng) {
  Stream stream;
  for (std::uint64_t i = 1; i <= 300; ++i) append(stream, {i, i % 7}, {random_text(prng, 99), "v"});
  stream.erase({200, 200 % 7});
  for (const char* name : {"first", "second", "third"}) {
    ConsumerGroup& group = stream.groups[name];
    group.last_delivered = {prng.below(300), 0};
    if (prng.below(2) == 0) group.entries_read = prng.below(300);
    PendingEntries model;
    change(group, model, 200, prng);
  }
  return stream;
}

TEST(Stream, Pieces_MakeAnEqualStream) {
  Prng prng(1);
  const Stream stream = random_stream(prng);
  for (const std::size_t bytes : {1, 3000, 10'000'000}) {
    const auto copy = built_from<Stream>(pieces_of(stream, bytes));
    ASSERT_TRUE(copy);
    EXPECT_EQ(copy->digest(), stream.digest());
    EXPECT_EQ(entries(*copy), entries(stream));
    for (const auto& [name, group] : stream.groups) {
      expect_equal(*copy->groups.find(name), pending(group));
    }
  }
}

TEST(Stream, NamesOfFields_AreStoredOnce) {
  Stream stream;
  Entries model;
  for (std::uint64_t i = 1; i <= 5000; ++i) {
    Strings fields = {"temperature", std::to_string(i % 90), "humidity", "99"};
    if (i % 100 == 0) fields = {"error " + std::to_string(i), "no answer from the sensor"};
    append(stream, {i, 0}, fields);
    model[{i, 0}] = fields;
  }
  EXPECT_EQ(entries(stream), model);
  EXPECT_LT(stream.bytes(), 5000 * 30u);
}

TEST(Stream, Digest_DependsOnEverything) {
  Prng prng(1);
  Stream stream = random_stream(prng);
  std::vector<std::uint64_t> digests = {stream.digest()};
  const auto note = [&] { digests.push_back(stream.digest()); };
  ++stream.entries_added, note();
  ++stream.last_id.seq, note();
  stream.groups["first"].entries_read = 777, note();
  stream.groups["first"].set_consumer({"new", 0, 0}), note();
  stream.groups["first"].set_pending({{1, 1}, "new", 0, 1}), note();
  stream.groups["fourth"], note();
  std::ranges::sort(digests);
  EXPECT_EQ(std::ranges::adjacent_find(digests), digests.end());
}

TEST(Stream, DamagedPieces_NeverMakeAnInvalidStream) {
  Prng prng(1);
  const auto pieces = pieces_of(random_stream(prng), 2000);
  build_from_damaged<Stream>(pieces, 300, prng, [](const Stream& built) {
    EXPECT_EQ(entries(built).size(), built.count());
    for (const auto& [name, group] : built.groups) expect_equal(group, pending(group));
  });
}

}  // namespace
}  // namespace holdfast::collection
