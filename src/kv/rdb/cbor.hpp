#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "kv/rdb/rdb_reader.hpp"

namespace holdfast::kv {

// How to print the 2- and 4-byte floats of typed arrays. kExact converts to double first, so 0.1f
// gives 0.10000000149011612. kAsShown prints the fewest digits that identify the float (0.1), as
// JSON.GET of Redis does.
enum class ShortFloats : std::uint8_t { kExact, kAsShown };

// Translates CBOR (RFC 8949), as RedisJSON writes it, into JSON of at most `bytes_max`. Arrays of
// numbers may be little-endian typed arrays (RFC 8746). The strings are not checked for UTF-8.
std::expected<std::string, DumpError> cbor_to_json(std::string_view cbor, std::size_t bytes_max,
                                                   ShortFloats floats = ShortFloats::kExact);

}  // namespace holdfast::kv
