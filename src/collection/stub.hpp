#pragma once

#include <cstddef>
#include <cstdint>

#include "collection/leaf.hpp"
#include "collection/stream_id.hpp"

namespace holdfast::collection {

// A part of a list or stream is a run of cells that are stored together on the disk. It has about
// this weight; see Tree::weight().
inline constexpr std::uint64_t kPartWeight = 128 << 10;

// Takes the place of a leaf in a tree, and stands for some or all cells of a part. A part never
// changes, and neither does a stub. So a cell is erased by a new stub that leaves it out.
class Stub : public Node {
 public:
  static constexpr std::uint8_t kTag = 2;
  static constexpr std::size_t kBytes = 112;  // of memory, for the derived class

  // The facts about the stub's cells that are known without the disk; see Summary.
  struct Cells {
    std::uint64_t digest = 0;
    std::uint32_t skipped = 0;  // the part has this many cells before them
    std::uint32_t count = 0;
    std::uint32_t weight = 0;
    std::uint32_t text = 0;
    StreamId first = {};  // both ids are zero in a list
    StreamId last = {};
  };

  explicit Stub(const Cells& own) : Node(0, kTag), cells(own) {}
  Stub(const Stub&) = delete;
  Stub& operator=(const Stub&) = delete;
  virtual ~Stub() = default;

  // Returns the root of a tree with all cells of the part, or throws if they can't be read. The
  // cells stay in memory at least until another part is loaded.
  virtual Ref<Node> load() const = 0;
  // Says that load() will be called soon.
  virtual void expect_load() const = 0;
  // Returns a stub for other cells of the same part.
  virtual Ref<Node> with(const Cells& other) const = 0;

  const Cells cells;
};

inline bool is_stub(const Node& node) {
  return node.tag == Stub::kTag;
}
inline const Stub& as_stub(const Node& node) {
  return static_cast<const Stub&>(node);
}

}  // namespace holdfast::collection
