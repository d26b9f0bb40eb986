#include "collection/packed_cells.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <limits>
#include <map>
#include <string>
#include <vector>

#include "base/checksum.hpp"
#include "base/prng.hpp"
#include "collection/hash.hpp"
#include "collection/sorted_set.hpp"
#include "collection/stream.hpp"
#include "pieces.hpp"

namespace holdfast::collection {
namespace {

constexpr std::uint64_t kSlotBytes = 2;

// Returns a number next to a power of two, where the length of a packed number changes.
std::uint64_t edge_number(Prng& prng) {
  return (std::uint64_t{1} << prng.below(64)) + prng.below(3) - 1;
}

// Returns a number, a string that resembles one, or a string with the bytes of a packed number.
std::string edge_text(Prng& prng) {
  static const std::vector<std::string> kOdd = {"",  "0", "-0", "00",  "+1",  "1 ", "1.0",
                                                "-", "A", "65", "1e3", "007", "7",  "\x07"};
  switch (prng.below(4)) {
    case 0:
      return kOdd[prng.below(kOdd.size())];
    case 1:
      return "-" + std::to_string(edge_number(prng));
    default:
      return std::to_string(edge_number(prng));
  }
}

double edge_score(Prng& prng) {
  const auto number = static_cast<double>(edge_number(prng));
  const std::vector<double> scores = {number,
                                      number,
                                      number,
                                      number / 3,
                                      std::numeric_limits<double>::denorm_min(),
                                      std::numeric_limits<double>::infinity()};
  return scores[prng.below(scores.size())] * (prng.below(2) == 0 ? 1 : -1);
}

void expect_plain_sums(const SortedSet& set, const std::map<std::string, double>& model) {
  std::vector<std::pair<double, std::string>> sorted;
  std::uint64_t digest = 0;
  std::uint64_t weight = 0;
  for (const auto& [name, score] : model) {
    sorted.emplace_back(score, name);
    const std::string plain = std::string(OrderedNumber(ordered_score(score)).view()) + name;
    digest += checksum(plain);
    weight += plain.size() + kSlotBytes;
  }
  std::ranges::sort(sorted);
  ASSERT_EQ(set.count(), sorted.size());
  EXPECT_EQ(set.digest(), digest);
  EXPECT_EQ(set.weight(), weight);
  for (std::size_t rank = 0; rank < sorted.size(); ++rank) {
    ASSERT_EQ(set.at(rank).name.view(), sorted[rank].second);
    ASSERT_EQ(set.score(sorted[rank].second), sorted[rank].first);
    ASSERT_EQ(set.rank(sorted[rank].second), rank);
  }
}

TEST(PackedCells, SortedSetOfEdgeValues_HasTheDigestAndWeightOfThePlainForm) {
  Prng prng(1);
  SortedSet set;
  std::map<std::string, double> model;
  for (int round = 0; round < 24; ++round) {
    const SortedSet before = set.clone();
    const auto model_before = model;
    for (int i = round % 4 == 3 ? 600 : 40; i > 0; --i) {
      const std::string name = edge_text(prng);
      if (prng.below(5) == 0) {
        ASSERT_EQ(set.erase(name), model.erase(name) == 1) << name;
        continue;
      }
      const double score = edge_score(prng);
      ASSERT_EQ(set.set(name, score), model.insert_or_assign(name, score).second) << name;
    }
    expect_plain_sums(set, model);
    const std::uint64_t begin = prng.below(set.count() / 4 + 1);
    const std::uint64_t end = set.count() - prng.below(set.count() / 4 + 1);
    set.visit(begin, end - begin, Direction::kForward, [&](const SortedSet::Member& member) {
      model.erase(std::string(member.name.view()));
    });
    Garbage garbage;
    set.erase(begin, end, garbage);
    expect_plain_sums(set, model);
    expect_plain_sums(before, model_before);
  }
}

TEST(PackedCells, EntriesOfEdgeValues_HaveTheDigestAndWeightOfThePlainForm) {
  Prng prng(2);
  for (int i = 0; i < 2000; ++i) {
    const StreamId id{edge_number(prng), prng.below(9) == 0 ? UINT64_MAX : edge_number(prng)};
    std::string fields(1, static_cast<char>(prng.below(17)));
    for (std::uint64_t left = 1 + prng.below(6); left > 0; --left) {
      Stream::pack(prng.below(8) == 0 ? std::string(prng.below(300), 'x') : edge_text(prng),
                   fields);
    }
    const NewCell made = EntryCell::make(id, fields);
    const Cell cell = made.cell();
    EntryCell::Buffer buffer;
    ASSERT_EQ(EntryCell::parts(cell).id, id);
    ASSERT_EQ(EntryCell::plain_fields(cell, buffer), fields);
    ASSERT_EQ(EntryCell::fields_bytes(cell), fields.size());
    if (!cell.mark) continue;
    const NewCell plain({OrderedNumber(id.ms).view(), OrderedNumber(id.seq).view()}, fields);
    ASSERT_EQ(EntryCell::plain_digest(cell), plain.cell().digest());
    ASSERT_EQ(made.leaf_bytes() + EntryCell::saved_bytes(cell), plain.leaf_bytes());
  }
}

TEST(PackedCells, StreamThatGrowsAndShrinks_KeepsItsValuesAndTheirPlainWeight) {
  Prng prng(3);
  Stream stream;
  std::map<StreamId, std::string> model;
  for (int round = 0; round < 12; ++round) {
    for (int i = round % 3 == 0 ? 500 : 20; i > 0; --i) {
      const StreamId id{stream.last_id.ms + 1 + prng.below(100), edge_number(prng)};
      model[id] = edge_text(prng);
      stream.append(id, std::vector<std::string_view>{"name", model[id]});
      if (prng.below(9) > 0) continue;
      const StreamId erased = stream.at(prng.below(stream.count())).id;
      ASSERT_EQ(stream.erase(erased), model.erase(erased) == 1);
    }
    const std::uint64_t trimmed = prng.below(stream.count() + 1);
    Garbage garbage;
    stream.trim(0, trimmed, garbage);
    model.erase(model.begin(), std::next(model.begin(), static_cast<std::ptrdiff_t>(trimmed)));
    std::uint64_t weight = 0;
    for (const auto& [id, value] : model) {
      weight += kSlotBytes + kIdBytes + 2 + value.size();
      std::string found;
      stream.find_entry(id).value().fields.visit(
          [&](std::string_view, std::string_view text) { found = text; });
      ASSERT_EQ(found, value);
    }
    EXPECT_EQ(stream.weight_of_entries(), weight);
    EXPECT_EQ(built_from<Stream>(pieces_of(stream, 3000)).value().digest(), stream.digest());
  }
}

// Sums the digests and sizes that the cells have in the unpacked format of release 0.4.0.
struct PlainSums {
  void add(const NewCell& plain) {
    digest += plain.cell().digest();
    weight += kSlotBytes + plain.cell().weight();
  }
  std::uint64_t digest = 0;
  std::uint64_t weight = 0;
};

std::uint64_t checksum_of_numbers(const std::vector<std::uint64_t>& numbers) {
  return checksum({reinterpret_cast<const char*>(numbers.data()), 8 * numbers.size()});
}

void expect_plain_sums(const Hash& hash, const std::map<std::string, std::string>& model) {
  PlainSums sums;
  for (const auto& [name, value] : model) {
    const PackedText packed(value);
    const std::string head(1, static_cast<char>(4 * name.size() + (packed.is_number() ? 1 : 0)));
    sums.add(NewCell({HashPosition(name).bytes(), head, name}, packed.bytes()));
    ASSERT_EQ(hash.find(name).value().value.view(), value);
  }
  EXPECT_EQ(hash.digest(), sums.digest);
  EXPECT_EQ(hash.weight(), sums.weight);
  std::vector<std::uint64_t> positions;
  hash.visit(0, hash.count(), [&](const Hash::Field& field) {
    positions.push_back(HashPosition(field.name).number());
  });
  EXPECT_TRUE(std::ranges::is_sorted(positions));
}

TEST(PackedCells, HashThatGrowsAndShrinks_HasTheOrderDigestAndWeightOfThePlainForm) {
  Prng prng(4);
  Hash hash;
  std::map<std::string, std::string> model;
  for (const std::size_t size : {129, 400, 513, 2000, 300, 2, 600, 100}) {
    while (model.size() < size) {
      const std::string name = edge_text(prng) + std::string(prng.below(20), 'n');
      model[name] = size > 513 && prng.below(20) == 0 ? std::string(600, 'v') : edge_text(prng);
      hash.set(name, model[name]);
      if (prng.below(9) > 0) continue;
      hash.set_expiry(name, 5);
      hash.set_expiry(name, 0);
    }
    const Hash before = hash.clone();
    const auto model_before = model;
    for (; model.size() > size; model.erase(model.begin())) hash.erase(model.begin()->first);
    expect_plain_sums(hash, model);
    expect_plain_sums(before, model_before);
    expect_plain_sums(built_from<Hash>(pieces_of(hash, 3000)).value(), model);
  }
}

TEST(PackedCells, PendingEntriesOfEdgeValues_HaveTheDigestAndWeightOfThePlainForm) {
  Prng prng(5);
  ConsumerGroup group;
  std::vector<std::string> names;
  PlainSums consumers;
  for (const std::size_t length : {0, 1, 8, 9, 9, 36, 480, 481, 70'000}) {
    const std::string& name = names.emplace_back(length, static_cast<char>('a' + names.size()));
    group.set_consumer({name});
    consumers.add(
        NewCell({}, std::string(OrderedNumber(length).view()) + name + std::string(16, '\0')));
  }
  std::map<StreamId, ConsumerGroup::Pending> model;
  for (int i = 1; i <= 1500; ++i) {
    const StreamId id{edge_number(prng), prng.below(2) * edge_number(prng)};
    model[id] = {id, names[prng.below(names.size())], edge_number(prng), edge_number(prng)};
    group.set_pending(model[id]);
    if (i != 20 && i % 500 != 0) continue;
    const std::string& gone = names[prng.below(names.size())];
    Garbage garbage;
    EXPECT_EQ(group.erase_consumer(gone, garbage),
              std::erase_if(model, [&](const auto& one) { return one.second.consumer == gone; }));
    group.set_consumer({gone});
    PlainSums sums;
    for (const auto& [at, pending] : model) {
      sums.add(NewCell(
          {OrderedNumber(at.ms).view(), OrderedNumber(at.seq).view(),
           OrderedNumber(pending.delivered_ms).view(), OrderedNumber(pending.deliveries).view()},
          pending.consumer));
    }
    EXPECT_EQ(group.weight(), consumers.weight + 2 * sums.weight);
    EXPECT_EQ(group.digest(), checksum_of_numbers({0, 0, 0, consumers.digest, sums.digest}));
  }
}

// Returns an empty stream whose table of shared field-name lists is full.
Stream stream_with_many_names() {
  Stream stream;
  for (std::uint64_t i = 1; i <= 100; ++i)
    stream.append({0, i}, std::vector<std::string_view>{"earlier" + std::to_string(i), "1"});
  Garbage garbage;
  stream.trim(0, stream.count(), garbage);
  return stream;
}

TEST(PackedCells, EntriesWithCommonNames_HaveTheDigestAndWeightOfThePlainForm) {
  Prng prng(6);
  const std::vector<std::size_t> lengths = {0, 9, 254, 255, 460, 470, 992, 993};
  Stream stream = stream_with_many_names();
  PlainSums sums;
  for (int i = 0; i < 1500; ++i) {
    const StreamId id{stream.last_id.ms + 1 + prng.below(1000), edge_number(prng)};
    const std::vector<std::string> words = {
        std::string(lengths[prng.below(lengths.size())], 'n'), edge_text(prng), "12",
        std::string(prng.below(3) == 0 ? lengths[prng.below(lengths.size())] : 1, 'v')};
    stream.append(id, std::vector<std::string_view>(words.begin(), words.end()));
    std::string fields(1, '\0');
    for (const std::string& word : words) Stream::pack(word, fields);
    sums.add(NewCell({OrderedNumber(id.ms).view(), OrderedNumber(id.seq).view()}, fields));
    std::vector<std::string> found;
    stream.find_entry(id).value().fields.visit([&](std::string_view name, std::string_view value) {
      found.insert(found.end(), {std::string(name), std::string(value)});
    });
    ASSERT_EQ(found, words);
    ASSERT_EQ(stream.weight_of_entries(), sums.weight);
    ASSERT_EQ(stream.bytes_of(stream.count() - 1, 1), 8 + fields.size());
  }
  const Inner& root = as_inner(*stream.root());
  for (std::size_t i = 0; i < root.size; ++i) sums.digest -= root.children[i].sum.digest;
  EXPECT_EQ(sums.digest, 0u);
  EXPECT_EQ(built_from<Stream>(pieces_of(stream, 3000)).value().digest(), stream.digest());
}

TEST(PackedCells, FieldsPendingEntriesAndLateNames_TakeLittleMemory) {
  Hash hash;
  for (int i = 0; i < 500; ++i) hash.set("field:" + std::to_string(100 + i), "1234567");
  EXPECT_LE(hash.bytes(), 17 * hash.count());
  Stream stream = stream_with_many_names();
  ConsumerGroup group;
  const std::string consumer(36, 'c');
  group.set_consumer({consumer});
  for (std::uint64_t ms = 1'700'000'000'000; stream.count() < 3000; ++ms) {
    stream.append({ms, 0},
                  std::vector<std::string_view>{"sensor_number", "123", "temperature", "45678"});
    group.set_pending({{ms, 0}, consumer, ms + 20, 1});
  }
  EXPECT_LE(stream.bytes(), 22 * stream.count());
  EXPECT_LE(built_from<Stream>(pieces_of(stream, 3000)).value().bytes(), 22 * stream.count());
  EXPECT_LE(group.bytes(), 42 * group.pending());
}

TEST(PackedCells, Numbers_TakeLittleMemory) {
  SortedSet set;
  for (int i = 0; i < 20; ++i) set.set(std::to_string(1'000'000 + i), 1'700'000'000 + i);
  EXPECT_LE(set.bytes(), 12 * set.count());
  Stream stream;
  for (std::uint64_t i = 0; i < 3000; ++i) {
    stream.append({1'700'000'000'000 + i, 0},
                  std::vector<std::string_view>{"sensor", "123", "value", "45678"});
  }
  EXPECT_LE(stream.bytes(), 17 * stream.count());
}

}  // namespace
}  // namespace holdfast::collection
