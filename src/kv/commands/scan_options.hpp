#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>

#include "kv/core/batch.hpp"
#include "kv/core/glob.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::kv {

// The options of SCAN, HSCAN, SSCAN and ZSCAN.
struct ScanOptions {
  std::optional<Glob> pattern;
  std::size_t count = 10;
  std::string_view type;   // empty: any; only for SCAN
  bool no_values = false;  // NOVALUES of HSCAN, and NOSCORES of ZSCAN

  bool match(std::string_view text) const { return !pattern || pattern->matches(text); }
};

enum class ScanOf : std::uint8_t { kKeys, kFields, kMembers, kScoredMembers };
std::expected<ScanOptions, Reply> parse_scan_options(Args words, ScanOf of);

// Returns nullopt if the text is not a number; see invalid_cursor().
std::optional<std::uint64_t> parse_cursor(std::string_view text, std::uint32_t rules);
Reply invalid_cursor();
Reply pattern_too_long();

// [next cursor, elements]. `elements` is an array, or an error that becomes the reply.
Reply scan_reply(std::uint64_t next_cursor, Reply elements);

}  // namespace holdfast::kv
