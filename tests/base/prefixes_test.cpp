#include "base/prefixes.hpp"

#include <gtest/gtest.h>

#include <map>
#include <ranges>
#include <string>
#include <vector>

#include "base/prng.hpp"

namespace holdfast {
namespace {

TEST(Prefixes, RandomKeys_AreThoseThatAPlainSearchFindsLongestFirst) {
  Prng prng(1);
  const auto word = [&](std::uint64_t length_max) {
    std::string text(prng.below(length_max + 1), 'a');
    for (char& letter : text) letter = std::string_view("ab\xff").at(prng.below(3));
    return text;
  };
  std::map<std::string, int, std::less<>> map;
  for (int round = 0; round < 400; ++round) {
    if (round % 10 == 9) map[word(4)] = round;
    const std::string text = word(6);
    std::vector<std::string> found, expected;
    for_each_prefix_of(text, map, [&](const auto& element) {
      found.push_back(element.first);
      return true;
    });
    for (const auto& [key, number] : map | std::views::reverse) {
      if (text.starts_with(key)) expected.push_back(key);
    }
    ASSERT_EQ(found, expected) << text;
  }
}

}  // namespace
}  // namespace holdfast
