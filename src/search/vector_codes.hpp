#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "search/definition.hpp"
#include "search/rotation.hpp"
#include "search/table_sums.hpp"

// Codes with one bit for each dimension of a vector (RaBitQ; Gao and Long 2024). A code yields a
// lower bound on the vector's distance from a query, so a search can skip most vectors without
// reading them. docs/internals/search.md derives the bound.

namespace holdfast::search {

// Turns the vectors of one field, and its queries, into rotated points.
class VectorSpace {
 public:
  explicit VectorSpace(const VectorFormat& format)
      : format_(format), rotation_(format.dimensions) {}

  Metric metric() const { return format_.metric; }
  // For the cosine metric, the point has the length 1. Returns nullopt if `vectors` is not exactly
  // one vector, or if its length is too extreme for arithmetic with floats.
  std::optional<Point> point_of(std::string_view vectors) const;

 private:
  VectorFormat format_;
  Rotation rotation_;
};

// The codes of kCodesInBlock documents. A code describes the residual, which is the document's
// point minus the block's centre. Any centre gives valid bounds, and a near one gives tight bounds.
class CodeBlock {
 public:
  using Floats = std::array<float, kCodesInBlock>;

  CodeBlock() = default;
  // Makes a block in which no document has a vector.
  explicit CodeBlock(std::shared_ptr<const Point> centre);

  void set_code(std::size_t position, Point point, Metric metric);
  // Says that the document has no vector. Its bound is then infinity.
  void set_absent(std::size_t position);
  // Says that the document's vectors have no code. Its bound is then minus infinity.
  void set_uncoded(std::size_t position);

  const Point* centre() const { return centre_.get(); }
  std::size_t bytes() const { return sizeof(CodeBlock) + rows_.size() * sizeof(CodeRow); }

 private:
  friend class DistanceBounds;

  std::shared_ptr<const Point> centre_;
  std::vector<CodeRow> rows_;  // a bit is set where the residual is positive
  // For L2, the residual's squared length. Otherwise its product with the centre.
  Floats offsets_{};
  // A product with the residual is estimated as its scale times the product with its signs.
  Floats scales_{};
  // The standard deviation of that estimate, for a product with a vector of the length 1.
  Floats deviations_{};
};

// Computes lower bounds on the distances from one query to the vectors of blocks with one centre.
//
// A bound is the estimate minus kDeviations standard deviations, so it is wrong with a probability
// of about one in three million. For COSINE and L2, it is never wrong for the query's own
// vector.
class DistanceBounds {
 public:
  static constexpr float kDeviations = 5;

  DistanceBounds(Point query, const Point& centre, Metric metric);

  // Meanwhile prefetches `upcoming` into the CPU cache.
  // REQUIRES: `block` has this object's centre, and `upcoming` belongs to the same field.
  CodeBlock::Floats of(const CodeBlock& block, const CodeBlock& upcoming) const;

 private:
  // Fills `tables_`, and returns the value of one unit of their entries.
  float fill_tables(const Point& residual);

  std::vector<TablePair> tables_;
  // The coefficients of the bound; see of().
  float constant_ = 0;
  float per_offset_ = 0;
  float per_scale_ = 0;
  float per_scaled_sum_ = 0;
  float per_deviation_ = 0;
};

}  // namespace holdfast::search
