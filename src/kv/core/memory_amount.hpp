#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/integer.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {

// Parses an amount of memory as Redis does, for example "100", "100kb" or "1gb". Returns bytes.
inline std::optional<std::uint64_t> parse_memory(std::string_view text) {
  constexpr std::array<std::pair<std::string_view, std::uint64_t>, 7> kUnits{{{"kb", 1 << 10},
                                                                              {"mb", 1 << 20},
                                                                              {"gb", 1 << 30},
                                                                              {"k", 1000},
                                                                              {"m", 1'000'000},
                                                                              {"g", 1'000'000'000},
                                                                              {"b", 1}}};
  std::uint64_t unit = 1;
  const std::string lower_text = lower_case(text);
  std::string_view digits = lower_text;
  for (const auto& [name, factor] : kUnits) {
    if (!digits.ends_with(name)) continue;
    unit = factor;
    digits.remove_suffix(name.size());
    break;
  }
  const auto number = parse_integer(digits);
  std::uint64_t bytes = 0;
  if (!number || *number < 0 ||
      __builtin_mul_overflow(static_cast<std::uint64_t>(*number), unit, &bytes)) {
    return std::nullopt;
  }
  return bytes;
}

}  // namespace holdfast::kv
