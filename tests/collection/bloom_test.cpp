#include "collection/bloom.hpp"

#include <gtest/gtest.h>

#include <map>

#include "collection/pieces.hpp"

namespace holdfast::collection {
namespace {

Bloom grown_filter(std::uint64_t capacity, int items) {
  Bloom filter(2, true);
  EXPECT_TRUE(filter.add_layer(Bloom::LayerSize::of(capacity, 0.005)));
  for (int item = 0; item < items; ++item) {
    EXPECT_TRUE(filter.room() > 0 || filter.add_layer(filter.next_layer()));
    filter.add(Bloom::Item(std::to_string(item)));
  }
  return filter;
}

int known_numbers(const Bloom& filter, int begin, int end) {
  std::uint64_t probes = 0;
  int known = 0;
  for (int item = begin; item < end; ++item)
    known += filter.contains(Bloom::Item(std::to_string(item)), probes) ? 1 : 0;
  return known;
}

TEST(BitPages, RandomWords_AreKeptAtEachHeightOfTheTree) {
  Prng prng(1);
  for (const std::uint64_t words : {1U, 511U, 512U, 32 * 511U, 32 * 511U + 1, 1024 * 511U + 1}) {
    BitPages pages(words), written(words);
    std::map<std::uint64_t, std::uint64_t> model;
    for (int step = 0; step < 100; ++step) {
      const std::uint64_t index = step == 0 ? words - 1 : prng.below(words);
      ASSERT_EQ(pages.word(index), model[index]);
      model[index] = prng.next();
      pages.set_word(index, model[index]);
    }
    for (const auto& [index, word] : model) {
      ASSERT_EQ(pages.word(index), word);
      const std::string_view bytes(reinterpret_cast<const char*>(&word), sizeof word);
      written.write(8 * index + 3, bytes.substr(3));
      written.write(8 * index, bytes.substr(0, 3));
    }
    EXPECT_EQ(written.digest(), pages.digest()) << words;
  }
}

TEST(BitPages, ChangeOfACopy_CopiesOnePage) {
  BitPages original(100 * BitPages::kPageWords);
  original.allocate();
  BitPages copy = original;
  copy.set_word(40 * BitPages::kPageWords, 1);
  EXPECT_EQ(original.word(40 * BitPages::kPageWords), 0U);
  EXPECT_NE(copy.digest(), original.digest());
  for (std::uint64_t page = 0; page < copy.pages(); ++page)
    EXPECT_EQ(copy.shares_page(original, page), page != 40) << page;
}

// Returns whether the page has an overlay: a separate list of bits that were set while the page was
// shared. BitPages::page() uses the caller's buffer only in that case.
bool has_overlay(const BitPages& pages, std::uint64_t page) {
  BitPages::PageBuffer buffer;
  return static_cast<const void*>(pages.page(page, buffer).data()) == buffer.data();
}

TEST(BitPages, BitsInASharedPage_AreListedUntilThePageIsFreeOrHalfFull) {
  BitPages pages(2 * BitPages::kPageWords);
  pages.allocate();
  std::optional<BitPages> undo = pages;
  pages.set_word(0, 0b101);
  for (std::uint64_t at = 0; at < 100; ++at) pages.set_word(BitPages::kPageWords + at, UINT64_MAX);
  EXPECT_TRUE(has_overlay(pages, 0));
  EXPECT_FALSE(has_overlay(pages, 1));
  undo.reset();
  undo = pages;
  EXPECT_FALSE(has_overlay(pages, 0));
  EXPECT_EQ(undo->word(0), 0b101U);
}

TEST(BitPages, CopiesThatComeAndGo_KeepTheirOwnBits) {
  using Version = std::pair<BitPages, std::vector<std::uint64_t>>;
  Prng prng(1);
  for (const std::uint64_t words : {3U, 600U, 33 * 511U}) {
    std::vector<Version> versions(4, {BitPages(words), std::vector<std::uint64_t>(words)});
    for (int step = 0; step < 8000; ++step) {
      auto& [pages, model] = versions[prng.below(8) == 0 ? prng.below(4) : 0];
      const std::uint64_t index = prng.below(words);
      ASSERT_EQ(pages.word(index), model[index]);
      model[index] = prng.below(50) == 0 ? 0 : model[index] | std::uint64_t{1} << prng.below(64);
      pages.set_word(index, model[index]);
      if (prng.below(100) == 0) versions[1 + prng.below(3)] = Version(versions[0]);
      if (prng.below(100) == 0)
        versions[1 + prng.below(3)] = {BitPages(words), std::vector<std::uint64_t>(words)};
    }
    for (const auto& [pages, model] : versions) {
      BitPages plain(words);
      plain.write(0, {reinterpret_cast<const char*>(model.data()), 8 * words});
      EXPECT_EQ(pages.digest(), plain.digest());
      BitPages::PageBuffer one, other;
      for (std::uint64_t page = 0; page < pages.pages(); ++page)
        ASSERT_TRUE(pages.page(page, one) == plain.page(page, other)) << page;
    }
  }
}

TEST(BloomFilter, ThatHasGrown_ForgetsNothingAndKeepsItsErrorRate) {
  const Bloom filter = grown_filter(500, 7000);
  EXPECT_EQ(filter.count(), 4U);
  EXPECT_EQ(known_numbers(filter, 0, 7000), 7000);
  EXPECT_LE(known_numbers(filter, 7000, 17'000), 120);
}

TEST(BloomFilter, PiecesOfAnySize_GiveTheSameFilter) {
  const Bloom filter = grown_filter(2000, 3000);
  for (const std::size_t bytes : {0U, 13U, 4088U, 1U << 20}) {
    const auto pieces = pieces_of(filter, bytes);
    const Bloom built = built_from<Bloom>(pieces).value();
    EXPECT_EQ(built.digest(), filter.digest()) << bytes;
    EXPECT_EQ(known_numbers(built, 0, 3000), 3000);
    EXPECT_EQ(built_from<Bloom>({pieces[0]}).value().weight(), filter.weight());
  }
}

TEST(BloomFilter, DamagedPieces_AreRefusedOrGiveAUsableFilter) {
  Prng prng(2);
  build_from_damaged<Bloom>(pieces_of(grown_filter(10, 50), 40), 2000, prng,
                            [](const Bloom& built) {
                              if (built.count() == 0) return;
                              Bloom filter = built.clone();
                              filter.add(Bloom::Item("77"));
                              EXPECT_EQ(known_numbers(filter, 77, 78), 1);
                            });
}

}  // namespace
}  // namespace holdfast::collection
