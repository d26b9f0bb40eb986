#include "search/rotation.hpp"

#include <bit>
#include <cmath>
#include <span>

#include "base/prng.hpp"

namespace holdfast::search {
namespace {

constexpr std::size_t kRounds = 4;

// Replaces the two halves of `quads` by their sum and their difference, times `factor`.
void mix_halves(std::span<Quad> quads, float factor) {
  const std::size_t half = quads.size() / 2;
  for (std::size_t i = 0; i < half; ++i) {
    const Quad low = quads[i];
    const Quad high = quads[half + i];
    quads[i] = (low + high) * factor;
    quads[half + i] = (low - high) * factor;
  }
}

// Applies the Walsh-Hadamard transform, scaled so that it keeps lengths.
// REQUIRES: the size is a power of two.
void hadamard_transform(std::span<Quad> quads) {
  const float factor = 1 / std::sqrt(static_cast<float>(4 * quads.size()));
  for (Quad& x : quads) {
    x = __builtin_shufflevector(x, x, 1, 0, 3, 2) + x * Quad{1, -1, 1, -1};
    x = (__builtin_shufflevector(x, x, 2, 3, 0, 1) + x * Quad{1, 1, -1, -1}) * factor;
  }
  for (std::size_t width = 2; width <= quads.size(); width *= 2) {
    for (std::size_t at = 0; at < quads.size(); at += width)
      mix_halves(quads.subspan(at, width), 1);
  }
}

}  // namespace

float dot_product(const Point& a, const Point& b) {
  Quad sums[4] = {};
  for (std::size_t at = 0; at < a.size(); at += 4) {
#pragma GCC unroll 4
    for (std::size_t i = 0; i < 4; ++i) sums[i] += a[at + i] * b[at + i];
  }
  const Quad sum = (sums[0] + sums[1]) + (sums[2] + sums[3]);
  return (sum[0] + sum[1]) + (sum[2] + sum[3]);
}

Rotation::Rotation(std::size_t dimensions)
    : quads_((dimensions + 31) / 32 * 8), signs_(kRounds * quads_) {
  Prng random(dimensions);
  for (Quad& signs : signs_) {
    for (int i = 0; i < 4; ++i) signs[i] = random.below(2) == 0 ? 1 : -1;
  }
}

// The transform needs a power of two, so the rounds apply it to the front and to the back in turn.
// These two parts may hardly overlap, so each round also mixes the halves of the whole point.
void Rotation::apply(Point& point) const {
  const std::span<Quad> all(point);
  const std::size_t part = std::bit_floor(quads_);
  for (std::size_t round = 0; round < kRounds; ++round) {
    for (std::size_t i = 0; i < quads_; ++i) all[i] *= signs_[round * quads_ + i];
    hadamard_transform(round % 2 == 0 ? all.first(part) : all.last(part));
    if (part < quads_) mix_halves(all, std::sqrt(0.5F));
  }
}

}  // namespace holdfast::search
