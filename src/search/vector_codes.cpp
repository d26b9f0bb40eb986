#include "search/vector_codes.hpp"

#include <algorithm>
#include <cfloat>
#include <cmath>
#include <cstring>
#include <utility>

namespace holdfast::search {
namespace {

// Between these lengths, squares and products neither overflow nor underflow as floats.
constexpr float kLengthMin = 1e-15F;
constexpr float kLengthMax = 1e15F;
// A table's entry for the value zero.
constexpr int kZeroEntry = kTableEntryMax / 2;

float length_of(const Point& point) {
  return std::sqrt(dot_product(point, point));
}

float sum_of_magnitudes(Quad x) {
  return (std::abs(x[0]) + std::abs(x[1])) + (std::abs(x[2]) + std::abs(x[3]));
}

// Returns four bits, which say which of the coordinates are positive.
int signs_of(Quad x) {
  using Bits = std::int32_t __attribute__((vector_size(16)));
  const Bits bits = (x > 0) & Bits{1, 2, 4, 8};
  return (bits[0] | bits[1]) | (bits[2] | bits[3]);
}

void subtract(Point& point, const Point& other, float factor = 1) {
  for (std::size_t i = 0; i < point.size(); ++i) point[i] -= other[i] * factor;
}

}  // namespace

std::optional<Point> VectorSpace::point_of(std::string_view vectors) const {
  if (vectors.size() != format_.bytes()) return std::nullopt;
  Point point(rotation_.quads());
  if (format_.is_double) {
    for (std::size_t i = 0; i < format_.dimensions; ++i)
      point[i / 4][i % 4] = static_cast<float>(element_at(format_, vectors.begin(), i));
  } else {
    std::memcpy(point.data(), vectors.data(), vectors.size());
  }
  const float length = length_of(point);
  if (std::isnan(length) || length > kLengthMax) return std::nullopt;
  if (metric() == Metric::kCosine) {
    if (length < kLengthMin) return std::nullopt;
    for (Quad& x : point) x *= 1 / length;
  }
  rotation_.apply(point);
  return point;
}

CodeBlock::CodeBlock(std::shared_ptr<const Point> centre)
    : centre_(std::move(centre)), rows_(centre_->size() / 2) {
  deviations_.fill(-HUGE_VALF);
}

void CodeBlock::set_code(std::size_t position, Point point, Metric metric) {
  Point& residual = point;
  subtract(residual, *centre_);
  float magnitudes = 0;
  for (std::size_t row = 0; row < rows_.size(); ++row) {
    const Quad low = residual[2 * row];
    const Quad high = residual[2 * row + 1];
    rows_[row][position] = static_cast<std::uint8_t>(signs_of(low) + 16 * signs_of(high));
    magnitudes += sum_of_magnitudes(low) + sum_of_magnitudes(high);
  }
  const float squares = dot_product(residual, residual);
  const auto dimensions = static_cast<float>(4 * residual.size());
  const float scale = squares < kLengthMin * kLengthMin ? 0 : squares / magnitudes;
  const float variance = (scale * scale * dimensions - squares) / (dimensions - 1);
  offsets_[position] = metric == Metric::kL2 ? squares : dot_product(residual, *centre_);
  scales_[position] = scale;
  // The deviation is usually 0.6 times the scale. DistanceBounds relies on the two lower limits.
  deviations_[position] = std::max({std::sqrt(std::max(variance, 0.0F)), scale / 2, kLengthMin});
}

void CodeBlock::set_absent(std::size_t position) {
  deviations_[position] = -HUGE_VALF;
}

void CodeBlock::set_uncoded(std::size_t position) {
  deviations_[position] = HUGE_VALF;
}

// With the centre c, the stored vector c + r, and the query q = share * c + u:
//
//   L2:          distance = u.u + r.r - 2 u.r,  with share = 1
//   COSINE, IP:  distance = 1 - q.c - share * c.r - u.r
//
// Only u.r is estimated, with an error that grows with the length of u. Queries for IP may have any
// length, so there the share is chosen to make u shortest.
DistanceBounds::DistanceBounds(Point query, const Point& centre, Metric metric) {
  const bool is_l2 = metric == Metric::kL2;
  const float query_length = length_of(query);
  const float centre_length = length_of(centre);
  const float on_centre = dot_product(query, centre);
  const bool is_projected = metric == Metric::kInnerProduct && centre_length > kLengthMin;
  const float share = is_projected ? on_centre / (centre_length * centre_length) : 1;
  Point& residual = query;
  subtract(residual, centre, share);
  const float length = length_of(residual);
  const float unit = fill_tables(residual);

  // The tables are rounded. The rounding loss for the query's own signs is added back, so that a
  // vector equal to the query is never skipped.
  float lost = 0;
  for (std::size_t i = 0; i < residual.size(); ++i) {
    const int entry = tables_[i / 2][i % 2][signs_of(residual[i])];
    lost += sum_of_magnitudes(residual[i]) - unit * static_cast<float>(entry - kZeroEntry);
  }
  const auto dimensions = static_cast<float>(4 * residual.size());
  const float factor = is_l2 ? 2 : 1;
  per_scaled_sum_ = factor * unit;
  per_scale_ = factor * (std::max(lost, 0.0F) - unit * kZeroEntry * dimensions / 4);
  // For other vectors, the rounding of the tables adds to the variance.
  per_deviation_ =
      factor * kDeviations * std::sqrt(length * length + unit * unit * dimensions / 12);

  // The bound also allows for the rounding of floats, here and in class Distances. That decides
  // between near duplicates. The length of r is at most 2 * sqrt(dimensions) times its deviation.
  const float rounding = (dimensions / 16 + 128) * FLT_EPSILON;
  const float slack = rounding * (query_length + std::abs(share) * centre_length);
  per_deviation_ += slack * 2 * std::sqrt(dimensions);
  per_offset_ = is_l2 ? 1 - rounding : -share;
  constant_ = is_l2 ? length * (length - slack) - kLengthMin * kLengthMin
                    : 1 - on_centre - rounding - slack * centre_length;
}

// Each table serves four coordinates. For each choice of their signs, it has their signed sum.
float DistanceBounds::fill_tables(const Point& residual) {
  float largest = 0;
  for (const Quad x : residual) largest = std::max(largest, sum_of_magnitudes(x));
  const float unit = std::max(largest / kZeroEntry, kLengthMin);
  tables_.resize(residual.size() / 2);
  for (std::size_t i = 0; i < residual.size(); ++i) {
    const Quad x = residual[i] * (1 / unit);
    const Quad low = x[0] * Quad{-1, 1, -1, 1} + x[1] * Quad{-1, -1, 1, 1};
    const Quad high = x[2] * Quad{-1, 1, -1, 1} + x[3] * Quad{-1, -1, 1, 1} + (kZeroEntry + 0.5F);
    for (std::size_t signs = 0; signs < 16; ++signs)
      tables_[i / 2][i % 2][signs] = static_cast<std::uint8_t>(low[signs % 4] + high[signs / 4]);
  }
  return unit;
}

CodeBlock::Floats DistanceBounds::of(const CodeBlock& block, const CodeBlock& upcoming) const {
  for (const auto* floats : {&upcoming.offsets_, &upcoming.scales_, &upcoming.deviations_}) {
    __builtin_prefetch(&(*floats)[kCodesInBlock / 2 - 1]);
    __builtin_prefetch(&floats->back());
  }
  const TableSums sums = table_sums(block.rows_, tables_.data(), upcoming.rows_.data());
  CodeBlock::Floats bounds;
  for (std::size_t i = 0; i < kCodesInBlock; ++i) {
    const float product =
        block.scales_[i] * (per_scaled_sum_ * static_cast<float>(sums[i]) + per_scale_);
    bounds[i] = constant_ + per_offset_ * block.offsets_[i] - product -
                per_deviation_ * block.deviations_[i];
  }
  return bounds;
}

}  // namespace holdfast::search
