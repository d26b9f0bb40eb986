#include "search/table_sums.hpp"

#include <algorithm>

#ifdef __x86_64__
#include <immintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#endif

namespace holdfast::search {
namespace {

// A kernel adds at most this many rows in one call, so that its sums fit into 16 bits.
constexpr std::size_t kRowsAtOnce = 512;
static_assert(kRowsAtOnce * 2 * kTableEntryMax <= UINT16_MAX);

using SumKernel = void (*)(std::span<const CodeRow> rows, const TablePair* tables,
                           const CodeRow* upcoming, TableSums& sums);

void add_rows_portably(std::span<const CodeRow> rows, const TablePair* tables,
                       const CodeRow* /*upcoming*/, TableSums& sums) {
  for (std::size_t row = 0; row < rows.size(); ++row) {
    for (std::size_t i = 0; i < kCodesInBlock; ++i)
      sums[i] += tables[row][0][rows[row][i] % 16] + tables[row][1][rows[row][i] / 16];
  }
}

#ifdef __x86_64__
// NOLINTBEGIN(portability-simd-intrinsics): no portable type has a lookup in a table of bytes.
[[gnu::target("avx2")]] __m256i look_up(const CodeRow& row, const TablePair& tables) {
  const auto* table = reinterpret_cast<const __m128i*>(tables.data());
  const __m256i codes = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(row.data()));
  const __m256i low = codes & _mm256_set1_epi8(15);
  const __m256i high = _mm256_srli_epi16(codes, 4) & _mm256_set1_epi8(15);
  return _mm256_add_epi8(
      _mm256_shuffle_epi8(_mm256_broadcastsi128_si256(_mm_loadu_si128(table)), low),
      _mm256_shuffle_epi8(_mm256_broadcastsi128_si256(_mm_loadu_si128(table + 1)), high));
}

[[gnu::target("avx2")]] void add_rows_by_avx2(std::span<const CodeRow> rows,
                                              const TablePair* tables, const CodeRow* upcoming,
                                              TableSums& sums) {
  // The sums of the first and the second 16 codes.
  __m256i front = _mm256_setzero_si256();
  __m256i back = _mm256_setzero_si256();
  for (std::size_t row = 0; row < rows.size(); row += 2) {
    __builtin_prefetch(upcoming + row, 0, 2);
    const __m256i bytes =
        _mm256_add_epi8(look_up(rows[row], tables[row]), look_up(rows[row + 1], tables[row + 1]));
    front = _mm256_add_epi16(front, _mm256_cvtepu8_epi16(_mm256_castsi256_si128(bytes)));
    back = _mm256_add_epi16(back, _mm256_cvtepu8_epi16(_mm256_extracti128_si256(bytes, 1)));
  }
  std::array<std::uint16_t, kCodesInBlock> words;
  _mm256_storeu_si256(reinterpret_cast<__m256i*>(words.data()), front);
  _mm256_storeu_si256(reinterpret_cast<__m256i*>(&words[16]), back);
  for (std::size_t i = 0; i < kCodesInBlock; ++i) sums[i] += words[i];
}
// NOLINTEND(portability-simd-intrinsics)
#elif defined(__aarch64__)
uint8x16_t look_up(const std::uint8_t* half_row, const TablePair& tables) {
  const uint8x16_t codes = vld1q_u8(half_row);
  return vqtbl1q_u8(vld1q_u8(tables[0].data()), codes & 15) +
         vqtbl1q_u8(vld1q_u8(tables[1].data()), codes >> 4);
}

void add_rows_by_neon(std::span<const CodeRow> rows, const TablePair* tables,
                      const CodeRow* upcoming, TableSums& sums) {
  uint16x8_t eights[4] = {};  // each has the sums of eight codes
  for (std::size_t row = 0; row < rows.size(); row += 2) {
    __builtin_prefetch(upcoming + row, 0, 2);
#pragma GCC unroll 2
    for (std::size_t half = 0; half < 2; ++half) {
      const uint8x16_t bytes = look_up(&rows[row][16 * half], tables[row]) +
                               look_up(&rows[row + 1][16 * half], tables[row + 1]);
      eights[2 * half] = vaddw_u8(eights[2 * half], vget_low_u8(bytes));
      eights[2 * half + 1] = vaddw_high_u8(eights[2 * half + 1], bytes);
    }
  }
  std::array<std::uint16_t, kCodesInBlock> words;
  for (std::size_t i = 0; i < 4; ++i) vst1q_u16(&words[8 * i], eights[i]);
  for (std::size_t i = 0; i < kCodesInBlock; ++i) sums[i] += words[i];
}
#endif

SumKernel best_sum_kernel() {
#ifdef __x86_64__
  if (__builtin_cpu_supports("avx2")) return &add_rows_by_avx2;
#elif defined(__aarch64__)
  return &add_rows_by_neon;  // every arm64 processor has NEON
#endif
  return &add_rows_portably;
}

}  // namespace

TableSums table_sums(std::span<const CodeRow> rows, const TablePair* tables,
                     const CodeRow* upcoming, Distances::Instructions instructions) {
  const SumKernel add_rows =
      instructions == Distances::Instructions::kBest ? best_sum_kernel() : &add_rows_portably;
  TableSums sums{};
  for (std::size_t at = 0; at < rows.size(); at += kRowsAtOnce) {
    add_rows(rows.subspan(at, std::min(kRowsAtOnce, rows.size() - at)), tables + at, upcoming + at,
             sums);
  }
  return sums;
}

}  // namespace holdfast::search
