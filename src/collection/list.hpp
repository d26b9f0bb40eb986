#pragma once

#include <absl/functional/function_ref.h>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "collection/parted_tree.hpp"
#include "collection/text.hpp"

namespace holdfast::collection {

// A list of strings. Every function takes O(log n), besides its output.
class List {
 public:
  using Cells = PartedTree<Order::kSequence>;

  List() = default;
  std::uint64_t count() const { return elements_.count(); }
  std::uint64_t weight() const { return elements_.weight(); }               // see Tree::weight()
  std::uint64_t bytes() const { return sizeof(List) + elements_.bytes(); }  // of memory
  std::uint64_t digest() const { return elements_.sum().digest; }
  const Node* root() const { return elements_.root(); }  // see Tree::root()
  List clone() const { return List(elements_.clone()); }
  // These serve data tiering, which must not change the elements.
  const Cells& cells() const { return elements_; }
  Cells& cells() { return elements_; }
  List slice(CellRange range) const { return List(elements_.slice(range)); }
  // Empties the list. The garbage may be destroyed later.
  void discard(Garbage& garbage) { elements_.discard(garbage); }
  void compact(Compaction& compaction) { elements_.compact(compaction); }

  // REQUIRES: index < count().
  Text at(std::uint64_t index) const { return text_of(elements_.at(index)); }
  void set(std::uint64_t index, std::string_view value);
  // Inserts an element that will have this index. REQUIRES: index <= count().
  void insert(std::uint64_t index, std::string_view value);
  void push_front(std::string_view value) { insert(0, value); }
  void push_back(std::string_view value) { insert(count(), value); }
  // REQUIRES: begin <= end <= count().
  void erase(std::uint64_t begin, std::uint64_t end, Garbage& garbage);
  // REQUIRES: index < count().
  void erase(std::uint64_t index);

  // Erases the first `count` elements that are equal to the value, or the last ones if the
  // direction is backward. Returns their number. Calls note_found() for each, before it erases any.
  std::uint64_t erase_equal(
      std::string_view value, std::uint64_t count, Direction direction,
      absl::FunctionRef<void()> note_found = [] {});

  // Calls visit(string_view) for `count` elements, beginning with `index`. If it returns false, no
  // more elements are visited.
  // REQUIRES: there are so many elements in this direction, or `count` is zero.
  template <class Visit>
  void visit(std::uint64_t index, std::uint64_t count, Direction direction,
             const Visit& visit) const {
    std::uint64_t visited = 0;
    elements_.visit(index, count, direction, [&](const Cell& cell) {
      ++visited;
      return continues(visit, text_of(cell).view());
    });
    count_visits(visited);
  }
  // Searches `count` elements for the value, beginning with `index`, and returns the index of the
  // first one that is equal. REQUIRES: as for visit().
  std::optional<std::uint64_t> find(std::string_view value, std::uint64_t index,
                                    std::uint64_t count, Direction direction) const;

  // Writes the list in pieces. Appends elements to `piece`, about `bytes` and at least one, and
  // returns `next` for the next piece, or zero after the last one. `next` is zero for the first.
  std::uint64_t put_piece(std::uint64_t next, std::size_t bytes, std::string& piece) const {
    return put_piece(next, bytes, count(), piece);
  }
  // The same, but the piece ends before the element `end`.
  std::uint64_t put_piece(std::uint64_t next, std::size_t bytes, std::uint64_t end,
                          std::string& piece) const;
  // Converts between `next` and the index of the element with which that piece begins.
  static std::uint64_t cell_of_piece(std::uint64_t next) { return next; }
  std::uint64_t piece_at(std::uint64_t index) const { return index == count() ? 0 : index; }
  // The length of a single piece with the whole list. It takes constant time.
  std::uint64_t piece_bytes() const { return piece_bytes_of(count(), elements_.text_bytes()); }
  static std::uint64_t piece_bytes_of(std::uint64_t elements, std::uint64_t text_bytes) {
    return sizeof(std::uint32_t) * elements + text_bytes;
  }
  // Builds a list from its pieces, beginning with an empty one. Returns false if a piece is
  // malformed. Whatever the bytes are, the list stays valid.
  [[nodiscard]] bool add_piece(std::string_view piece);
  // Takes a stub in place of a piece.
  [[nodiscard]] bool add_stub(const Ref<Node>& stub) {
    elements_.exchange({count(), count()}, {&stub, 1});
    return true;
  }

 private:
  explicit List(Cells elements) : elements_(std::move(elements)) {}
  void count_change(bool is_at_end) const;
  void count_digests(std::uint64_t leaves) const;
  static Text text_of(const Cell& cell) { return PackedText::unpack(cell.text(), cell.mark); }

  Cells elements_;  // the mark of a cell says that it is a number, see PackedText
};

}  // namespace holdfast::collection
