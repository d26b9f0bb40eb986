#pragma once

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
inline constexpr unsigned kValkeyVersion = 80;  // the first version of the format in Valkey 9

constexpr bool is_stream(unsigned type) {
  return type == kStream || type == kStream2 || type == kStream3 || type == kStream4 ||
         type == kStream5;
}
constexpr bool has_field_expiries(unsigned type) {
  return type >= kEarlyOrValkeyHash && type <= kExpiringHashListpack;
}
}  // namespace rdb

// An integer of so many bytes, the lowest or the highest first.
void put_little(std::uint64_t number, unsigned bytes, std::string& out);
void put_big(std::uint64_t number, unsigned bytes, std::string& out);
void put_rdb_length(std::uint64_t length, std::string& out);
void put_rdb_string(std::string_view value, std::string& out);

// Writes the type and the value of a collection. Uses the oldest types that can hold it, which all
// versions of Redis and Valkey can read.
void put_rdb_collection(const Content& content, std::string& out);
// Reads a value after its type, and returns a new entry for the key that never expires. `version`
// is that of the RDB format. Fails `in` if the value is malformed, is an empty collection, or has a
// type that Holdfast does not have.
EntryHandle read_rdb_entry(std::string_view key, unsigned type, unsigned version, RdbReader& in);

void put_rdb_value(const collection::Stream& stream, std::string& out);
collection::Stream read_rdb_stream(unsigned type, RdbReader& in);
// These read the two halves of a stream: its entries, and all that follows them. The second one
// returns the number of entries that the stream should have.
void read_stream_entries(RdbReader& in, collection::Stream& stream);
std::uint64_t read_stream_rest(unsigned type, RdbReader& in, collection::Stream& stream);

}  // namespace holdfast::kv
