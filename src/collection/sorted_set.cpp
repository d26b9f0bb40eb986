#include "collection/sorted_set.hpp"

#include <bit>
#include <cmath>

#include "base/check.hpp"
#include "base/codec.hpp"
#include "collection/hash_position.hpp"
#include "collection/ordered_number.hpp"

namespace holdfast::collection {
namespace {

constexpr std::size_t kScoreBytes = 8;
constexpr std::size_t kIndexHeadBytes = HashPosition::kBytes + kScoreBytes;
// The tree and the index share longer names.
constexpr std::size_t kNameMax = 48;

// Numbers that are sorted as the scores are.
std::uint64_t ordered(double score) {
  constexpr std::uint64_t kSign = std::uint64_t{1} << 63;
  const auto bits = std::bit_cast<std::uint64_t>(score == 0 ? 0.0 : score);
  return (bits & kSign) != 0 ? ~bits : bits | kSign;
}
double score_of(std::uint64_t ordered) {
  constexpr std::uint64_t kSign = std::uint64_t{1} << 63;
  return std::bit_cast<double>((ordered & kSign) != 0 ? ordered & ~kSign : ~ordered);
}

// `blob` is null, or has the name.
NewCell member_cell(double score, std::string_view name, const Ref<Blob>& blob) {
  return NewCell({OrderedNumber(ordered(score)).view(), blob ? std::string_view() : name}, blob);
}
NewCell index_cell(double score, std::string_view name, const Ref<Blob>& blob) {
  return NewCell({HashPosition(name).bytes(), OrderedNumber(ordered(score)).view(),
                  blob ? std::string_view() : name},
                 blob);
}

}  // namespace

SortedSet::Member SortedSet::member_of(const Cell& cell) {
  return {cell.text(kScoreBytes), score_of(OrderedNumber::read(cell.bytes))};
}

SortedSet::Member SortedSet::indexed_member_of(const Cell& cell) {
  return {cell.text(kIndexHeadBytes),
          score_of(OrderedNumber::read(cell.bytes.substr(HashPosition::kBytes)))};
}

void SortedSet::discard(Garbage& garbage) {
  members_.discard(garbage);
  index_.discard(garbage);
}

void SortedSet::compact(Compaction& compaction) {
  members_.compact(compaction, [&](const Cell& cell, const Blob& copy) {
    const Cursor at = find_indexed(copy.view());
    return !at.at_end() && (*at).blob == cell.blob && index_.relink(at, copy);
  });
  index_.compact(compaction);
}

// The first member that is not before this one. `score` is an ordered number.
Cursor SortedSet::find(std::uint64_t score, std::string_view name) const {
  return members_.find(score, [&](const Cell& cell) {
    const std::uint64_t other = OrderedNumber::read(cell.bytes);
    return other != score ? other <=> score : cell.text(kScoreBytes) <=> name;
  });
}

Cursor SortedSet::find_indexed(std::string_view name) const {
  const std::uint64_t position = HashPosition(name).number();
  return index_.find(position, [&](const Cell& cell) {
    const std::uint64_t other = Index::key_of(cell);
    return other != position ? other <=> position : cell.text(kIndexHeadBytes) <=> name;
  });
}

bool SortedSet::is_current(const Member& indexed) const {
  const Cursor at = find(ordered(indexed.score), indexed.name);
  if (at.at_end()) return false;
  const Member member = member_of(*at);
  return member.score == indexed.score && member.name == indexed.name;
}

std::optional<double> SortedSet::score(std::string_view name) const {
  if (!index_.empty()) {
    const Cursor at = find_indexed(name);
    if (at.at_end()) return std::nullopt;
    const Member member = indexed_member_of(*at);
    const bool exists = member.name == name && (!needs_sweep() || is_current(member));
    return exists ? std::optional(member.score) : std::nullopt;
  }
  const Cursor at = members_.find_if(
      [wanted = Wanted(name)](const Cell& cell) { return wanted == cell.text(kScoreBytes); });
  return at.at_end() ? std::nullopt : std::optional(member_of(*at).score);
}

std::optional<std::uint64_t> SortedSet::rank(std::string_view name) const {
  const auto score = this->score(name);
  if (!score) return std::nullopt;
  return find(ordered(*score), name).index();
}

bool SortedSet::set(std::string_view name, double score) {
  CHECK(!std::isnan(score));
  const auto old = this->score(name);
  if (old == score) return false;
  const std::string same_name(name);  // the argument may be a view of this set
  if (old) members_.erase(find(ordered(*old), name));
  insert(same_name, score);
  return !old;
}

void SortedSet::insert(std::string_view name, double score) {
  const Ref<Blob> blob = name.size() > kNameMax ? Blob::make(name) : Ref<Blob>();
  members_.insert(find(ordered(score), name), member_cell(score, name, blob),
                  count() < kFewMax ? Leaf::kBytesMax : Members::kLeafBytes);
  if (!index_.empty()) {
    sweep(8);
    const Cursor at = find_indexed(name);
    const NewCell cell = index_cell(score, name, blob);
    if (!at.at_end() && indexed_member_of(*at).name == name) {
      index_.replace(at, cell);
    } else {
      index_.insert(at, cell);
    }
  } else if (count() > kFewMax) {
    members_.visit(0, count(), Direction::kForward, [&](const Cell& cell) {
      const Member member = member_of(cell);
      index_.insert(find_indexed(member.name),
                    index_cell(member.score, member.name, cell.share_blob()));
    });
  }
}

bool SortedSet::erase(std::string_view name) {
  const auto score = this->score(name);
  if (!score) return false;
  const Cursor at = find(ordered(*score), name);
  if (!index_.empty()) index_.erase(find_indexed(name));
  members_.erase(at);
  sweep(8);
  return true;
}

void SortedSet::erase(std::uint64_t begin, std::uint64_t end, Garbage& garbage) {
  constexpr std::uint64_t kAtOnce = 256;  // so many members are erased from the index at once
  if (!index_.empty() && end - begin <= kAtOnce) {
    members_.visit(begin, end - begin, Direction::kForward,
                   [&](const Cell& cell) { index_.erase(find_indexed(member_of(cell).name)); });
  }
  if (end - begin == 1) {
    members_.erase(members_.at(begin));
  } else {
    for (Members& removed : members_.cut(begin, end)) removed.discard(garbage);
  }
  if (count() <= kFewMax / 2) index_.discard(garbage);
  sweep(8);
}

bool SortedSet::sweep(std::uint64_t count) {
  for (std::uint64_t visited = 0; needs_sweep();) {
    Cursor at =
        index_.find(swept_, [&](const Cell& cell) { return Index::key_of(cell) <=> swept_; });
    for (; !at.at_end(); at.next()) {
      const std::uint64_t position = Index::key_of(*at);
      const bool is_next = position != swept_;
      swept_ = position;
      // The next call can't continue between members with the same position.
      if (visited >= count && is_next) return true;
      ++visited;
      if (!is_current(indexed_member_of(*at))) break;
    }
    if (at.at_end()) {
      swept_ = 0;
    } else {
      index_.erase(at);
    }
  }
  return false;
}

std::uint64_t SortedSet::count_below(double score) const {
  return find(ordered(score), "").index();
}

std::uint64_t SortedSet::count_up_to(double score) const {
  // No member comes before the empty name with the next number.
  return find(ordered(score) + 1, "").index();
}

std::uint64_t SortedSet::count_below(std::string_view name) const {
  return count() == 0 ? 0 : find(ordered(at(0).score), name).index();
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
    out.put_bytes(member.name);
    ++next;
    return piece.size() - begin < bytes;
  });
  return next == count() ? 0 : next;
}

bool SortedSet::add_piece(std::string_view piece) {
  Reader in(piece);
  while (!in.at_end()) {
    const auto score = std::bit_cast<double>(in.u64());
    const std::string_view name = in.bytes();
    if (!in.ok() || std::isnan(score) || this->score(name)) return false;
    if (!find(ordered(score), name).at_end()) return false;  // they must be sorted
    insert(name, score);
  }
  return in.ok();
}

}  // namespace holdfast::collection
