#include "json/document.hpp"

#include <gtest/gtest.h>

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
