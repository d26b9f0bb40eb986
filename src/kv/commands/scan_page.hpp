#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "kv/commands/scan_options.hpp"

namespace holdfast::kv {

// A page of a scan ends when it has this many bytes, whatever COUNT says.
inline constexpr std::size_t kScanPageBytes = 4 << 20;

// These functions convert between a slot and a SCAN cursor. cursor_of_slot() returns the cursor at
// which the slot's keys begin; see scan.cpp.
std::uint64_t cursor_of_slot(std::size_t slot);
std::uint16_t slot_of_cursor(std::uint64_t cursor);

// A hash, set or sorted set as a scan sees it.
struct ScannedCollection {
  // Is called with a field and its value, or a member and its score. Returns false if the page is
  // full.
  using Visit =
      absl::FunctionRef<bool(std::string_view name, std::optional<std::string_view> value)>;

  // True for the compact encoding of a small collection. Its elements are not ordered by hash
  // position, so `scan` always visits all of them.
  bool has_few;
  // Visits about `count` elements from `position` on. Returns the next position, or zero at the
  // end.
  absl::FunctionRef<std::uint64_t(std::uint64_t position, std::uint64_t count, Visit visit)> scan;
};

// Returns the reply to HSCAN, SSCAN or ZSCAN.
Reply scan_page(const ScannedCollection& collection, std::uint64_t cursor,
                const ScanOptions& options, std::uint32_t rules);

}  // namespace holdfast::kv
