#pragma once

#include <string>
#include <string_view>

#include "kv/rdb/rdb_reader.hpp"
#include "kv/store/entry.hpp"

// The values of keys in the format of Redis's RDB files. A type byte comes first, which also tells
// how the value is stored.

namespace holdfast::kv {

inline constexpr unsigned kRdbString = 0;

void put_rdb_length(std::uint64_t length, std::string& out);
void put_rdb_string(std::string_view value, std::string& out);

// Writes the type and the value of a collection. Uses the oldest types that can hold it, which all
// versions of Redis and Valkey can read.
void put_rdb_collection(const Content& content, std::string& out);
// Reads a collection after its type. `version` is that of the RDB format. Fails `in` if the
// collection is malformed or empty, or has a type that Redis 2.6 or later does not write.
Content read_rdb_collection(unsigned type, unsigned version, RdbReader& in);

// Reads a value of this type. Returns a new entry for the key; it never expires.
EntryHandle read_rdb_entry(std::string_view key, unsigned type, unsigned version, RdbReader& in);

void put_rdb_stream(const collection::Stream& stream, std::string& out);
collection::Stream read_rdb_stream(unsigned type, RdbReader& in);

void put_rdb_number(std::uint64_t number, std::string& out);  // 8 bytes, the lowest first

}  // namespace holdfast::kv
