#include "kv/rdb/rdb_value.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <limits>

#include "base/overload.hpp"
#include "kv/core/floats.hpp"
#include "kv/rdb/listpack.hpp"
#include "kv/rdb/rdb_module.hpp"

namespace holdfast::kv {
namespace {

using Format = PackedReader::Format;

using enum rdb::Type;

// How a type stores its elements.
enum class Packing : std::uint8_t {
  kNone,
  kInZiplist,
  kInListpack,
  kInListpackOrNone,  // a number before each item tells which
  kInIntegerSet,
  kInZipmap
};

struct Layout {
  unsigned type;
  Type holds;
  Packing packing = Packing::kNone;
  bool has_count = packing == Packing::kNone;  // false: there is one item
};
constexpr Layout kLayouts[] = {{kRdbString, Type::kString, Packing::kNone, false},
                               {kList, Type::kList},
                               {kZiplist, Type::kList, Packing::kInZiplist},
                               {kQuicklist, Type::kList, Packing::kInZiplist, true},
                               {kQuicklist2, Type::kList, Packing::kInListpackOrNone, true},
                               {kSet, Type::kSet},
                               {kIntegerSet, Type::kSet, Packing::kInIntegerSet},
                               {kSetListpack, Type::kSet, Packing::kInListpack},
                               {kSortedSetAsText, Type::kSortedSet},
                               {kSortedSet, Type::kSortedSet},
                               {kSortedSetZiplist, Type::kSortedSet, Packing::kInZiplist},
                               {kSortedSetListpack, Type::kSortedSet, Packing::kInListpack},
                               {kHash, Type::kHash},
                               {kEarlyOrValkeyHash, Type::kHash},
                               {kExpiringHash, Type::kHash},
                               {kZipmap, Type::kHash, Packing::kInZipmap},
                               {kHashZiplist, Type::kHash, Packing::kInZiplist},
                               {kHashListpack, Type::kHash, Packing::kInListpack},
                               {kEarlyHashListpack, Type::kHash, Packing::kInListpack},
                               {kExpiringHashListpack, Type::kHash, Packing::kInListpack},
                               {kStream, Type::kStream},
                               {kStream2, Type::kStream},
                               {kStream3, Type::kStream},
                               {kStream4, Type::kStream},
                               {kStream5, Type::kStream}};

const Layout* layout_of(unsigned type) {
  const Layout* found = std::ranges::find(kLayouts, type, &Layout::type);
  return found == std::end(kLayouts) ? nullptr : found;
}

bool has_first_expiry(unsigned type) {
  return type == kExpiringHash || type == kExpiringHashListpack;
}

double score_in(std::string_view text) {
  return parse_double(text).value_or(std::nan(""));
}

// Scores before version 8 of the format.
double read_score_text(RdbReader& in) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  const unsigned size = in.byte();
  if (size == 255) return -kInfinity;
  return size == 254 ? kInfinity : score_in(in.raw(size));
}

// Does the work of read_rdb_item().
class ItemReader {
 public:
  ItemReader(const RdbHead& head, RdbReader& in, Content* content)
      : head_(head), layout_(*layout_of(head.type)), in_(in), content_(content) {}

  SkippedSizes read() {
    constexpr std::uint64_t kPlain = 1, kPacked = 2;
    const bool may_be_plain = layout_.packing == Packing::kInListpackOrNone;
    const std::uint64_t container = may_be_plain ? in_.length() : kPacked;
    if (container != kPlain && container != kPacked) in_.fail();
    if (layout_.holds == Type::kStream) {
      const std::string key = string(false);
      const std::string listpack = string(false);
      if (is_adding()) read_stream_item(key, listpack, in_, as<collection::Stream>());
    } else if (layout_.packing == Packing::kNone || container == kPlain) {
      read_plain();
    } else if (const std::string bytes = string(false); is_adding()) {
      read_packed(bytes);
    }
    return skipped_;
  }

 private:
  struct Element {
    std::string_view name;
    std::string_view value = {};
    std::uint64_t expires_ms = 0;
    double score = 0;
  };

  bool is_adding() const { return content_ != nullptr && in_.ok(); }
  template <class T>
  T& as() {
    return *find_in<T>(*content_);
  }

