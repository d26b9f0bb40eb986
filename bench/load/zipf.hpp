#pragma once

#include <cmath>
#include <cstdint>

#include "base/prng.hpp"

namespace holdfast::bench {

// Returns a key below `keys` with the distribution of YCSB's ScrambledZipfianGenerator. It draws a
// rank among ten billion items by the method of Gray et al. (SIGMOD 1994), and hashes the rank to a
// key. So the most popular key gets 3.8 % of the draws, however many keys there are.
// REQUIRES: keys > 0.
inline std::uint64_t scrambled_zipf(Prng& prng, std::uint64_t keys) {
  constexpr double kItems = 1e10;
  constexpr double kTheta = 0.99;
  constexpr double kZeta = 26.46902820178302;  // the sum of 1 / i^kTheta over all items
  const double zeta_of_two = 1 + std::pow(0.5, kTheta);
  const double eta = (1 - std::pow(2 / kItems, 1 - kTheta)) / (1 - zeta_of_two / kZeta);

  const double uniform = std::ldexp(static_cast<double>(prng.next() >> 11), -53);
  std::uint64_t rank = uniform * kZeta < 1 ? 0 : 1;
  if (uniform * kZeta >= zeta_of_two)
    rank = static_cast<std::uint64_t>(kItems * std::pow(eta * uniform - eta + 1, 1 / (1 - kTheta)));
  // YCSB hashes with FNV. Any hash that scatters the ranks gives the same distribution.
  return Prng(rank).below(keys);
}

}  // namespace holdfast::bench
