#include "json/document.hpp"

#include <gtest/gtest.h>

#include "base/checksum.hpp"
#include "base/prng.hpp"
#include "collection/compaction.hpp"
#include "collection/tree.hpp"
#include "json/difference.hpp"
#include "json/edits.hpp"

namespace holdfast::json {
namespace {

std::string numbered_label(std::uint64_t number) {
  return std::string("\"m").append(std::to_string(number)) + "\":";
}

Document wide_object(std::uint32_t members) {
  std::string text(1, '{');
  for (std::uint32_t i = 0; i < members; ++i) text += numbered_label(i) + std::to_string(i) + ',';
  text.back() = '}';
  return Document::of(text);
}

TEST(JsonDocument, WideObject_FindsMembersByNameAndPlace) {
  const Document document = wide_object(10'000);
  EXPECT_EQ(document.root().size(), 10'000U);
  EXPECT_FALSE(document.root().member(numbered_label(10'000)));
  for (std::uint32_t i = 0; i < 10'000; i += 9) {
    ASSERT_EQ(document.root().member(numbered_label(i)).value().text(), std::to_string(i));
    ASSERT_EQ(document.root().child(i).value().label(), numbered_label(i));
  }
}

// The values are long, so that the tree which stores the text has three levels above its leaves.
TEST(JsonDocument, WideObjectAfterChanges_HasExactlyItsMembersInEachVersion) {
  const std::string filler = '"' + std::string(300, 'x') + '"';
  std::vector<bool> has(6000, true);
  std::string text(1, '{');
  for (std::size_t i = 0; i < has.size(); ++i) text += numbered_label(i) + filler + ',';
  text.back() = '}';
  const Document first = Document::of(text);
  ASSERT_EQ(first.blocks()->level, 3);
  Document document = first;
  Prng random(1);
  for (int step = 0; step < 300; ++step) {
    Edits edits(Document::kBytesMax);
    const Value neighbour =
        document.root().child(static_cast<std::uint32_t>(random.below(5000))).value();
    for (std::uint64_t left = random.below(12); left > 0; --left) {
      edits.insert_before(neighbour.next(static_cast<std::uint32_t>(left * left)).value(),
                          numbered_label(has.size()) + filler, 0);
      has.push_back(true);
    }
    edits.erase(neighbour, neighbour);
    has[std::stoul(neighbour.name().substr(1))] = false;
    document = edits.apply_to(document).value().document;
  }
  for (std::size_t i = 0; i < has.size(); ++i) {
    ASSERT_EQ(document.root().member(numbered_label(i)).has_value(), has[i]) << i;
    if (i % 7 != 0) continue;
    ASSERT_EQ(first.root().member(numbered_label(i)).has_value(), i < 6000) << i;
  }
}

TEST(JsonDocument, ObjectThatGrewInPieces_HasFiltersThatSkipNearlyAllBlocks) {
  const std::string text = wide_object(40'000).text();
  Document document;
  for (std::size_t at = 0; at < text.size(); at += 5000)
    ASSERT_TRUE(document.add_piece(std::string_view(text).substr(at, 5000)));
  ASSERT_EQ(document.blocks()->level, 2);
  std::size_t entered = 0;
  for (std::uint64_t missing = 50'000; missing < 51'000; ++missing) {
    for (const BlockRef& block : document.blocks()->children())
      entered += block->may_have(probes_for(checksum(numbered_label(missing)))) ? 1U : 0U;
  }
  EXPECT_LT(entered, 60 * document.blocks()->children().size());
}

TEST(JsonDocument, SearchInAWiderObject_CountsMoreWorkOnlyUnderOldRules) {
  const auto work_among = [](std::uint32_t members, Rules rules) {
    const Document document = wide_object(members);
    const WorkMeter meter;
    EXPECT_FALSE(document.root().member("\"none\":", rules));
    return meter.work();
  };
  EXPECT_EQ(work_among(10'000, {}), work_among(40'000, {}));
  EXPECT_GT(work_among(40'000, {.has_name_filters = false}), 2 * work_among(40'000, {}));
}

TEST(JsonDocument, ElementsOfEachDepth_EndWhereTheyShould) {
  std::vector<std::string> elements{"1"};
  std::string text = "[1";
  for (int depth = 1; depth < 120; ++depth) {
    std::string element(depth % 7 == 0 ? R"(["]]",[],)" : "[");
    text.append(",").append(elements.emplace_back(element.append(elements.back()).append("]")));
  }
  const Document document = Document::of(text + "]");
  ASSERT_EQ(document.root().size(), elements.size());
  for (std::uint32_t i = 0; i < elements.size(); ++i)
    ASSERT_EQ(document.root().child(i).value().text(), elements[i]);
}

TEST(JsonDocument, SmallChange_SharesNearlyEverything) {
  const Document before = wide_object(20'000);
  Edits edits(Document::kBytesMax);
  edits.replace(before.root().child(9000).value(), "true");
  const Edits::Result after = edits.apply_to(before).value();
  EXPECT_EQ(before.root().child(9000).value().text(), "9000");
  EXPECT_EQ(Difference(before, after.document).bytes_left(), 4U);
}

TEST(JsonDocument, MostMembersAreRemoved_MemoryFollows) {
  Document document = wide_object(3000);
  Prng random(1);
  for (std::uint32_t left = 3000; left > 500; left -= 5) {
    const Value first =
        document.root().child(static_cast<std::uint32_t>(random.below(left - 4))).value();
    Edits edits(Document::kBytesMax);
    edits.erase(first, first.next(4).value());
    document = edits.apply_to(document).value().document;
    ASSERT_LE(document.bytes(), document.weight() * 3 / 2);
  }
  EXPECT_EQ(document.root().size(), 500U);
}

TEST(JsonDocument, Pieces_GiveTheSameTextAndDigest) {
  const Document document = wide_object(5000);
  Document copy;
  std::uint64_t next = 0;
  do {
    std::string piece;
    next = document.put_piece(next, 777, piece);
    ASSERT_TRUE(copy.add_piece(piece));
  } while (next != 0);
  EXPECT_EQ(copy.text(), document.text());
  EXPECT_EQ(copy.digest(), document.digest());
  EXPECT_FALSE(copy.splice(copy.size(), 1, ""));
  EXPECT_TRUE(copy.splice(2, 1, "n"));
  EXPECT_NE(copy.digest(), document.digest());
}

TEST(JsonDocument, CompactionAndDisposal_GoInSteps) {
  Document document = wide_object(10'000);
  const std::string text = document.text();
  const collection::Compaction::IsSparse always = [](const void*) { return true; };
  std::uint64_t position = 0, steps = 0;
  do {
    collection::Compaction compaction(always, 10);
    compaction.begin_collection(position);
    document.compact(compaction);
    position = compaction.end_collection();
    ASSERT_LT(++steps, 100U);
  } while (position != 0);
  EXPECT_GT(steps, 5U);

  const Document kept = document.clone();
  ASSERT_TRUE(document.splice(50'000, 0, text));
  collection::Garbage garbage;
  document.discard(garbage);
  for (steps = 0; !garbage.empty(); ++steps) garbage.destroy_part(10);
  EXPECT_GT(steps, 5U);
  EXPECT_EQ(kept.text(), text);
}

}  // namespace
}  // namespace holdfast::json