  std::string string(bool is_element) {
    if (content_ != nullptr) return in_.string();
    const std::uint64_t size = in_.pass_string();
    skipped_.all += size;
    if (is_element) skipped_.longest_element = std::max(skipped_.longest_element, size);
    return {};
  }

  void add(const Element& element) {
    if (!is_adding()) return;
    const auto& [name, value, expires_ms, score] = element;
    if (layout_.holds == Type::kList) return as<collection::List>().push_back(name);
    const bool is_added =
        layout_.holds == Type::kSet ? as<collection::Set>().add(name)
        : layout_.holds == Type::kHash
            ? expires_ms <= INT64_MAX && as<collection::Hash>().set(name, value, expires_ms)
            : !std::isnan(score) && as<collection::SortedSet>().set(name, score);
    if (!is_added) in_.fail();
  }

  void read_plain() {
    const unsigned type = head_.type;
    const bool is_of_valkey = type == kEarlyOrValkeyHash && head_.version >= rdb::kValkeyVersion;
    std::uint64_t ms = rdb::has_field_expiries(type) && !is_of_valkey ? in_.length() : 0;
    if (type == kExpiringHash && ms != 0) ms += head_.first_ms - 1;
    const std::string name = string(true);
    const std::string value = layout_.holds == Type::kHash ? string(true) : std::string();
    if (is_of_valkey) {
      ms = in_.little(8);
      ms = ms == UINT64_MAX ? 0 : std::max<std::uint64_t>(ms, 1);
    }
    double score = type == kSortedSet ? std::bit_cast<double>(in_.little(8)) : 0;
    if (type == kSortedSetAsText) score = read_score_text(in_);
    add({name, value, ms, score});
  }

  void read_packed(std::string_view bytes) {
    if (layout_.packing == Packing::kInIntegerSet) return read_integers(RdbReader(bytes, 0));
    if (layout_.packing == Packing::kInZipmap) return read_zipmap(RdbReader(bytes, 0));
    const bool is_ziplist = layout_.packing == Packing::kInZiplist;
    PackedReader packed(bytes, is_ziplist ? Format::kZiplist : Format::kListpack, in_);
    std::string name;
    std::string value;
    while (packed.ok() && !packed.at_end()) {
      name = packed.next();
      if (layout_.holds == Type::kHash) value = packed.next();
      const std::uint64_t ms = rdb::has_field_expiries(head_.type) ? packed.next_number() : 0;
      add({name, value, ms, layout_.holds == Type::kSortedSet ? score_in(packed.next()) : 0});
    }
    if (!packed.ok()) in_.fail();
  }

  void read_integers(RdbReader integers) {
    const auto width = static_cast<unsigned>(integers.little(4));
    const std::uint64_t count = integers.little(4);
    const bool has_width = width == 2 || width == 4 || width == 8;
    if (!has_width || integers.remaining() != width * count) return in_.fail();
    while (!integers.at_end()) add({with_sign(integers.little(width), 8 * width).view()});
  }

  // Redis 2.4 stored small hashes in this form: a count, names and values, and an end mark. Each
  // string has its length before it, and a value also the number of unused bytes that follow it.
  void read_zipmap(RdbReader map) {
    constexpr unsigned kLong = 254, kEndMark = 255;
    const auto length = [&](unsigned first) { return first == kLong ? map.little(4) : first; };
    map.byte();
    for (unsigned first = map.byte(); first != kEndMark && map.ok(); first = map.byte()) {
      const std::string_view name = map.raw(length(first));
      const std::uint64_t size = length(map.byte());
      const unsigned unused = map.byte();
      add({name, map.raw(size)});
      map.raw(unused);
    }
    if (!map.ok() || !map.at_end()) in_.fail();
  }

