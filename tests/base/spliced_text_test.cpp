#include "base/spliced_text.hpp"

#include <gtest/gtest.h>

#include <array>

#include "base/checksum.hpp"

namespace holdfast {
namespace {

TEST(SplicedText, PartsFromEachOffset_AreTheRest) {
  SplicedText bytes;
  bytes.splice("ab");
  bytes.text() += "cd";
  bytes.splice("e");
  bytes.splice("fg");
  bytes.text() += "h";
  const std::string all = "abcdefgh";
  ASSERT_EQ(bytes.size(), all.size());
  for (std::size_t offset = 0; offset <= all.size(); ++offset) {
    std::string rest;
    for (const std::string_view part : bytes.parts_from(offset)) {
      EXPECT_FALSE(part.empty());
      rest += part;
    }
    EXPECT_EQ(rest, all.substr(offset));
  }
  EXPECT_EQ(std::move(bytes).joined(), all);
}

// Tries every length, because XXH3 switches its algorithm by length and hashes long inputs in
// blocks.
TEST(ChecksumOfParts, OfAnyLength_IsThatOfTheWhole) {
  std::string all;
  for (std::size_t size = 0; size < 5000; ++size, all += static_cast<char>(size * 7)) {
    const std::string_view view = all;
    const std::array parts{view.substr(0, size / 3), view.substr(size / 3)};
    ASSERT_EQ(checksum_of_parts(parts, size), checksum(all, size)) << size;
  }
}

}  // namespace
}  // namespace holdfast
