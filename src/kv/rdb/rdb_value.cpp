#include "kv/rdb/rdb_value.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>

#include "kv/core/floats.hpp"
#include "kv/rdb/listpack.hpp"

namespace holdfast::kv {
namespace {

using Format = PackedReader::Format;

using enum rdb::Type;

// Calls add(element) for all elements of a listpack or ziplist.
template <class Add>
void read_packed(Format format, RdbReader& in, const Add& add) {
  const std::string bytes = in.string();
  if (!in.ok()) return;
  PackedReader packed(bytes, format, in);
  while (packed.ok() && !packed.at_end()) add(packed);
  if (!packed.ok()) in.fail();
}

void read_list(unsigned type, RdbReader& in, collection::List& list) {
  const auto add = [&](PackedReader& packed) { list.push_back(packed.next()); };
  if (type == kZiplist) return read_packed(Format::kZiplist, in, add);
  for (std::uint64_t count = in.length(); count > 0 && in.ok(); --count) {
    constexpr std::uint64_t kPlain = 1, kPacked = 2;
    const std::uint64_t container = type == kQuicklist2 ? in.length() : 0;
    if (type == kList || container == kPlain) {
      list.push_back(in.string());
    } else if (type == kQuicklist || container == kPacked) {
      read_packed(type == kQuicklist ? Format::kZiplist : Format::kListpack, in, add);
    } else {
      in.fail();
    }
  }
}

void read_integers(RdbReader& in, collection::Set& set) {
  const std::string bytes = in.string();
  RdbReader integers(bytes, 0);
  const auto width = static_cast<unsigned>(integers.little(4));
  const std::uint64_t count = integers.little(4);
  const bool has_width = width == 2 || width == 4 || width == 8;
  if (!has_width || integers.remaining() != width * count) return in.fail();
  while (!integers.at_end()) {
    if (!set.add(with_sign(integers.little(width), 8 * width).view())) in.fail();
  }
}

void read_set(unsigned type, RdbReader& in, collection::Set& set) {
  if (type == kIntegerSet) return read_integers(in, set);
  if (type == kSetListpack) {
    return read_packed(Format::kListpack, in, [&](PackedReader& packed) {
      if (!set.add(packed.next())) in.fail();
    });
  }
  for (std::uint64_t count = in.length(); count > 0 && in.ok(); --count) {
    if (!set.add(in.string())) in.fail();
  }
}

// Scores before version 8 of the format.
double read_score_text(RdbReader& in) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  const unsigned size = in.byte();
  if (size == 255) return -kInfinity;
  if (size == 254) return kInfinity;
  return parse_double(in.raw(size)).value_or(std::nan(""));
}

void read_sorted_set(unsigned type, RdbReader& in, collection::SortedSet& set) {
  const auto add = [&](std::string_view name, double score) {
    if (!in.ok()) return;
    if (std::isnan(score) || !set.set(name, score)) in.fail();
  };
  if (type == kSortedSetZiplist || type == kSortedSetListpack) {
    const Format format = type == kSortedSetZiplist ? Format::kZiplist : Format::kListpack;
    return read_packed(format, in, [&](PackedReader& packed) {
      const std::string name(packed.next());
      add(name, parse_double(packed.next()).value_or(std::nan("")));
    });
  }
  for (std::uint64_t count = in.length(); count > 0 && in.ok(); --count) {
    const std::string name = in.string();
    add(name, type == kSortedSet ? std::bit_cast<double>(in.little(8)) : read_score_text(in));
  }
}

// Redis 2.4 stored small hashes in this form: a count, names and values, and an end mark. Each
// string has its length before it, and a value also the number of unused bytes that follow it.
template <class Add>
void read_zipmap(RdbReader& in, const Add& add) {
  constexpr unsigned kLongLength = 254, kEndMark = 255;
  const std::string bytes = in.string();
  RdbReader map(bytes, 0);
  const auto length = [&](unsigned first) { return first == kLongLength ? map.little(4) : first; };
  map.byte();
  for (unsigned first = map.byte(); first != kEndMark && map.ok(); first = map.byte()) {
    const std::string_view name = map.raw(length(first));
    const std::uint64_t size = length(map.byte());
    const unsigned unused = map.byte();
    add(name, map.raw(size), 0);
    map.raw(unused);
  }
  if (!map.ok() || !map.at_end()) in.fail();
}

void read_hash(unsigned type, bool is_of_valkey, RdbReader& in, collection::Hash& hash) {
  const auto add = [&](std::string_view name, std::string_view value, std::uint64_t expires_ms) {
    if (expires_ms > INT64_MAX) in.fail();
    if (in.ok() && !hash.set(name, value, expires_ms)) in.fail();
  };
  if (type == kZipmap) return read_zipmap(in, add);
  const bool has_packed_expiries = type == kExpiringHashListpack || type == kEarlyHashListpack;
  const bool has_first_expiry = type == kExpiringHash || type == kExpiringHashListpack;
  const std::uint64_t first_ms = has_first_expiry ? in.little(8) : 0;
  if (type == kHashZiplist || type == kHashListpack || has_packed_expiries) {
    const Format format = type == kHashZiplist ? Format::kZiplist : Format::kListpack;
    return read_packed(format, in, [&](PackedReader& packed) {
      const std::string name(packed.next());
      const std::string value(packed.next());
      add(name, value, has_packed_expiries ? packed.next_number() : 0);
    });
  }
  for (std::uint64_t count = in.length(); count > 0 && in.ok(); --count) {
    const std::uint64_t after = type == kExpiringHash ? in.length() : 0;
    std::uint64_t expires_ms = after == 0 ? 0 : first_ms + after - 1;
    if (type == kEarlyOrValkeyHash && !is_of_valkey) expires_ms = in.length();
    const std::string name = in.string();
    const std::string value = in.string();
    if (type == kEarlyOrValkeyHash && is_of_valkey) {
      const std::uint64_t ms = in.little(8);
      expires_ms = ms == UINT64_MAX ? 0 : std::max<std::uint64_t>(ms, 1);
    }
    add(name, value, expires_ms);
  }
}

void put_rdb_value(const collection::List& list, std::string& out) {
  out += static_cast<char>(kList);
  put_rdb_length(list.count(), out);
  list.visit(0, list.count(), collection::Direction::kForward,
             [&](std::string_view element) { put_rdb_string(element, out); });
}

void put_rdb_value(const collection::Set& set, std::string& out) {
  out += static_cast<char>(kSet);
  put_rdb_length(set.count(), out);
  set.visit(0, set.count(), [&](std::string_view member) { put_rdb_string(member, out); });
}

void put_rdb_value(const collection::SortedSet& set, std::string& out) {
  out += static_cast<char>(kSortedSet);
  put_rdb_length(set.count(), out);
  set.visit(0, set.count(), collection::Direction::kForward,
            [&](const collection::SortedSet::Member& member) {
              put_rdb_string(member.name, out);
              put_little(std::bit_cast<std::uint64_t>(member.score), 8, out);
            });
}

void put_rdb_value(const collection::Hash& hash, std::string& out) {
  const std::uint64_t first_ms = hash.next_expiry_ms().value_or(0);
  out += static_cast<char>(first_ms == 0 ? kHash : kExpiringHash);
  if (first_ms != 0) put_little(first_ms, 8, out);
  put_rdb_length(hash.count(), out);
  hash.visit(0, hash.count(), [&](const collection::Hash::Field& field) {
    if (first_ms != 0) {
      put_rdb_length(field.expires_ms == 0 ? 0 : field.expires_ms - first_ms + 1, out);
    }
    put_rdb_string(field.name, out);
    put_rdb_string(field.value.view(), out);
  });
}

template <class T, class Read>
Content read_as(const Read& read, unsigned type, RdbReader& in) {
  T value;
  read(type, in, value);
  if (value.count() == 0) in.fail(DumpError::kEmpty);
  return to_content(std::move(value));
}

}  // namespace

