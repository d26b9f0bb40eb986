#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "collection/text.hpp"
#include "collection/tree.hpp"

namespace holdfast::collection {

// A list of strings. Every function takes O(log n), besides its output.
class List {
 public:
  List() = default;
  std::uint64_t count() const { return elements_.count(); }
  std::uint64_t weight() const { return elements_.weight(); }               // see Tree::weight()
  std::uint64_t bytes() const { return sizeof(List) + elements_.bytes(); }  // of memory
  std::uint64_t digest() const { return elements_.sum().digest; }
  const Node* root() const { return elements_.root(); }  // see Tree::root()
  List clone() const { return List(elements_.clone()); }
  // Empties the list. The garbage may be destroyed later.
  void discard(Garbage& garbage) { elements_.discard(garbage); }
  void compact(Compaction& compaction) { elements_.compact(compaction); }

  // REQUIRES: index < count().
  Text at(std::uint64_t index) const { return text_of(*elements_.at(index)); }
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
  // direction is backward. Returns their number.
  std::uint64_t erase_equal(std::string_view value, std::uint64_t count, Direction direction);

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
  std::uint64_t put_piece(std::uint64_t next, std::size_t bytes, std::string& piece) const;
  // The length of a single piece with the whole list. It takes constant time.
  std::uint64_t piece_bytes() const {
    return sizeof(std::uint32_t) * count() + elements_.text_bytes();
  }
  // Builds a list from its pieces, beginning with an empty one. Returns false if a piece is
  // malformed. Whatever the bytes are, the list stays valid.
  [[nodiscard]] bool add_piece(std::string_view piece);

 private:
  using Elements = Tree<Order::kSequence>;

  explicit List(Elements elements) : elements_(std::move(elements)) {}
  void count_change(bool is_at_end) const;
  void count_digests(std::uint64_t leaves) const;
  static Text text_of(const Cell& cell) { return PackedText::unpack(cell.text(), cell.mark); }

  Elements elements_;  // the mark of a cell says that it is a number, see PackedText
};

}  // namespace holdfast::collection
