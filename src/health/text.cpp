#include "health/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cmath>
#include <cstdint>
#include <utility>

#include "base/escape.hpp"
#include "base/utf8.hpp"

namespace holdfast::health {

std::string as_text(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    const std::string_view before = bytes;
    const std::optional<char32_t> character = take_character(bytes);
    if (!character) bytes.remove_prefix(1);
    const std::string_view taken(before.begin(), bytes.begin());
    // The characters from 0x80 to 0x9f are control characters.
    text += character.value_or(0) >= 0xa0 ? taken : with_escapes(taken);
  }
  return text;
}

std::string size_text(std::uint64_t bytes) {
  constexpr std::array kUnits{"KiB", "MiB", "GiB", "TiB"};
  double amount = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  for (; amount >= 1024 && unit + 1 < kUnits.size(); ++unit) amount /= 1024;
  return fmt::format("{:.{}f} {}", amount, amount < 10 ? 1 : 0, kUnits[unit]);
}

std::string time_text(std::uint64_t ms) {
  constexpr std::array<std::pair<double, const char*>, 4> kUnits{
      {{86'400'000, "days"}, {3'600'000, "hours"}, {60'000, "minutes"}, {1000, "s"}}};
  for (const auto& [unit_ms, name] : kUnits) {
    const double count = static_cast<double>(ms) / unit_ms;
    if (count >= 1.95) return fmt::format("{} {}", std::llround(count), name);
  }
  return fmt::format("{} ms", ms);
}

std::string nodes_text(const std::vector<NodeId>& nodes) {
  std::string text = nodes.size() == 1 ? "node " : "nodes ";
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (i > 0) text += i + 1 == nodes.size() ? " and " : ", ";
    text += std::to_string(nodes[i].value());
  }
  return text;
}

std::string shards_text(const std::vector<std::uint64_t>& shards) {
  std::string text = shards.size() == 1 ? "shard " : "shards ";
  for (std::size_t first = 0; first < shards.size();) {
    std::size_t end = first + 1;
    while (end < shards.size() && shards[end] == shards[end - 1] + 1) ++end;
    if (end - first <= 3) end = first + 1;
    if (first > 0) text += end == shards.size() ? " and " : ", ";
    text += std::to_string(shards[first]);
    if (end - first > 1) text += " to " + std::to_string(shards[end - 1]);
    first = end;
  }
  return text;
}

std::string as_sentence(std::string clause) {
  if (clause[0] >= 'a' && clause[0] <= 'z') clause[0] = static_cast<char>(clause[0] - 'a' + 'A');
  return clause + ".";
}

std::string for_the_shell(const std::string& word) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view("/._-+:@").contains(static_cast<char>(c));
  };
  if (std::ranges::all_of(word, is_plain)) return word;
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? "'\\''" : std::string(1, c);
  return quoted + "'";
}

}  // namespace holdfast::health
