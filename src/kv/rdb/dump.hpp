#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/rdb/rdb_reader.hpp"
#include "kv/store/entry.hpp"

namespace holdfast::kv {

inline constexpr unsigned kRdbVersion = 10;  // the version that Redis 7.0 writes

// The payload of DUMP and RESTORE: the value in Redis's RDB format, the version of that format, and
// a CRC-64 of both.
std::string dump(const Entry& entry, std::uint32_t rules = kRules);
std::string dump_string(std::string_view value);
// Adds a version and a checksum to a value in the RDB format.
std::string with_footer(std::string body, unsigned version = kRdbVersion);
struct Payload {
  std::string_view body;
  unsigned version = 0;
};
// Undoes with_footer(). Returns nullopt if the checksum is wrong.
std::optional<Payload> open_payload(std::string_view payload);

// Returns a new entry for the key, with the value of a payload. Strings in it may have up to
// `size_max` bytes.
std::expected<EntryHandle, DumpError> load_dump(std::string_view key, std::string_view payload,
                                                std::size_t size_max, std::uint32_t rules = kRules);
// The same for a value without a version and a checksum.
std::expected<EntryHandle, DumpError> load_rdb_value(std::string_view key, std::string_view value,
                                                     unsigned version, std::size_t size_max,
                                                     std::uint32_t rules = kRules);

// The payload of FUNCTION DUMP and FUNCTION RESTORE: the sources of libraries in the same format.
std::string dump_libraries(const std::vector<std::string_view>& sources);
std::expected<std::vector<std::string>, DumpError> load_libraries(std::string_view payload,
                                                                  std::size_t size_max);

// Returns up to how many bytes load_dump() decompresses, which can be 88 times as many as the
// payload has. Zero for a string that is not compressed.
std::uint64_t unpacked_size(std::string_view payload);

}  // namespace holdfast::kv
