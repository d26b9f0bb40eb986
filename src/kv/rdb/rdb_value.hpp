#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "kv/rdb/rdb_reader.hpp"
#include "kv/store/entry.hpp"

// The values of keys in the format of Redis's RDB files. A type byte comes first, which also tells
// how the value is stored.

namespace holdfast::kv {

inline constexpr unsigned kRdbString = 0;

// The other types. Valkey 9 has given another meaning to number 22.
namespace rdb {
enum Type : std::uint8_t {
  kList = 1,
  kSet = 2,
  kSortedSetAsText = 3,
  kHash = 4,
  kSortedSet = 5,
  kModule = 7,
  kZipmap = 9,
  kZiplist = 10,
  kIntegerSet = 11,
  kSortedSetZiplist = 12,
  kHashZiplist = 13,
  kQuicklist = 14,
  kStream = 15,  // of Redis 5
  kHashListpack = 16,
  kSortedSetListpack = 17,
  kQuicklist2 = 18,
  kStream2 = 19,  // of Redis 7.0
  kSetListpack = 20,
  kStream3 = 21,  // of Redis 7.2
  // These four have the expiries of fields. The candidates for Redis 7.4 wrote the first two.
  kEarlyOrValkeyHash = 22,
  kEarlyHashListpack = 23,
  kExpiringHash = 24,
  kExpiringHashListpack = 25,
  kStream4 = 26,  // of Redis 8.6
  kStream5 = 27,  // of Redis 8.8
  kArray = 28,
};
// In a file, these bytes stand where a type may stand.
enum Opcode : std::uint8_t {
  kKeyMetadata = 243,  // in Valkey: a migration of slots
  kSlotInfo = 244,
  kFunction = 245,
  kModuleData = 247,
  kIdleTime = 248,
  kFrequency = 249,
  kAuxiliary = 250,
  kTableSizes = 251,
  kExpiryMs = 252,
  kExpirySeconds = 253,
  kDatabase = 254,
  kEndOfSnapshot = 255
};
// The first versions of the format in Redis 7.4 and in Valkey 9, whose fields can expire.
inline constexpr unsigned kFieldExpiryVersion = 12;
inline constexpr unsigned kValkeyVersion = 80;

constexpr bool has_field_expiries(unsigned type) {
  return type >= kEarlyOrValkeyHash && type <= kExpiringHashListpack;
}
}  // namespace rdb

// An integer of so many bytes, the lowest or the highest first.
void put_little(std::uint64_t number, unsigned bytes, std::string& out);
void put_big(std::uint64_t number, unsigned bytes, std::string& out);
void put_rdb_length(std::uint64_t length, std::string& out);
void put_rdb_string(std::string_view value, std::string& out);

// After its type, a collection has a head, and then its items. An item is an element, or a string
// in which elements are packed. A stream goes on after its items.
struct RdbHead {
  unsigned type = kRdbString;
  unsigned version = 0;            // of the RDB format
  std::uint64_t first_ms = 0;      // the earliest expiry of a field, if the type stores that
  std::uint64_t count = 1;         // of the items
  bool has_short_lengths = false;  // for writing; see Listpack
};
// Returns nullopt for a type that Holdfast does not have, and for kModule; see ModuleId.
std::optional<Type> holdfast_type_of(unsigned type);
// REQUIRES: Holdfast has the type.
RdbHead read_rdb_head(unsigned type, unsigned version, RdbReader& in);
void put_rdb_head(const RdbHead& head, std::string& out);  // without the type

// The sizes of strings that were skipped, without compression.
struct SkippedSizes {
  std::uint64_t all = 0;
  std::uint64_t longest_element = 0;
};
// Adds an item to a collection of the head's type. If `content` is null, it skips the item without
// keeping any of its strings in memory.
SkippedSizes read_rdb_item(const RdbHead& head, RdbReader& in, Content* content);
// Reads a value after its type, and returns a new entry for the key that never expires. `version`
// is that of the RDB format. Fails `in` if the value is malformed, is an empty collection, or has a
// type that Holdfast does not have.
EntryHandle read_rdb_entry(std::string_view key, unsigned type, unsigned version, RdbReader& in);

// Writes the type and the value of a collection. Uses the oldest types that can hold it, which all
// versions of Redis and Valkey can read.
void put_rdb_collection(const Content& content, std::string& out);
void put_rdb_value(const collection::Stream& stream, std::string& out,
                   bool has_short_lengths = false);

// With these, a collection can be written in parts. rdb_head_of() chooses the type as above, and
// counts the elements. put_rdb_items() returns the number of items. Under the type kHash, fields
// lose their expiries, and kEarlyOrValkeyHash has Valkey's meaning.
RdbHead rdb_head_of(const Content& content);
std::uint64_t put_rdb_items(const RdbHead& head, const Content& content, std::string& out);
std::uint64_t put_items(const RdbHead& head, const collection::Stream& stream, std::string& out);
// `count` and `first` describe all entries, also those that are no longer in `stream`.
void put_stream_rest(const collection::Stream& stream, std::uint64_t count,
                     collection::StreamId first, std::string& out);
// Whether a name or a value is one of which Listpack::is_disputed() speaks.
bool has_disputed_string(const collection::Stream& stream);

// Adds the entries of a listpack, whose id is in `key`.
void read_stream_item(std::string_view key, std::string_view listpack, RdbReader& in,
                      collection::Stream& stream);
struct StreamRest {
  std::uint64_t count = 0;      // of the entries that the stream should have
  std::uint64_t producers = 0;  // for the option IDMP of XADD, which Holdfast does not have
};
// Reads all that follows the items of a stream, or skips it if `stream` is null.
StreamRest read_stream_rest(unsigned type, RdbReader& in, collection::Stream* stream);

}  // namespace holdfast::kv
