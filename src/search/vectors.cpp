#include "search/vectors.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstring>
#include <utility>

namespace holdfast::search {
namespace {

constexpr std::size_t kLanes = 16;

// The kLanes partial sums of a distance computation, held in SIMD registers of kWidth bytes.
template <class Element, Metric kMetric, std::size_t kWidth>
struct Lanes {
  typedef Element Register __attribute__((vector_size(kWidth)));
  static constexpr std::size_t kBytes = kLanes * sizeof(Element);
  static constexpr std::size_t kRegisters = kBytes / kWidth;

  [[gnu::always_inline]] void add(const char* a, const char* b) {
#pragma GCC unroll 8
    for (std::size_t i = 0; i < kRegisters; ++i) {
      Register x;
      Register y;
      std::memcpy(&x, a + i * kWidth, kWidth);
      std::memcpy(&y, b + i * kWidth, kWidth);
      if constexpr (kMetric == Metric::kL2) {
        main[i] += (x - y) * (x - y);
      } else {
        main[i] += x * y;
      }
      if constexpr (kMetric == Metric::kCosine) squares[i] += y * y;
    }
  }

  // Returns the sum of all lanes. It repeatedly adds the upper half of the lanes to the lower half,
  // so the order of the additions, and thus the rounding, is the same for every register width.
  [[gnu::always_inline]] static double total(Register* sums) {
#pragma GCC unroll 8
    for (std::size_t i = kRegisters - 1; i > 0; --i) sums[i - std::bit_floor(i)] += sums[i];
    const Register sum = sums[0];
    Element lanes[kWidth / sizeof(Element)];
    std::memcpy(lanes, &sum, kWidth);
#pragma GCC unroll 8
    for (std::size_t i = std::size(lanes) - 1; i > 0; --i) lanes[i - std::bit_floor(i)] += lanes[i];
    return lanes[0];
  }

  [[gnu::always_inline]] Distances::Sums run(const char* a, const char* b, std::size_t bytes,
                                             const char* upcoming) {
    std::size_t at = 0;
    for (; at + kBytes <= bytes; at += kBytes) {
      for (std::size_t line = 0; line < kBytes; line += 64)
        __builtin_prefetch(upcoming + at + line, 0, 2);
      add(a + at, b + at);
    }
    if (at < bytes) {
      std::array<char, kBytes> last_a{};
      std::array<char, kBytes> last_b{};
      std::memcpy(last_a.data(), a + at, bytes - at);
      std::memcpy(last_b.data(), b + at, bytes - at);
      add(last_a.data(), last_b.data());
    }
    return {total(main), total(squares)};
  }

  Register main[kRegisters] = {};
  Register squares[kRegisters] = {};
};

// The kernel for any processor. It uses 16-byte registers: SSE2 on x86-64, and NEON on arm64.
template <class Element, Metric kMetric>
Distances::Sums portable_sums(const char* a, const char* b, std::size_t bytes,
                              const char* upcoming) {
  return Lanes<Element, kMetric, 16>().run(a, b, bytes, upcoming);
}

#ifdef __x86_64__
template <class Element, Metric kMetric>
[[gnu::target("avx2")]] Distances::Sums avx2_sums(const char* a, const char* b, std::size_t bytes,
                                                  const char* upcoming) {
  return Lanes<Element, kMetric, 32>().run(a, b, bytes, upcoming);
}
#endif

template <Metric kMetric>
Distances::Kernel kernel_for(bool is_double,
                             [[maybe_unused]] Distances::Instructions instructions) {
#ifdef __x86_64__
  if (instructions == Distances::Instructions::kBest && __builtin_cpu_supports("avx2"))
    return is_double ? &avx2_sums<double, kMetric> : &avx2_sums<float, kMetric>;
#endif
  return is_double ? &portable_sums<double, kMetric> : &portable_sums<float, kMetric>;
}

Distances::Kernel choose_kernel(const VectorFormat& format, Distances::Instructions instructions) {
  switch (format.metric) {
    case Metric::kCosine:
      return kernel_for<Metric::kCosine>(format.is_double, instructions);
    case Metric::kInnerProduct:
      return kernel_for<Metric::kInnerProduct>(format.is_double, instructions);
    case Metric::kL2:
      return kernel_for<Metric::kL2>(format.is_double, instructions);
  }
  std::unreachable();
}

// Computes the cosine for vectors whose squares might overflow or underflow. This slow path scales
// each vector by its largest element first.
double scaled_cosine(const VectorFormat& format, const char* a, const char* b) {
  double a_max = 0;
  double b_max = 0;
  for (std::size_t i = 0; i < format.dimensions; ++i) {
    a_max = std::max(a_max, std::abs(element_at(format, a, i)));
    b_max = std::max(b_max, std::abs(element_at(format, b, i)));
  }
  if (a_max == 0 || b_max == 0) return 0;
  double products = 0;
  double a_squares = 0;
  double b_squares = 0;
  for (std::size_t i = 0; i < format.dimensions; ++i) {
    const double x = element_at(format, a, i) / a_max;
    const double y = element_at(format, b, i) / b_max;
    products += x * y;
    a_squares += x * x;
    b_squares += y * y;
  }
  return products / std::sqrt(a_squares * b_squares);
}

}  // namespace

Distances::Distances(const VectorFormat& format, std::string_view origin, Budget& budget,
                     Instructions instructions)
    : format_(format),
      origin_(origin),
      budget_(budget),
      kernel_(choose_kernel(format, instructions)),
      origin_squares_(
          kernel_(origin.begin(), origin.begin(), origin.size(), origin.begin()).squares) {}

double Distances::cosine(const Sums& sums, const char* other) const {
  const auto is_ordinary = [](double squares) { return squares > 1e-30 && squares < 1e30; };
  if (is_ordinary(origin_squares_) && is_ordinary(sums.squares))
    return sums.main / std::sqrt(origin_squares_ * sums.squares);
  if (sums.main == 0 && (origin_squares_ == 0) != (sums.squares == 0)) return 0;
  budget_.spend(format_.dimensions * price::kStep);
  return scaled_cosine(format_, origin_.begin(), other);
}

double Distances::to(std::string_view vectors, std::string_view upcoming) const {
  double nearest = HUGE_VAL;
  for (const char* other = vectors.begin(); other != vectors.end(); other += origin_.size()) {
    const Sums sums = kernel_(origin_.begin(), other, origin_.size(),
                              upcoming.empty() ? other : upcoming.begin());
    double distance = sums.main;
    if (format_.metric == Metric::kCosine) distance = std::clamp(cosine(sums, other), -1.0, 1.0);
    if (format_.metric != Metric::kL2)
      distance = format_.is_double ? 1 - distance : 1 - static_cast<float>(distance);
    if (distance < nearest) nearest = distance;
  }
  return nearest;
}

double element_at(const VectorFormat& format, const char* vector, std::size_t index) {
  const auto read = [&](auto element) -> double {
    std::memcpy(&element, vector + index * sizeof(element), sizeof(element));
    return element;
  };
  return format.is_double ? read(0.0) : read(0.0F);
}

bool is_finite(const VectorFormat& format, std::string_view vector) {
  for (std::size_t i = 0; i < format.dimensions; ++i) {
    if (!std::isfinite(element_at(format, vector.begin(), i))) return false;
  }
  return true;
}

}  // namespace holdfast::search
