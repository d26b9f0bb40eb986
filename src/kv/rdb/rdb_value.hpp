#pragma once

#include <string>
#include <string_view>

#include "kv/rdb/rdb_reader.hpp"
#include "kv/store/entry.hpp"

// The values of keys in the format of Redis's RDB files. A type byte comes first, which also tells
// how the value is stored.

namespace holdfast::kv {

inline constexpr unsigned kRdbString = 0;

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
// type that Redis 2.6 or later does not write.
EntryHandle read_rdb_entry(std::string_view key, unsigned type, unsigned version, RdbReader& in);

void put_rdb_value(const collection::Stream& stream, std::string& out);
collection::Stream read_rdb_stream(unsigned type, RdbReader& in);

}  // namespace holdfast::kv
