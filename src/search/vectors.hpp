#pragma once

#include <cstddef>
#include <string_view>

#include "search/budget.hpp"
#include "search/definition.hpp"

namespace holdfast::search {

// Computes distances from the vector `origin`. Sums are accumulated in 16 SIMD lanes, which are
// added in a fixed order, without fused multiply-add. So every processor gets the same result.
class Distances {
 public:
  enum class Instructions : bool { kBest, kPortable };

  // REQUIRES: `origin` has format.bytes() bytes, and outlives this object.
  // The caller charges `budget` for the normal cost of each distance. This class only adds the cost
  // of its slow path, for vectors of extremely large or small magnitude.
  Distances(const VectorFormat& format, std::string_view origin, Budget& budget,
            Instructions instructions = Instructions::kBest);

  // Returns the distance to the nearest of the concatenated `vectors`, never NaN. Meanwhile it
  // prefetches `upcoming` into the CPU cache.
  double to(std::string_view vectors, std::string_view upcoming = {}) const;

  struct Sums {
    double main;     // the dot product, or for L2 the sum of the squared differences
    double squares;  // the squared norm of the second vector; only for the cosine metric
  };
  using Kernel = Sums (*)(const char* a, const char* b, std::size_t bytes, const char* upcoming);

 private:
  double cosine(const Sums& sums, const char* other) const;

  VectorFormat format_;
  std::string_view origin_;
  Budget& budget_;
  Kernel kernel_;
  double origin_squares_;
};

double element_at(const VectorFormat& format, const char* vector, std::size_t index);
// Whether no element is infinite or NaN.
bool is_finite(const VectorFormat& format, std::string_view vector);

}  // namespace holdfast::search
