#include "kv/core/option_reader.hpp"

#include <gtest/gtest.h>

#include <array>

namespace holdfast::kv {
namespace {

TEST(OptionReader, OptionWithoutItsValue_IsNotTaken) {
  constexpr std::array<std::string_view, 2> kWords{"NX", "Count"};
  OptionReader in(kWords);
  bool nx = false;
  EXPECT_TRUE(in.set("nx", nx) && nx);
  EXPECT_FALSE(in.take("count", 1));
  EXPECT_EQ(in.finish(), syntax_error());
}

TEST(OptionReader, TwoErrors_TheFirstIsKept) {
  constexpr std::array<std::string_view, 3> kWords{"x", "0", "more"};
  OptionReader in(kWords);
  in.integer();
  in.integer("ERR too low", 1);
  EXPECT_FALSE(in.has_more());
  EXPECT_EQ(in.finish(), not_an_integer());
}

}  // namespace
}  // namespace holdfast::kv
