#pragma once

#include <cstddef>
#include <vector>

namespace holdfast::search {

// Four coordinates in one SIMD register. SSE2 and NEON compute the same bits with it.
using Quad = float __attribute__((vector_size(16)));
// The coordinates of a vector, padded with zeros to a multiple of 32.
using Point = std::vector<Quad>;

// REQUIRES: both points have the same size.
float dot_product(const Point& a, const Point& b);

// A fixed pseudo-random rotation. It keeps lengths and angles, but spreads any vector evenly over
// all coordinates. It takes O(n log n), as it alternates random signs with Hadamard transforms
// (Ailon and Chazelle 2009).
class Rotation {
 public:
  explicit Rotation(std::size_t dimensions);

  std::size_t quads() const { return quads_; }  // the size of a Point
  void apply(Point& point) const;               // REQUIRES: point.size() == quads()

 private:
  std::size_t quads_;
  std::vector<Quad> signs_;  // a row of quads_ for each round
};

}  // namespace holdfast::search
