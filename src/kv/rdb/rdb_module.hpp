#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/rdb/rdb_value.hpp"

// The values of RedisJSON and RedisBloom. In the RDB format, the value of a module is an id, and
// then fields, each of which begins with its kind.

namespace holdfast::kv {

enum class ModuleField : std::uint8_t { kEnd, kSigned, kUnsigned, kFloat, kDouble, kString };
ModuleField read_module_field(RdbReader& in);
// Skips the value of a field. Returns an integer, or the size of a string.
std::uint64_t pass_module_field(ModuleField field, RdbReader& in);

// Decodes the name that is packed, six bits per letter, into a module's type id or metadata id.
std::string module_name(std::uint64_t bits, unsigned letters);

struct ModuleId {
  std::uint64_t bits = 0;

  std::string name() const { return module_name(bits >> 10, 9); }
  std::uint64_t version() const { return bits & 1023; }
  // Returns nullopt unless Holdfast reads this type in this version.
  std::optional<Type> type() const;
};

// Reads a module id and its fields. Fails `in` if they are malformed, or if the reader's version of
// the rules lacks the type.
Content read_module_value(RdbReader& in);
// Skips the fields after an id. Returns nullopt if Holdfast does not read such values.
std::optional<SkippedSizes> pass_module_value(ModuleId id, RdbReader& in);
// Both overloads write the module id and the fields, and return an item count of 1.
std::uint64_t put_items(const RdbHead& head, const json::Document& document, std::string& out);
std::uint64_t put_items(const RdbHead& head, const collection::Bloom& filter, std::string& out);

// The first chunk of BF.SCANDUMP describes a filter without its bits.
std::string first_chunk_of(const collection::Bloom& filter);
std::optional<collection::Bloom> read_first_chunk(std::string_view chunk);
// The filter's bits follow in chunks of this size. A chunk's iterator is its end offset plus one.
inline constexpr std::size_t kFilterChunkBytes = 64 << 10;
[[nodiscard]] bool load_later_chunk(collection::Bloom& filter, std::uint64_t iterator,
                                    std::string_view chunk);

}  // namespace holdfast::kv
