#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "collection/dictionary.hpp"
#include "collection/text.hpp"
#include "collection/tree.hpp"

namespace holdfast::collection {

// A set of strings. Up to 512 integers are stored in ascending order, with 2, 4 or 8 bytes each.
// All other sets have the order of a Dictionary. Like there, every function takes O(log n), besides
// its output.
class Set {
 public:
  static constexpr std::uint64_t kIntegersMax = 512;

  Set() = default;
  std::uint64_t count() const;
  std::uint64_t weight() const {
    return has_integers() ? 8 * count() : members_.weight();
  }                             // see Tree::weight()
  std::uint64_t bytes() const;  // of memory
  std::uint64_t digest() const;
  const Node* root() const { return members_.root(); }  // has no cells with Encoding::kIntegers
  Set clone() const { return Set(members_.clone(), integers_.clone()); }
  // Empties the set. The garbage may be destroyed later.
  void discard(Garbage& garbage);
  void compact(Compaction& compaction) {
    members_.compact(compaction);
    integers_.compact(compaction);
  }

  enum class Encoding : std::uint8_t { kIntegers, kFew, kMany };
  Encoding encoding() const;

  bool contains(std::string_view member) const;
  bool add(std::string_view member);      // returns false if the member was there
  void add_new(std::string_view member);  // faster; REQUIRES: the member is not there
  bool erase(std::string_view member);    // returns false if there was no such member
  // See Dictionary::insert().
  bool insert(std::uint64_t index, std::string_view member) {
    return has_integers() ? add(member) : members_.insert(index, {member, Text(""), 0});
  }

  // REQUIRES: index < count().
  Text at(std::uint64_t index) const;
  // Calls visit(string_view) for `count` members, beginning with `index`. If it returns false, no
  // more members are visited.
  // REQUIRES: index + count <= count().
  template <class Visit>
  void visit(std::uint64_t index, std::uint64_t count, const Visit& visit) const;
  // For SSCAN: see Dictionary::scan(). Calls visit(string_view).
  template <class Visit>
  std::uint64_t scan(std::uint64_t position, std::uint64_t count, const Visit& visit) const;

  // As for List.
  std::uint64_t put_piece(std::uint64_t next, std::size_t bytes, std::string& piece) const;
  std::uint64_t piece_bytes() const;
  [[nodiscard]] bool add_piece(std::string_view piece);

 private:
  using Integers = Tree<Order::kSorted>;

  Set(Dictionary members, Integers integers)
      : members_(std::move(members)), integers_(std::move(integers)) {}

  bool has_integers() const { return !integers_.empty(); }
  bool add_integer(std::int64_t number);
  // Stores all members as strings.
  void convert();

  Dictionary members_;  // with empty values
  // A single cell: a byte with the width of the integers, and the integers. One of the two members
  // of this class is always empty.
  Integers integers_;
};

template <class Visit>
void Set::visit(std::uint64_t index, std::uint64_t count, const Visit& visit) const {
  if (has_integers()) {
    while (count-- > 0 && continues(visit, at(index++).view())) {
    }
  } else {
    members_.visit_keys(index, count, visit);
  }
}

template <class Visit>
std::uint64_t Set::scan(std::uint64_t position, std::uint64_t count, const Visit& visit) const {
  if (!has_integers()) {
    return members_.scan(position, count, [&](const Dictionary::Entry& entry) {
      return continues(visit, entry.key);
    });
  }
  this->visit(0, this->count(), visit);
  return 0;
}

}  // namespace holdfast::collection