void put_rdb_collection(const Content& content, std::string& out) {
  with_collection(content, [&](const auto& collection) { put_rdb_value(collection, out); });
}

EntryHandle read_rdb_entry(std::string_view key, unsigned type, unsigned version, RdbReader& in) {
  const bool is_of_valkey = version >= rdb::kValkeyVersion;
  const bool is_rare = type == kZipmap || type == kEarlyHashListpack || type >= kStream4 ||
                       (type == kEarlyOrValkeyHash && !is_of_valkey);
  if (is_rare && !in.reads_all_encodings()) in.fail();
  const auto read_any_hash = [&](unsigned /*type*/, RdbReader& /*in*/, collection::Hash& hash) {
    read_hash(type, is_of_valkey, in, hash);
  };
  switch (type) {
    case kRdbString:
      return {key, in.string()};
    case kList:
    case kZiplist:
    case kQuicklist:
    case kQuicklist2:
      return {key, read_as<collection::List>(read_list, type, in)};
    case kSet:
    case kIntegerSet:
    case kSetListpack:
      return {key, read_as<collection::Set>(read_set, type, in)};
    case kSortedSetAsText:
    case kSortedSet:
    case kSortedSetZiplist:
    case kSortedSetListpack:
      return {key, read_as<collection::SortedSet>(read_sorted_set, type, in)};
    case kZipmap:
    case kEarlyOrValkeyHash:
    case kEarlyHashListpack:
    case kHash:
    case kHashZiplist:
    case kHashListpack:
    case kExpiringHash:
    case kExpiringHashListpack:
      return {key, read_as<collection::Hash>(read_any_hash, type, in)};
    default:
      return {key, to_content(read_rdb_stream(type, in))};
  }
}

}  // namespace holdfast::kv