  const RdbHead& head_;
  const Layout& layout_;
  RdbReader& in_;
  Content* content_;
  SkippedSizes skipped_;
};

std::uint64_t put_items(const RdbHead& /*head*/, const collection::List& list, std::string& out) {
  list.visit(0, list.count(), collection::Direction::kForward,
             [&](std::string_view element) { put_rdb_string(element, out); });
  return list.count();
}

std::uint64_t put_items(const RdbHead& /*head*/, const collection::Set& set, std::string& out) {
  set.visit(0, set.count(), [&](std::string_view member) { put_rdb_string(member, out); });
  return set.count();
}

std::uint64_t put_items(const RdbHead& /*head*/, const collection::SortedSet& set,
                        std::string& out) {
  set.visit(0, set.count(), collection::Direction::kForward,
            [&](const collection::SortedSet::Member& member) {
              put_rdb_string(member.name.view(), out);
              put_little(std::bit_cast<std::uint64_t>(member.score), 8, out);
            });
  return set.count();
}

std::uint64_t put_items(const RdbHead& head, const collection::Hash& hash, std::string& out) {
  hash.visit(0, hash.count(), [&](const collection::Hash::Field& field) {
    const std::uint64_t ms = field.expires_ms;
    if (head.type == kExpiringHash) put_rdb_length(ms == 0 ? 0 : ms - head.first_ms + 1, out);
    put_rdb_string(field.name, out);
    put_rdb_string(field.value.view(), out);
    if (head.type == kEarlyOrValkeyHash) put_little(ms == 0 ? UINT64_MAX : ms, 8, out);
  });
  return hash.count();
}

unsigned written_type_of(const Content& content) {
  return with_collection(content, Overload{
                                      [](const collection::List&) { return kList; },
                                      [](const collection::Set&) { return kSet; },
                                      [](const collection::SortedSet&) { return kSortedSet; },
                                      [](const collection::Hash&) { return kHash; },
                                      [](const collection::Stream&) { return kStream2; },
                                      [](const json::Document&) { return kModule; },
                                      [](const collection::Bloom&) { return kModule; },
                                  });
}

}  // namespace

RdbHead rdb_head_of(const Content& content) {
  const auto* hash = find_in<collection::Hash>(content);
  const std::uint64_t first_ms = hash == nullptr ? 0 : hash->next_expiry_ms().value_or(0);
  const unsigned type = written_type_of(content);
  return {first_ms == 0 ? type : unsigned{kExpiringHash}, 0, first_ms, count_in(content)};
}

std::uint64_t put_rdb_items(const RdbHead& head, const Content& content, std::string& out) {
  return with_collection(content, [&](const auto& value) { return put_items(head, value, out); });
}

void put_rdb_collection(const Content& content, std::string& out) {
  if (const auto* stream = find_in<collection::Stream>(content)) return put_rdb_value(*stream, out);
  const RdbHead head = rdb_head_of(content);
  out += static_cast<char>(head.type);
  put_rdb_head(head, out);
  put_rdb_items(head, content, out);
}

std::optional<Type> holdfast_type_of(unsigned type) {
  const Layout* layout = layout_of(type);
  return layout == nullptr ? std::nullopt : std::optional(layout->holds);
}

RdbHead read_rdb_head(unsigned type, unsigned version, RdbReader& in) {
  return {type, version, has_first_expiry(type) ? in.little(8) : 0,
          layout_of(type)->has_count ? in.length() : 1};
}

void put_rdb_head(const RdbHead& head, std::string& out) {
  if (has_first_expiry(head.type)) put_little(head.first_ms, 8, out);
  if (head.type != kModule && layout_of(head.type)->has_count) put_rdb_length(head.count, out);
}

SkippedSizes read_rdb_item(const RdbHead& head, RdbReader& in, Content* content) {
  return ItemReader(head, in, content).read();
}

EntryHandle read_rdb_entry(std::string_view key, unsigned type, unsigned version, RdbReader& in) {
  if (type == kModule) return {key, read_module_value(in)};
  const bool is_rare = type == kZipmap || type == kEarlyHashListpack || type >= kStream4 ||
                       (type == kEarlyOrValkeyHash && version < rdb::kValkeyVersion);
  const std::optional<Type> holds = holdfast_type_of(type);
  if (!holds || (is_rare && !in.reads_all_encodings())) in.fail();
  if (!holds || holds == Type::kString) return {key, in.string()};
  const RdbHead head = read_rdb_head(type, version, in);
  Content content = make_content(*holds);
  ItemReader items(head, in, &content);
  for (std::uint64_t left = head.count; left > 0 && in.ok(); --left) items.read();
  if (auto* stream = find_in<collection::Stream>(content)) {
    if (read_stream_rest(type, in, stream).count != stream->count()) in.fail();
  } else if (is_void(content)) {
    in.fail(DumpError::kEmpty);
  }
  return {key, std::move(content)};
}

}  // namespace holdfast::kv
