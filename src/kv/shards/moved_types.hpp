#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "collection/tree_difference.hpp"
#include "kv/shards/move_records.hpp"

// The type-specific code for moving collections between shards; see CollectionSender. A collection
// is treated as one or more sections (trees of elements) and a head (metadata, such as a stream's
// last id). JSON documents and Bloom filters have no such trees; see StructurePatches.
namespace holdfast::kv {

struct ValueSection {
  // kMain is the collection's own elements. The other kinds belong to a stream's consumer group.
  enum class Kind : std::uint8_t { kMain, kConsumers, kPending };

  Kind kind = Kind::kMain;
  std::string_view group = {};  // the stream's consumer group, unless `kind` is kMain
};

// The parts in which two versions of a collection may differ. Both must outlive this object.
struct VersionPair {
  struct Trees {
    ValueSection section;
    const collection::Node* before = nullptr;
    const collection::Node* after = nullptr;
    collection::TreeDifference::DigestOf digest_of = nullptr;
  };
  // The collection's own elements come first. The order matters, because elements may refer to an
  // earlier section, as a pending entry refers to its consumer.
  std::vector<Trees> sections;
  std::string head = {};     // metadata for set_head(); empty if the type has none
  std::uint64_t effort = 0;  // the cost of building this object, in cell comparisons
};

// Returns a collection's number of elements. For JSON or a Bloom filter, returns the size in bytes.
std::uint64_t moved_count(const Content& content);

// The next three functions run at the source shard. pair_versions() returns nullopt if `after` must
// be sent whole.
std::optional<VersionPair> pair_versions(const Content& before, const Content& after);
// Encodes as many elements of `range` as fit into the chunk, at least one, and shrinks `range`
// accordingly. The target must insert the elements at the old range.begin.
//
// Elements normally come from the front of `range`. For a list, they come from the back unless
// `range` reaches the list's end.
std::string take_elements(const Content& content, ValueSection section,
                          collection::CellRange& range, ChunkWriter& chunk);
// Whether erasing a range of many elements is about as fast as erasing a few.
bool erases_in_bulk(Type type, ValueSection section);

// These functions run at the target shard. They return false if the arguments are invalid for the
// collection, and never corrupt it.
bool erase_elements(Content& content, ValueSection section, collection::CellRange range,
                    collection::Garbage& garbage);
bool set_head(Content& content, Reader& in, collection::Garbage& garbage);
bool insert_elements(Content& content, ValueSection section, std::uint64_t index, Reader& in);

}  // namespace holdfast::kv
