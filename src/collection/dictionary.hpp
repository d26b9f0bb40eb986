#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "collection/text.hpp"
#include "collection/tree.hpp"

namespace holdfast::collection {

// The fields of a hash with their values, or the members of a set with empty values.
//
// As long as there are only a few entries, they are in the order in which they were inserted, in a
// single leaf. When there are too many for that, they are sorted by hash position, the first 32
// bits of the key's hash, and then by key. They stay sorted even if most of them are erased later.
// So the order never depends on the shape of the tree.
//
// Up to 512 sorted entries stay in one leaf if they fit, and most fields omit their hash positions.
class Dictionary {
 private:
  using Cells = Tree<Order::kHashed>;
  static constexpr std::uint8_t kSorted = Leaf::kKeepsDigest;  // a tag, see Tree::tag()

 public:
  static constexpr std::uint64_t kFewMax = 128;  // entries in the order of their insertion

  // The views are valid until the dictionary changes.
  struct Entry {
    std::string_view key;
    Text value;
    std::uint64_t expires_ms;  // zero: never
  };
  struct Place {
    Cursor at;    // of the key, or of the place at which it would be inserted
    bool exists;  // whether the key is there
  };

  Dictionary() = default;
  const Node* root() const { return cells_.root(); }  // see Tree::root()
  Dictionary clone() const { return Dictionary(cells_.clone()); }
  void discard(Garbage& garbage) { cells_.discard(garbage); }
  void compact(Compaction& compaction) { cells_.compact(compaction); }

  bool is_sorted() const { return cells_.tag() == kSorted; }
  std::uint64_t count() const { return cells_.count(); }
  std::uint64_t weight() const { return cells_.weight(); }  // see Tree::weight()
  std::uint64_t bytes() const { return cells_.bytes(); }
  std::uint64_t text_bytes() const { return cells_.text_bytes(); }  // of the keys and values
  std::uint64_t digest() const;

  Place find(std::string_view key) const;
  // The same, but faster. REQUIRES: there is no such key.
  Place find_new(std::string_view key) const {
    return is_sorted() ? find(key) : Place{cells_.at(count()), false};
  }
  // `place` is what find() returned for the key. The dictionary has not changed since then.
  void put(const Place& place, std::string_view key, std::string_view value,
           std::uint64_t expires_ms);
  void set_expiry(const Place& place, std::uint64_t expires_ms);  // REQUIRES: place.exists
  void erase(const Place& place) { cells_.erase(place.at); }      // REQUIRES: place.exists

  Entry at(const Place& place) const { return entry_of(*place.at); }
  Entry at(std::uint64_t index) const { return entry_of(*cells_.at(index)); }
  // Calls visit(entry) for `count` entries, beginning with `index`; see continues().
  template <class Visit>
  void visit(std::uint64_t index, std::uint64_t count, const Visit& visit) const {
    cells_.visit(index, count, Direction::kForward,
                 [&](const Cell& cell) { return continues(visit, entry_of(cell)); });
  }
  // The same with only the keys, which is faster.
  template <class Visit>
  void visit_keys(std::uint64_t index, std::uint64_t count, const Visit& visit) const {
    cells_.visit(index, count, Direction::kForward,
                 [&](const Cell& cell) { return continues(visit, key_in(cell)); });
  }
  // Calls visit(entry) for about `count` entries whose hash positions are at least `position`.
  // Returns the position with which to continue, or zero if there are no more entries. Every entry
  // that exists during the whole scan is visited. If `visit` returns false, the call ends as soon
  // as possible. If the entries are not sorted, `position` and `count` are ignored.
  template <class Visit>
  std::uint64_t scan(std::uint64_t position, std::uint64_t count, const Visit& visit) const;

  // Adds an entry, at `index` unless the entries are sorted. Returns false if the key is there.
  // REQUIRES: index <= count().
  bool insert(std::uint64_t index, const Entry& entry);

  // Rebuilds a dictionary, entry by entry in its order. Returns false if the entry can't follow
  // those before it in a dictionary that is or is not sorted.
  [[nodiscard]] bool append(bool is_sorted, std::string_view key, std::string_view value,
                            std::uint64_t expires_ms);

 private:
  explicit Dictionary(Cells cells) : cells_(std::move(cells)) {}

  Place find_among_few(std::string_view key) const;
  std::string_view key_in(const Cell& cell) const;
  Entry entry_of(const Cell& cell) const;
  bool must_sort_for(const NewCell& cell, bool replaces_another) const;
  void sort();
  std::size_t leaf_bytes_max() const;

  Cells cells_;
};

template <class Visit>
std::uint64_t Dictionary::scan(std::uint64_t position, std::uint64_t count,
                               const Visit& visit) const {
  if (!is_sorted()) {
    this->visit(0, this->count(), visit);
    return 0;
  }
  Cursor at =
      cells_.find(position, [&](const Cell& cell) { return Cells::key_of(cell) <=> position; });
  for (std::uint64_t visited = 0; !at.at_end(); at.next(), ++visited) {
    const std::uint64_t next = Cells::key_of(*at);
    // The scan can't continue between entries with the same position.
    if (visited >= count && next != position) return next;
    position = next;
    if (!continues(visit, entry_of(*at))) count = 0;
  }
  return 0;
}

}  // namespace holdfast::collection
