#include "collection/sorted_set.hpp"

#include <bit>
#include <cmath>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "base/codec.hpp"
#include "base/work_meter.hpp"
#include "collection/hash_position.hpp"
#include "collection/ordered_number.hpp"

namespace holdfast::collection {
namespace {

constexpr std::size_t kIndexHeadBytes = HashPosition::kBytes + MemberCell::kScoreBytes;
// The tree and the index share longer names.
constexpr std::size_t kNameMax = 48;
constexpr std::uint64_t kSweptByChange = 3;  // members; this work is not counted

NewCell index_cell(double score, std::string_view name, const Ref<Blob>& blob) {
  return NewCell({HashPosition(name).bytes(), OrderedNumber(ordered_score(score)).view(),
                  blob ? std::string_view() : name},
                 blob);
}

}  // namespace

SortedSet::Member SortedSet::member_of(const Cell& cell) {
  return {MemberCell::name(cell), score_of_ordered(MemberCell::key(cell))};
}

SortedSet::Member SortedSet::indexed_member_of(const Cell& cell) {
  return {Text(cell.text(kIndexHeadBytes)),
          score_of_ordered(OrderedNumber::read(cell.bytes.substr(HashPosition::kBytes)))};
}

SortedSet SortedSet::clone() const {
  SortedSet set;
  set.members_ = members_.clone();
  if (index_)
    set.index_ =
        std::make_unique<Index>(Index{index_->cells.clone(), index_->swept, index_->left_bytes});
  return set;
}

void SortedSet::discard(Garbage& garbage) {
  members_.discard(garbage);
  discard_index(garbage);
}

void SortedSet::discard_index(Garbage& garbage) {
  if (index_) std::exchange(index_, nullptr)->cells.discard(garbage);
}

void SortedSet::compact(Compaction& compaction) {
  members_.compact(compaction, [&](const Cell& cell, const Blob& copy) {
    if (!index_) return false;
    const Cursor at = find_indexed(copy.view());
    return !at.at_end() && (*at).blob == cell.blob && index_->cells.relink(at, copy);
  });
  if (!index_) return;
  if (compaction.should_move(index_.get())) index_ = std::make_unique<Index>(std::move(*index_));
  index_->cells.compact(compaction);
}

// The first member that is not before this one. `score` is an ordered number.
Cursor SortedSet::find(std::uint64_t score, std::string_view name) const {
  return members_.find(score, [&](const Cell& cell) {
    const std::uint64_t other = MemberCell::key(cell);
    return other != score ? other <=> score : MemberCell::name(cell).view() <=> name;
  });
}

Cursor SortedSet::find_among_few(std::string_view name) const {
  const PackedText packed(name);
  return members_.find_if([&, wanted = Wanted(packed.bytes())](const Cell& cell) {
    if (cell.blob != nullptr) return wanted == cell.text();  // this counts long comparisons
    return MemberCell::has_name(cell, name, packed, wanted);
  });
}

Cursor SortedSet::find_indexed(std::string_view name) const {
  const std::uint64_t position = HashPosition(name).number();
  return index_->cells.find(position, [&](const Cell& cell) {
    const std::uint64_t other = IndexCells::key_of(cell);
    return other != position ? other <=> position : cell.text(kIndexHeadBytes) <=> name;
  });
}

bool SortedSet::is_current(const Member& indexed) const {
  const Cursor at = find(ordered_score(indexed.score), indexed.name.view());
  if (at.at_end()) return false;
  const Member member = member_of(*at);
  return member.score == indexed.score && member.name.view() == indexed.name.view();
}

std::optional<double> SortedSet::score(std::string_view name) const {
  // Replicas differ in whether a few members have an index, but must count the same work.
  if (count() > kFewMax) {
    count_work(Effort::kHashSearch, depth_of(count()));
    count_work(Effort::kCopy, 2 * name.size());
    const Cursor at = find_indexed(name);
    if (at.at_end()) return std::nullopt;
    const Member member = indexed_member_of(*at);
    const bool exists = member.name.view() == name && (!needs_sweep() || is_current(member));
    return exists ? std::optional(member.score) : std::nullopt;
  }
  const Cursor at = find_among_few(name);
  count_work(Effort::kComparison, 2 * at.index());
  return at.at_end() ? std::nullopt : std::optional(score_of_ordered(MemberCell::key(*at)));
}

std::optional<std::uint64_t> SortedSet::rank(std::string_view name) const {
  count_work(Effort::kScoreSearch, depth_of(count()));
  const auto score = this->score(name);
  if (!score) return std::nullopt;
  return find(ordered_score(*score), name).index();
}

bool SortedSet::set(std::string_view name, double score) {
  CHECK(!std::isnan(score));
  const auto old = this->score(name);
  if (old == score) return false;
  const std::string same_name(name);  // the argument may be a view of this set
  if (old) members_.erase(find(ordered_score(*old), name));
  insert(same_name, score);
  return !old;
}

void SortedSet::insert(std::string_view name, double score) {
  count_work(Effort::kScoreChange, depth_of(count()));
  count_work(Effort::kCopy, 12 * name.size());
  const Ref<Blob> blob = name.size() > kNameMax ? Blob::make(name) : Ref<Blob>();
  members_.insert(find(ordered_score(score), name), MemberCell::make(score, name, blob),
                  count() < kFewMax ? Leaf::kBytesMax : Members::kLeafBytes);
  if (index_) {
    sweep(kSweptByChange);
    const Cursor at = find_indexed(name);
    const NewCell cell = index_cell(score, name, blob);
    if (!at.at_end() && indexed_member_of(*at).name.view() == name) {
      index_->cells.replace(at, cell);
    } else {
      index_->cells.insert(at, cell);
    }
  } else if (count() > kFewMax) {
    build_index();
  }
}

void SortedSet::build_index() {
  index_ = std::make_unique<Index>();
  members_.visit(0, count(), Direction::kForward, [&](const Cell& cell) {
    const Member member = member_of(cell);
    index_->cells.insert(find_indexed(member.name.view()),
                         index_cell(member.score, member.name.view(), cell.share_blob()));
  });
}

bool SortedSet::erase(std::string_view name) {
  const auto score = this->score(name);
  if (!score) return false;
  const Cursor at = find(ordered_score(*score), name);
  count_work(Effort::kScoreChange, depth_of(count()));
  if (index_) index_->cells.erase(find_indexed(name));
  members_.erase(at);
  sweep(kSweptByChange);
  return true;
}

void SortedSet::erase(std::uint64_t begin, std::uint64_t end, Garbage& garbage) {
  constexpr std::uint64_t kAtOnce = 256;  // so many members are erased from the index at once
  count_work(end - begin == 1 ? Effort::kIdChange : Effort::kCut, depth_of(count()));
  if (count() > kFewMax && end - begin <= kAtOnce) count_work(Effort::kIndexChange, end - begin);
  if (index_ && end - begin <= kAtOnce) {
    members_.visit(begin, end - begin, Direction::kForward, [&](const Cell& cell) {
      index_->cells.erase(find_indexed(member_of(cell).name.view()));
    });
  }
  if (end - begin == 1) {
    members_.erase(members_.at(begin));
  } else {
    for (Members& removed : members_.cut(begin, end)) {
      if (index_ && end - begin > kAtOnce) index_->left_bytes += removed.bytes();
      removed.discard(garbage);
    }
  }
  if (count() <= kFewMax / 2) discard_index(garbage);
  // A scan passes the erased members, which can't count as work. A small index is quickly rebuilt.
  constexpr std::uint64_t kRebuiltMax = 32'768, kErasedPerMember = 4;
  const auto is_most = [&](std::uint64_t erased) {
    return count() > kFewMax && count() <= kRebuiltMax && erased > kErasedPerMember * count();
  };
  if (is_most(end - begin)) count_work(Effort::kIndexChange, count());
  if (index_ && is_most(index_->cells.count() - count())) {
    discard_index(garbage);
    build_index();
  }
  sweep(kSweptByChange);
}

bool SortedSet::sweep(std::uint64_t count) {
  if (!needs_sweep()) return false;
  Cursor at = index_->cells.find(
      index_->swept, [&](const Cell& cell) { return IndexCells::key_of(cell) <=> index_->swept; });
  const std::uint64_t first = at.index();
  std::vector<std::uint64_t> erased;
  for (std::uint64_t visited = 0; !at.at_end(); at.next(), ++visited) {
    const std::uint64_t position = IndexCells::key_of(*at);
    // The next call can't continue between members with the same position.
    if (std::exchange(index_->swept, position) != position && visited >= count) break;
    if (!is_current(indexed_member_of(*at))) erased.push_back(first + visited);
  }
  if (at.at_end()) index_->swept = 0;
  const std::uint64_t left = index_->cells.count() - this->count();
  index_->left_bytes -= index_->left_bytes * erased.size() / left;
  index_->cells.erase(erased);
  return needs_sweep();
}

std::uint64_t SortedSet::count_below(double score) const {
  count_work(Effort::kScoreSearch, depth_of(count()));
  return find(ordered_score(score), "").index();
}

std::uint64_t SortedSet::count_up_to(double score) const {
  count_work(Effort::kScoreSearch, depth_of(count()));
  // No member comes before the empty name with the next number.
  return find(ordered_score(score) + 1, "").index();
}

std::uint64_t SortedSet::count_below(std::string_view name) const {
  count_work(Effort::kScoreSearch, depth_of(count()));
  return count() == 0 ? 0 : find(ordered_score(at(0).score), name).index();
}

std::uint64_t SortedSet::count_up_to(std::string_view name) const {
  std::string next(name);
  next += '\0';  // no string is between the two
  return count_below(next);
}

// A piece has for each member its score, as the bits of a double, and its name as a byte string.
std::uint64_t SortedSet::put_piece(std::uint64_t next, std::size_t bytes,
                                   std::string& piece) const {
  const std::size_t begin = piece.size();
  Writer out(piece);
  visit(next, count() - next, Direction::kForward, [&](const Member& member) {
    out.put(std::bit_cast<std::uint64_t>(member.score));
    out.put_bytes(member.name.view());
    ++next;
    return piece.size() - begin < bytes;
  });
  return next == count() ? 0 : next;
}

std::uint64_t SortedSet::piece_bytes() const {
  return (sizeof(double) + sizeof(std::uint32_t)) * count() + members_.text_bytes();
}

bool SortedSet::add_piece(std::string_view piece) {
  Reader in(piece);
  while (!in.at_end()) {
    const auto score = std::bit_cast<double>(in.u64());
    const std::string_view name = in.bytes();
    if (!in.ok() || std::isnan(score) || this->score(name)) return false;
    if (!find(ordered_score(score), name).at_end()) return false;  // they must be sorted
    insert(name, score);
  }
  return in.ok();
}

}  // namespace holdfast::collection
