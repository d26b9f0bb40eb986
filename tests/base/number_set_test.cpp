#include "base/number_set.hpp"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "base/prng.hpp"

namespace holdfast {
namespace {

std::string encoding_of(const NumberSet& set) {
  std::string bytes;
  Writer out(bytes);
  set.encode(out);
  return bytes;
}

TEST(NumberSet, RandomChanges_AgreeWithAPlainSet) {
  constexpr std::uint64_t kNumbers = 40;
  // The second base reaches the highest number, where a careless sum overflows.
  for (const std::uint64_t base : {std::uint64_t{0}, UINT64_MAX - kNumbers + 1}) {
    Prng random(base);
    NumberSet set;
    std::set<std::uint64_t> plain;
    for (int step = 0; step < 5000; ++step) {
      const std::uint64_t first = random.below(kNumbers);
      const std::uint64_t last = std::min(first + random.below(8), kNumbers - 1);
      const bool adds = random.below(2) == 0;
      if (adds) set.add({base + first, base + last});
      if (!adds) set.remove({base + first, base + last});
      for (std::uint64_t number = first; number <= last; ++number) {
        if (adds) plain.insert(number);
        if (!adds) plain.erase(number);
      }
      for (std::uint64_t number = 0; number < kNumbers; ++number)
        ASSERT_EQ(set.contains(base + number), plain.contains(number)) << "step " << step;
      const std::string bytes = encoding_of(set);
      Reader in(bytes);
      ASSERT_EQ(NumberSet::decode(in), set);
      ASSERT_TRUE(in.finished());
    }
  }
}

TEST(NumberSet, RunsThatTouchOrAreReversed_AreNotDecoded) {
  for (const NumberSet::Run second : {NumberSet::Run{4, 5}, {2, 9}, {9, 8}}) {
    std::string bytes;
    Writer out(bytes);
    out.put(std::uint32_t{2});
    for (const std::uint64_t number :
         {std::uint64_t{1}, std::uint64_t{3}, second.first, second.last})
      out.put(number);
    Reader in(bytes);
    NumberSet::decode(in);
    EXPECT_FALSE(in.ok());
  }
}

}  // namespace
}  // namespace holdfast
