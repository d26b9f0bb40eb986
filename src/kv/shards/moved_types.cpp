#include "kv/shards/moved_types.hpp"

#include <bit>
#include <cmath>
#include <concepts>

namespace holdfast::kv {
namespace moved {
namespace {

using collection::CellRange;
using collection::ConsumerGroup;
using collection::Direction;
using collection::Garbage;
using collection::Hash;
using collection::List;
using collection::Set;
using collection::SortedSet;
using collection::Stream;
using collection::StreamId;

// The state of a take() call, which encodes the elements of `range` for a chunk.
struct Taking {
  CellRange& range;
  ChunkWriter& chunk;
  Writer out;

  bool has_room() const { return out.size() < chunk.room(); }
  bool took_first() {
    ++range.begin;
    return has_room();
  }
};

// Each type has four functions for its elements. At the source, pair_of() prepares the comparison
// of two versions, and take() encodes elements. At the target, insert() and erase() apply changes.

template <class T>
VersionPair main_sections(const T& before, const T& after) {
  VersionPair::Trees trees{{}, before.root(), after.root()};
  if constexpr (requires { before.cells(); }) trees.digest_of = T::Cells::digest_of;
  return {.sections = {trees}};
}

// Lists

std::optional<VersionPair> pair_of(const List& before, const List& after) {
  return main_sections(before, after);
}

// Encodes a range of list elements. A range that does not reach the list's end is sent backward,
// and the target inserts all its elements at one index. For example, new elements a, b at the front
// are sent as b, a. Both are pushed at index 0, which is much faster than inserting b after a.
void take(const List& list, Taking& to) {
  constexpr std::size_t kMiddleInsertionBytes = 256;
  CellRange& range = to.range;
  const bool is_backward = range.end < list.count();
  to.out.put(static_cast<std::uint8_t>(is_backward));
  list.visit(is_backward ? range.end - 1 : range.begin, range.size(),
             is_backward ? Direction::kBackward : Direction::kForward, [&](std::string_view value) {
               to.out.put_bytes(value);
               if (!is_backward) return to.took_first();
               if (range.begin > 0) to.chunk.charge(kMiddleInsertionBytes);
               --range.end;
               return to.has_room();
             });
}

void insert(List& list, std::uint64_t index, Reader& in) {
  const bool is_backward = in.u8() != 0;
  while (!in.at_end()) list.insert(is_backward ? index : index++, in.bytes());
}

void erase(List& list, CellRange range, Garbage& garbage) {
  list.erase(range.begin, range.end, garbage);
}

// Hashes

std::optional<VersionPair> pair_of(const Hash& before, const Hash& after) {
  if (before.has_few() != after.has_few()) return std::nullopt;
  return main_sections(before, after);
}

void take(const Hash& hash, Taking& to) {
  hash.visit(to.range.begin, to.range.size(), [&](const Hash::Field& field) {
    to.out.put_bytes(field.name);
    to.out.put_bytes(field.value.view());
    to.out.put(to.chunk.shift()(field.expires_ms));
    return to.took_first();
  });
}

void insert(Hash& hash, std::uint64_t index, Reader& in) {
  while (!in.at_end()) {
    if (!hash.insert(index++, {in.bytes(), collection::Text(in.bytes()), in.u64()})) in.fail();
  }
}

void erase(Hash& hash, CellRange range, Garbage& /*garbage*/) {
  while (!range.empty()) hash.erase(std::string(hash.at(--range.end).name));
}

// Sets

std::optional<VersionPair> pair_of(const Set& before, const Set& after) {
  if (before.encoding() != after.encoding() || after.encoding() == Set::Encoding::kIntegers)
    return std::nullopt;
  return main_sections(before, after);
}

void take(const Set& set, Taking& to) {
  set.visit(to.range.begin, to.range.size(), [&](std::string_view member) {
    to.out.put_bytes(member);
    return to.took_first();
  });
}

void insert(Set& set, std::uint64_t index, Reader& in) {
  while (!in.at_end()) {
    if (!set.insert(index++, in.bytes())) in.fail();
  }
}

void erase(Set& set, CellRange range, Garbage& /*garbage*/) {
  while (!range.empty()) set.erase(std::string(set.at(--range.end).view()));
}

// Sorted sets

std::optional<VersionPair> pair_of(const SortedSet& before, const SortedSet& after) {
  return main_sections(before, after);
}

void take(const SortedSet& set, Taking& to) {
  set.visit(to.range.begin, to.range.size(), Direction::kForward, [&](const auto& member) {
    to.out.put(std::bit_cast<std::uint64_t>(member.score));
    to.out.put_bytes(member.name.view());
    return to.took_first();
  });
}

void insert(SortedSet& set, std::uint64_t /*index*/, Reader& in) {
  while (!in.at_end()) {
    const auto score = std::bit_cast<double>(in.u64());
    if (std::isnan(score) || !set.set(in.bytes(), score)) in.fail();
  }
}

void erase(SortedSet& set, CellRange range, Garbage& garbage) {
  set.erase(range.begin, range.end, garbage);
}

// Streams. Their metadata is sent in VersionPair::head, in this order:
//  1. The output of Stream::put_head().
//  2. For each deleted consumer group: its name, and the byte 0.
//  3. For each new or changed group: its name, the byte 1, and the output of its put_head().

std::optional<VersionPair> pair_of(const Stream& before, const Stream& after) {
  constexpr std::uint64_t kGroupEffort = 32;
  if (!after.has_name_lists_of(before)) return std::nullopt;
  VersionPair pair = main_sections(before, after);
  pair.effort = kGroupEffort * (before.groups.size() + after.groups.size());
  Writer head(pair.head);
  after.put_head(head);
  for (const auto& [name, group] : before.groups) {
    if (after.groups.find(name) != nullptr) continue;
    head.put_bytes(name);
    head.put(std::uint8_t{0});
  }
  const ConsumerGroup none;
  for (const auto& [name, group] : after.groups) {
    const ConsumerGroup* old = before.groups.find(name);
    if (old == &group) continue;
    if (old == nullptr) old = &none;
    head.put_bytes(name);
    head.put(std::uint8_t{1});
    group.put_head(head);
    pair.sections.push_back(
        {{ValueSection::Kind::kConsumers, name}, old->consumers_root(), group.consumers_root()});
    pair.sections.push_back(
        {{ValueSection::Kind::kPending, name}, old->pending_root(), group.pending_root()});
  }
  return pair;
}

void set_stream_head(Stream& stream, Reader& in, Garbage& garbage) {
  if (!stream.set_head(in)) in.fail();
  while (!in.at_end()) {
    const std::string_view name = in.bytes();
    if (in.u8() != 0) {
      stream.groups[name].set_head(in);
    } else {
      stream.groups[name].discard(garbage);
      stream.groups.erase(name);
    }
  }
}

void take(const Stream& stream, Taking& to) {
  to.range.begin += stream.put_entries(to.range.begin, to.range.size(), to.chunk.room(), to.out);
}

void insert(Stream& stream, std::uint64_t /*index*/, Reader& in) {
  while (!in.at_end()) {
    if (!stream.insert_entry(in)) in.fail();
  }
}

void erase(Stream& stream, CellRange range, Garbage& garbage) {
  stream.trim(range.begin, range.size(), garbage);
}

// JSON documents and Bloom filters. These functions send only the part of a value that the target
// lacks, in the snapshot format. StructurePatches sends the changes to the part already sent.

template <class T>
concept Structure = std::same_as<T, json::Document> || std::same_as<T, collection::Bloom>;

template <Structure T>
std::optional<VersionPair> pair_of(const T& /*before*/, const T& /*after*/) {
  return std::nullopt;
}

void take(const Structure auto& value, Taking& to) {
  std::string piece;
  const std::uint64_t next = value.put_piece(to.range.begin, to.chunk.room(), piece);
  to.range.begin = next == 0 ? to.range.end : next;
  to.out.put_raw(piece);
}

void insert(Structure auto& value, std::uint64_t /*index*/, Reader& in) {
  if (!value.add_piece(in.raw(in.remaining()))) in.fail();
}

void erase(Structure auto& /*value*/, CellRange /*range*/, Garbage& /*garbage*/) {}

// The consumers and pending entries of a stream's consumer groups

void take_of_group(const ConsumerGroup& group, ValueSection::Kind kind, Taking& to) {
  const auto put = [&](const auto& element) {
    element.shifted(to.chunk.shift()).encode(to.out);
    return to.took_first();
  };
  if (kind == ValueSection::Kind::kConsumers) {
    group.visit_consumers(to.range.begin, to.range.size(), put);
  } else {
    group.visit_pending(to.range.begin, to.range.size(), put);
  }
}

bool insert_in_group(ConsumerGroup& group, ValueSection::Kind kind, Reader& in) {
  while (!in.at_end()) {
    if (kind == ValueSection::Kind::kConsumers) {
      group.set_consumer(ConsumerGroup::Consumer::decode(in));
      continue;
    }
    const auto pending = ConsumerGroup::Pending::decode(in);
    if (!group.find_consumer(pending.consumer)) return false;
    group.set_pending(pending);
  }
  return in.ok();
}

bool erase_pending(ConsumerGroup& group, CellRange range) {
  if (range.end > group.pending()) return false;
  std::vector<StreamId> ids;
  group.visit_pending(range.begin, range.size(), [&](const auto& one) { ids.push_back(one.id); });
  for (const StreamId id : ids) group.erase_pending(id);
  return true;
}

// Erases the consumers in `range`, except those that still have pending entries. Such a consumer
// was not really deleted: its timestamps have changed, which the source sends as an erasure
// followed by an insertion. The insertion will update the kept consumer.
bool erase_consumers(ConsumerGroup& group, CellRange range, Garbage& garbage) {
  if (range.end > group.consumers()) return false;
  std::vector<std::string> names;
  group.visit_consumers(range.begin, range.size(), [&](const auto& consumer) {
    if (group.pending_of(consumer.name) == 0) names.emplace_back(consumer.name);
  });
  for (const std::string& name : names) group.erase_consumer(name, garbage);
  return true;
}

ConsumerGroup* group_to_change(Content& content, std::string_view name) {
  auto* stream = find_in<Stream>(content);
  const bool exists = stream != nullptr && stream->groups.find(name) != nullptr;
  return exists ? &stream->groups[name] : nullptr;
}

}  // namespace
}  // namespace moved

std::uint64_t moved_count(const Content& content) {
  if (const auto* document = find_in<json::Document>(content)) return document->size();
  if (const auto* filter = find_in<collection::Bloom>(content)) return filter->bit_bytes();
  return count_in(content);
}

std::optional<VersionPair> pair_versions(const Content& before, const Content& after) {
  return with_collection(before, [&]<class T>(const T& older) {
    const T* newer = find_in<T>(after);
    return newer == nullptr ? std::nullopt : moved::pair_of(older, *newer);
  });
}

std::string take_elements(const Content& content, ValueSection section,
                          collection::CellRange& range, ChunkWriter& chunk) {
  std::string bytes;
  moved::Taking to{range, chunk, Writer(bytes)};
  if (section.kind == ValueSection::Kind::kMain) {
    with_collection(content, [&](const auto& value) { moved::take(value, to); });
  } else {
    const auto& stream = *std::get<std::unique_ptr<collection::Stream>>(content);
    moved::take_of_group(*stream.groups.find(section.group), section.kind, to);
  }
  return bytes;
}

bool erases_in_bulk(Type type, ValueSection section) {
  return section.kind == ValueSection::Kind::kMain &&
         (type == Type::kList || type == Type::kSortedSet || type == Type::kStream);
}

bool erase_elements(Content& content, ValueSection section, collection::CellRange range,
                    collection::Garbage& garbage) {
  if (range.begin >= range.end || is_structure(type_of(content))) return false;
  if (section.kind != ValueSection::Kind::kMain) {
    auto* group = moved::group_to_change(content, section.group);
    if (group == nullptr) return false;
    return section.kind == ValueSection::Kind::kConsumers
               ? moved::erase_consumers(*group, range, garbage)
               : moved::erase_pending(*group, range);
  }
  const std::uint64_t count = count_in(content);
  if (range.end > count || (range.size() == count && !may_be_empty(type_of(content)))) return false;
  with_collection(content, [&](auto& value) { moved::erase(value, range, garbage); });
  return true;
}

bool set_head(Content& content, Reader& in, collection::Garbage& garbage) {
  if (auto* stream = find_in<collection::Stream>(content))
    moved::set_stream_head(*stream, in, garbage);
  return in.finished();
}

bool insert_elements(Content& content, ValueSection section, std::uint64_t index, Reader& in) {
  if (section.kind != ValueSection::Kind::kMain) {
    auto* group = moved::group_to_change(content, section.group);
    return group != nullptr && moved::insert_in_group(*group, section.kind, in);
  }
  if (index > moved_count(content)) return false;
  with_collection(content, [&](auto& value) { moved::insert(value, index, in); });
  return in.ok();
}

}  // namespace holdfast::kv
