#include "storage/snapshot/compression.hpp"

#include <gtest/gtest.h>

#include <string>

#include "base/prng.hpp"

namespace holdfast::storage {
namespace {

TEST(Compressor, TextAfterMuchNoise_IsSoonCompressedAgain) {
  Prng prng(1);
  std::string noise;
  std::string text;
  while (noise.size() < 4096) noise += static_cast<char>(prng.next());
  while (text.size() < 4096) text += "the name of user " + std::to_string(text.size());
  Compressor compressor;
  const auto count_halved = [&](const std::string& piece, int times) {
    int halved = 0;
    for (int i = 0; i < times; ++i) {
      std::string out;
      compressor.append(out, piece);
      EXPECT_EQ(decompress(out, piece.size()), piece);
      halved += out.size() < piece.size() / 2 ? 1 : 0;
    }
    return halved;
  };
  EXPECT_EQ(count_halved(noise, 10), 0);
  EXPECT_EQ(count_halved(text, 10), 10);
  EXPECT_EQ(count_halved(noise, 100), 0);
  EXPECT_LT(count_halved(text, 8), 8);
  EXPECT_EQ(count_halved(text, 10), 10);
}

}  // namespace
}  // namespace holdfast::storage
