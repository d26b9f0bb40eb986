#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace holdfast::kv {

// Parses a size such as "4096", "64kb" or "1.5 GiB", ignoring case, and returns its bytes. As in
// Redis, k, m and g are powers of 1000, and kb, mb and gb are powers of 1024. So are Ki and KiB.
// Every size that a user writes is read by this function.
std::optional<std::uint64_t> parse_memory(std::string_view text);

}  // namespace holdfast::kv
