#pragma once

#include <cstddef>
#include <string_view>

#include "search/budget.hpp"
#include "search/definition.hpp"

namespace holdfast::search {

// Computes distances from one vector. Sums are made in 16 lanes, which are added in a fixed order,
// and without fused multiplications. So the result does not depend on the processor.
class Distances {
 public:
  enum class Instructions : bool { kBest, kPortable };

  // REQUIRES: `origin` has format.bytes(), and lives as long as this object. Only the extra work
  // for extremely long or short vectors is charged to `budget`.
  Distances(const VectorFormat& format, std::string_view origin, Budget& budget,
            Instructions instructions = Instructions::kBest);

  // Returns the distance to the nearest of several vectors that follow each other, and never NaN.
  // Meanwhile `upcoming` is loaded into the processor's cache.
  double to(std::string_view vectors, std::string_view upcoming = {}) const;

  struct Sums {
    double main;     // of the products, or of the squared differences
    double squares;  // of the second vector; only for the cosine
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

// Whether no element is infinite or NaN.
bool is_finite(const VectorFormat& format, std::string_view vector);

}  // namespace holdfast::search
