#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "collection/tree_difference.hpp"
#include "kv/shards/move_records.hpp"

// All that a move knows about each type of collection; see CollectionSender. A collection consists
// of sections, which are trees with one cell for each element, and of a small head with the rest.
// Documents and filters have no such trees; see StructurePatches.
namespace holdfast::kv {

struct ValueSection {
  // The main section has the elements that moved_count() counts.
  enum class Kind : std::uint8_t { kMain, kConsumers, kPending };

  Kind kind = Kind::kMain;
  std::string_view group = {};  // of a stream
};

// The parts in which two versions of a collection may differ. It is valid as long as both are.
struct VersionPair {
  struct Trees {
    ValueSection section;
    const collection::Node* before = nullptr;
    const collection::Node* after = nullptr;
  };
  // The main section is the first. Elements may refer to those of earlier sections.
  std::vector<Trees> sections;
  std::string head = {};     // for set_head(); empty if the type has none
  std::uint64_t effort = 0;  // that it took to make this object; see TreeDifference::step()
};

// The number of elements in the main section. Those of a document or filter are bytes.
std::uint64_t moved_count(const Content& content);

// These functions are for the source. The first one returns nullopt if `after` must be sent whole.
std::optional<VersionPair> pair_versions(const Content& before, const Content& after);
// Returns as many elements as the chunk has room for, at least one, and takes them out of `range`.
// They belong at the range's former beginning. A range that reaches the end of its section is
// taken from the front.
std::string take_elements(const Content& content, ValueSection section,
                          collection::CellRange& range, ChunkWriter& chunk);
// Whether the time to erase a range hardly depends on its size.
bool erases_in_bulk(Type type, ValueSection section);

// These are for the target. They return false if the arguments don't fit the collection, which
// stays valid in any case.
bool erase_elements(Content& content, ValueSection section, collection::CellRange range,
                    collection::Garbage& garbage);
bool set_head(Content& content, Reader& in, collection::Garbage& garbage);
bool insert_elements(Content& content, ValueSection section, std::uint64_t index, Reader& in);

}  // namespace holdfast::kv
