#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "search/vectors.hpp"

// The inner loop of a scan of vector codes. Each half of a code's byte selects an entry in a table
// of 16 bytes, and the entries of one code are added up. A SIMD shuffle does that lookup for many
// codes at once (André, Kermarrec and Le Scouarnec 2015). All instruction sets give the same sums.

namespace holdfast::search {

inline constexpr std::size_t kCodesInBlock = 32;
// The largest entry of a table. The sum of four entries fits into a byte.
inline constexpr int kTableEntryMax = 62;

// The same byte of all codes in a block.
using CodeRow = std::array<std::uint8_t, kCodesInBlock>;
// The tables for the low and the high half of one byte.
using TablePair = std::array<std::array<std::uint8_t, 16>, 2>;
using TableSums = std::array<std::int32_t, kCodesInBlock>;

// Meanwhile prefetches as many rows from `upcoming` into the CPU cache.
// REQUIRES: there is a pair of tables for each row, and the number of rows is even.
TableSums table_sums(std::span<const CodeRow> rows, const TablePair* tables,
                     const CodeRow* upcoming,
                     Distances::Instructions instructions = Distances::Instructions::kBest);

}  // namespace holdfast::search
