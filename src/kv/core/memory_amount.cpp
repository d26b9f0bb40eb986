#include "kv/core/memory_amount.hpp"

#include <array>
#include <charconv>
#include <cmath>
#include <string>

#include "base/integer.hpp"
#include "base/text_file.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {
namespace {

std::optional<std::uint64_t> bytes_of_unit(std::string_view unit) {
  constexpr std::array<std::uint64_t, 4> kDecimal{1000, 1'000'000, 1'000'000'000,
                                                  1'000'000'000'000};
  if (unit.empty() || unit == "b") return 1;
  const std::size_t at = std::string_view("kmgt").find(unit.front());
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view rest = unit.substr(1);
  if (rest.empty()) return kDecimal[at];
  if (rest == "b" || rest == "i" || rest == "ib") return std::uint64_t{1024} << (10 * at);
  return std::nullopt;
}

}  // namespace

std::optional<std::uint64_t> parse_memory(std::string_view text) {
  const std::size_t unit_at = text.find_last_of("0123456789") + 1;
  const std::string_view digits = text.substr(0, unit_at);
  const auto unit = bytes_of_unit(lower_case(without_edge_blanks(text.substr(unit_at))));
  if (!unit || digits.starts_with('-')) return std::nullopt;
  if (const auto whole = parse_unsigned<std::uint64_t>(digits)) {
    return *whole <= UINT64_MAX / *unit ? std::optional(*whole * *unit) : std::nullopt;
  }
  double number = 0;
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), number);
  const double bytes = std::round(number * static_cast<double>(*unit));
  if (error != std::errc() || end != digits.end() || !(bytes < 0x1p64)) return std::nullopt;
  // A plain number of bytes must be whole: "1.5" probably lacks its unit. "1.000" is rejected too,
  // because its dot may be a thousands separator.
  if (*unit == 1 && (bytes != number || digits.ends_with(".000"))) return std::nullopt;
  return static_cast<std::uint64_t>(bytes);
}

}  // namespace holdfast::kv
