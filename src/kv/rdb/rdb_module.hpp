#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/rdb/rdb_value.hpp"

// Reads and writes the values of RedisJSON and RedisBloom in the RDB format. A module's value is a
// module id followed by fields. Each field begins with its ModuleField tag.

namespace holdfast::kv {

enum class ModuleField : std::uint8_t { kEnd, kSigned, kUnsigned, kFloat, kDouble, kString };
ModuleField read_module_field(RdbReader& in);
// Consumes a field's value. Returns the value for an integer field, and the size for a string.
std::uint64_t pass_module_field(ModuleField field, RdbReader& in);

// Decodes the name that is packed, six bits per letter, into a module's type id or metadata id.
std::string module_name(std::uint64_t bits, unsigned letters);

struct ModuleId {
  std::uint64_t bits = 0;

  std::string name() const { return module_name(bits >> 10, 9); }
  std::uint64_t version() const { return bits & 1023; }
  // Returns nullopt unless Holdfast can read values with this name() and version().
  std::optional<Type> type() const;
};

// Reads a module id and its fields. Puts the reader into its error state if they are malformed, or
// if the reader's rules are too old for the value's type.
Content read_module_value(RdbReader& in);
// Skips the fields that follow a module id. Returns nullopt if Holdfast can't load the value.
std::optional<SkippedSizes> pass_module_value(ModuleId id, RdbReader& in);
// Both overloads write the module id and the fields, and return an item count of 1.
std::uint64_t put_items(const RdbHead& head, const json::Document& document, std::string& out);
std::uint64_t put_items(const RdbHead& head, const collection::Bloom& filter, std::string& out);

// The first chunk of BF.SCANDUMP describes a filter without its bits.
std::string first_chunk_of(const collection::Bloom& filter);
std::optional<collection::Bloom> read_first_chunk(std::string_view chunk);
// After the first chunk, BF.SCANDUMP returns the filter's bits in chunks of this size. Each chunk
// comes with a cursor, which Redis calls the iterator: the byte offset of the chunk's end, plus 1.
inline constexpr std::size_t kFilterChunkBytes = 64 << 10;
[[nodiscard]] bool load_later_chunk(collection::Bloom& filter, std::uint64_t iterator,
                                    std::string_view chunk);

}  // namespace holdfast::kv
