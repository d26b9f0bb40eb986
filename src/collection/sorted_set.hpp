#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "collection/text.hpp"
#include "collection/tree.hpp"

namespace holdfast::collection {

// A set of strings with scores, sorted by score and then by the bytes of the member. Every function
// takes O(log n), besides its output.
//
// A set with more than a few members also has an index of them. Erasing a range would take long if
// all its members had to be found in the index. So they stay there at first, and sweep() erases
// them step by step. Until then, the index is not trusted: a member only exists if it is
// found in the sorted tree as well.
class SortedSet {
 public:
  // Larger sets have an index, and ZSCAN returns them in parts.
  static constexpr std::uint64_t kFewMax = 128;

  // The member is valid until the set changes.
  struct Member {
    Text name;
    double score;
  };

  SortedSet() = default;
  std::uint64_t count() const { return members_.count(); }
  std::uint64_t weight() const { return members_.weight(); }  // see Tree::weight()
  std::uint64_t bytes() const {                               // of memory
    return sizeof(SortedSet) + members_.bytes() +
           (index_ ? sizeof(Index) + index_->cells.bytes() : 0);
  }
  std::uint64_t digest() const { return members_.sum().digest; }
  const Node* root() const { return members_.root(); }  // see Tree::root()
  SortedSet clone() const;
  // Empties the set. The garbage may be destroyed later.
  void discard(Garbage& garbage);
  void compact(Compaction& compaction);

  std::optional<double> score(std::string_view name) const;
  // The number of members before this one. Returns nullopt if there is no such member.
  std::optional<std::uint64_t> rank(std::string_view name) const;
  // Adds a member, or changes its score. Returns true if the member is new. A negative zero becomes
  // zero. REQUIRES: the score is a number, or infinite.
  bool set(std::string_view name, double score);
  bool erase(std::string_view name);  // returns false if there is no such member
  // Erases the members with these ranks. REQUIRES: begin <= end <= count().
  void erase(std::uint64_t begin, std::uint64_t end, Garbage& garbage);

  // Ranks by score: the number of members with a lower score, and of those that are not higher.
  std::uint64_t count_below(double score) const;
  std::uint64_t count_up_to(double score) const;
  // The same for the order of the names, for sets whose members all have the same score.
  std::uint64_t count_below(std::string_view name) const;
  std::uint64_t count_up_to(std::string_view name) const;

  // REQUIRES: rank < count().
  Member at(std::uint64_t rank) const { return member_of(*members_.at(rank)); }
  // Calls visit(member) for `count` members, beginning with `rank`. If it returns false, no more
  // members are visited. REQUIRES: there are so many members in this direction, or `count` is zero.
  template <class Visit>
  void visit(std::uint64_t rank, std::uint64_t count, Direction direction,
             const Visit& visit) const {
    std::uint64_t visited = 0;
    members_.visit(rank, count, direction, [&](const Cell& cell) {
      ++visited;
      return continues(visit, member_of(cell));
    });
    count_visits(visited);
  }
  // For ZSCAN. Calls visit(member) for about `count` members whose hash positions are at least
  // `position`, or for all if there are only a few. Returns the position with which to continue, or
  // zero if there are no more. Every member that exists during the whole scan is visited, even if
  // its score changes. If `visit` returns false, the call ends as soon as possible.
  template <class Visit>
  std::uint64_t scan(std::uint64_t position, std::uint64_t count, const Visit& visit) const;

  // Erases what was left in the index, if anything, and visits up to `count` members of the index
  // for that. Returns false if nothing is left. Every change does this for a few members; a caller
  // with time can free the memory earlier.
  bool sweep(std::uint64_t count);
  // Whether so much memory is left in the index that a walk through all of it is worth its time.
  bool is_worth_sweeping() const {
    return index_ && index_->left_bytes > 0 && needs_sweep() &&
           index_->left_bytes > members_.bytes() / 16;
  }

  // As for List.
  std::uint64_t put_piece(std::uint64_t next, std::size_t bytes, std::string& piece) const;
  std::uint64_t piece_bytes() const;
  [[nodiscard]] bool add_piece(std::string_view piece);

 private:
  using Members = Tree<Order::kMembers>;  // see MemberCell
  // 4 bytes hash position with the highest byte first, the 8 bytes of the score, and the name.
  using IndexCells = Tree<Order::kIndex>;
  struct Index {
    IndexCells cells;
    std::uint64_t swept = 0;       // sweep() continues at this hash position
    std::uint64_t left_bytes = 0;  // about the memory of the erased members, if there are any
  };

  static Member member_of(const Cell& cell);
  static Member indexed_member_of(const Cell& cell);
  Cursor find(std::uint64_t score, std::string_view name) const;
  Cursor find_among_few(std::string_view name) const;  // the end if the member is missing
  Cursor find_indexed(std::string_view name) const;
  // Whether the index may have members that were erased.
  bool needs_sweep() const { return index_ && index_->cells.count() > count(); }
  bool is_current(const Member& indexed) const;
  void insert(std::string_view name, double score);
  void build_index();
  void discard_index(Garbage& garbage);

  Members members_;
  std::unique_ptr<Index> index_;  // null if there are only a few members
};

template <class Visit>
std::uint64_t SortedSet::scan(std::uint64_t position, std::uint64_t count,
                              const Visit& visit) const {
  if (this->count() <= kFewMax) {
    this->visit(0, this->count(), Direction::kForward, visit);
    return 0;
  }
  const bool check = needs_sweep();
  Cursor at = index_->cells.find(
      position, [&](const Cell& cell) { return IndexCells::key_of(cell) <=> position; });
  for (std::uint64_t visited = 0; !at.at_end(); at.next()) {
    // Erased members must not influence the reply: a set from a snapshot does not have them.
    const Member member = indexed_member_of(*at);
    if (check && !is_current(member)) continue;
    const std::uint64_t next = IndexCells::key_of(*at);
    // The scan can't continue between members with the same position.
    if (visited >= count && next != position) return next;
    position = next;
    ++visited;
    if (!continues(visit, member)) count = 0;
  }
  return 0;
}

}  // namespace holdfast::collection
