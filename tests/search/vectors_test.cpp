#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <cmath>

#include "base/prng.hpp"
#include "search/sample_index.hpp"
#include "search/vectors.hpp"

namespace holdfast::search {
namespace {

template <class Element>
double distance_between(const std::vector<Element>& a, const std::vector<Element>& b, Metric metric,
                        Distances::Instructions instructions = Distances::Instructions::kBest) {
  const VectorFormat format{static_cast<std::uint32_t>(a.size()), sizeof(Element) == 8, metric};
  Budget budget(Scope{});
  return Distances(format, {reinterpret_cast<const char*>(a.data()), format.bytes()}, budget,
                   instructions)
      .to({reinterpret_cast<const char*>(b.data()), format.bytes()});
}

// A scalar reference for the dot product. Rounding depends on the order of the additions, so the
// real code must use this same order on every CPU.
template <class Element>
Element plain_product(const std::vector<Element>& a, const std::vector<Element>& b) {
  std::array<Element, 16> lanes{};
  for (std::size_t i = 0; i < a.size(); ++i) lanes[i % 16] += a[i] * b[i];
  for (std::size_t half = 8; half > 0; half /= 2) {
    for (std::size_t i = 0; i < half; ++i) lanes[i] += lanes[i + half];
  }
  return lanes[0];
}

template <class Element>
void expect_plain_distances(std::size_t dimensions) {
  Prng random(dimensions);
  std::vector<Element> a;
  std::vector<Element> b;
  std::vector<Element> gap;
  for (std::size_t i = 0; i < dimensions; ++i) {
    for (auto* each : {&a, &b})
      each->push_back(static_cast<Element>(random.below(60'000)) / 9973 - 3);
    gap.push_back(a[i] - b[i]);
  }
  const double lengths = std::sqrt(double{plain_product(a, a)} * plain_product(b, b));
  const auto cosine = static_cast<Element>(plain_product(a, b) / lengths);
  for (const auto instructions :
       {Distances::Instructions::kBest, Distances::Instructions::kPortable}) {
    EXPECT_EQ(distance_between(a, b, Metric::kL2, instructions), plain_product(gap, gap));
    EXPECT_EQ(distance_between(a, b, Metric::kInnerProduct, instructions), 1 - plain_product(a, b));
    EXPECT_EQ(distance_between(a, b, Metric::kCosine, instructions), 1 - cosine);
  }
}

TEST(SearchVectors, AllInstructions_GiveTheSameBits) {
  for (const std::size_t dimensions : {2, 7, 15, 16, 17, 33, 100, 768, 1537}) {
    SCOPED_TRACE(dimensions);
    expect_plain_distances<float>(dimensions);
    expect_plain_distances<double>(dimensions);
  }
}

TEST(SearchVectors, ExtremeElements_NeverGiveNan) {
  EXPECT_EQ(distance_between<float>({0, 0}, {1, 2}, Metric::kCosine), 1);
  EXPECT_EQ(distance_between<float>({0, 0}, {0, 0}, Metric::kCosine), 1);
  EXPECT_EQ(distance_between<float>({1e30F, 0}, {-1e30F, 0}, Metric::kCosine), 2);
  EXPECT_EQ(distance_between<float>({1e-30F, 0}, {1e-30F, 0}, Metric::kCosine), 0);
  for (const Metric metric : {Metric::kCosine, Metric::kInnerProduct, Metric::kL2})
    EXPECT_EQ(distance_between<float>({1, 1}, {1, NAN}, metric), HUGE_VAL);
}

}  // namespace
}  // namespace holdfast::search
