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

// The name in the id of a module's type, or in that of its metadata.
std::string module_name(std::uint64_t bits, unsigned letters);

struct ModuleId {
  std::uint64_t bits = 0;

  std::string name() const { return module_name(bits >> 10, 9); }
  std::uint64_t version() const { return bits & 1023; }
  // Returns nullopt unless Holdfast reads this type in this version.
  std::optional<Type> type() const;
};

// Reads an id and the fields. Fails `in` unless they are a value that its rules have.
Content read_module_value(RdbReader& in);
// Skips the fields after an id. Returns nullopt if Holdfast does not read such values.
std::optional<SkippedSizes> pass_module_value(ModuleId id, RdbReader& in);
// These write an id and the fields, which count as one item.
std::uint64_t put_items(const RdbHead& head, const json::Document& document, std::string& out);
std::uint64_t put_items(const RdbHead& head, const collection::Bloom& filter, std::string& out);

// The first chunk of BF.SCANDUMP describes a filter without its bits.
std::string first_chunk_of(const collection::Bloom& filter);
std::optional<collection::Bloom> read_first_chunk(std::string_view chunk);
// The bits follow in chunks of this size, each with an iterator that is its end plus one.
inline constexpr std::size_t kFilterChunkBytes = 64 << 10;
[[nodiscard]] bool load_later_chunk(collection::Bloom& filter, std::uint64_t iterator,
                                    std::string_view chunk);

}  // namespace holdfast::kv
