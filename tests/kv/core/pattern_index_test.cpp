#include "kv/core/pattern_index.hpp"

#include <gtest/gtest.h>

#include "base/prng.hpp"

namespace holdfast::kv {
namespace {

TEST(PatternIndex, RandomPatterns_MatchAsEachDoesAlone) {
  Prng prng(1);
  const auto word = [&](std::string_view letters) {
    std::string text(prng.below(7), 'a');
    for (char& letter : text) letter = letters.at(prng.below(letters.size()));
    return text;
  };
  PatternIndex index;
  std::map<std::string, Glob> patterns;
  for (int round = 0; round < 600; ++round) {
    const std::string pattern = word("aabbcc***?[]^\\");
    if (patterns.erase(pattern) > 0) {
      index.remove(pattern);
    } else {
      patterns.emplace(pattern, Glob::parse(pattern, Case::kExact).value());
      index.add(pattern);
    }
    const std::string text = word("aabbcc*");
    std::vector<std::string_view> expected;
    for (const auto& [name, glob] : patterns) {
      if (glob.matches(text)) expected.emplace_back(name);
    }
    ASSERT_EQ(index.matching(text), expected) << text;
  }
}

}  // namespace
}  // namespace holdfast::kv
