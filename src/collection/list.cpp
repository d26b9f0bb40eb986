#include "collection/list.hpp"

#include <algorithm>
#include <vector>

#include "base/codec.hpp"
#include "base/work_meter.hpp"

namespace holdfast::collection {

namespace {

// Only the elements before a changed one need digests.
constexpr std::uint64_t kNearFront = 256;

}  // namespace

// A change in the middle of a leaf computes the digests of its elements, unless it is the only one.
void List::count_digests(std::uint64_t leaves) const {
  constexpr std::uint64_t kLeafWeight = 12 << 10, kBlobsInLeaf = 1200;
  if (weight() <= kLeafWeight) return;
  const std::uint64_t mean = weight() / count();
  const std::uint64_t in_leaf = mean > NewCell::kShortMax ? kBlobsInLeaf : kLeafWeight / mean;
  count_work(Effort::kLeafDigest, std::min(leaves * in_leaf, count()));
}

void List::count_change(bool is_at_end) const {
  count_work(Effort::kListChange, depth_of(count()));
  if (!is_at_end) count_digests(1);
}

void List::set(std::uint64_t index, std::string_view value) {
  const PackedText packed(value);
  elements_.replace(index, NewCell({}, packed.bytes(), packed.is_number()));
}

void List::insert(std::uint64_t index, std::string_view value) {
  count_change(index < kNearFront || index == count());
  if (index == 0) count_work(Effort::kCopy, 2 * std::min<std::uint64_t>(count(), 2048));
  count_work(Effort::kCopy, 4 * value.size());
  const PackedText packed(value);
  elements_.insert(index, NewCell({}, packed.bytes(), packed.is_number()));
}

void List::erase(std::uint64_t index) {
  count_change(index < kNearFront || index + 1 == count());
  elements_.erase(index);
}

void List::erase(std::uint64_t begin, std::uint64_t end, Garbage& garbage) {
  if (end - begin == 1) return erase(begin);
  if (begin == end) return;
  count_work(Effort::kCut, depth_of(count() / 16));
  count_digests(1);
  elements_.erase({begin, end}, garbage);
}

std::uint64_t List::erase_equal(std::string_view value, std::uint64_t count, Direction direction,
                                absl::FunctionRef<void()> note_found) {
  const std::uint64_t size = this->count();
  const bool is_forward = direction == Direction::kForward;
  std::vector<std::uint64_t> found;
  for (std::uint64_t left = size; left > 0 && found.size() < count;) {
    const auto index = find(value, is_forward ? size - left : left - 1, left, direction);
    if (!index) break;
    count_work(Effort::kListChange, depth_of(size));
    note_found();
    found.push_back(*index);
    left = is_forward ? size - *index - 1 : *index;
  }
  count_digests(found.size());
  if (!is_forward) std::ranges::reverse(found);
  elements_.erase(found);
  return found.size();
}

std::optional<std::uint64_t> List::find(std::string_view value, std::uint64_t index,
                                        std::uint64_t count, Direction direction) const {
  count_work(Effort::kPick, depth_of(this->count()));
  const PackedText packed(value);
  const auto is_equal = [wanted = Wanted(packed.bytes()),
                         mark = packed.is_number()](const Cell& cell) {
    return wanted == cell.text() && cell.mark == mark;
  };
  const std::uint64_t searched = elements_.count_until(is_equal, index, count, direction);
  const bool is_fast = direction == Direction::kForward && index + count == this->count();
  count_work(Effort::kComparison, is_fast ? searched : 3 * searched);
  if (searched == count) return std::nullopt;
  return direction == Direction::kForward ? index + searched : index - searched;
}

std::uint64_t List::put_piece(std::uint64_t next, std::size_t bytes, std::uint64_t end,
                              std::string& piece) const {
  const std::size_t begin = piece.size();
  Writer out(piece);
  visit(next, end - next, Direction::kForward, [&](std::string_view value) {
    out.put_bytes(value);
    ++next;
    return piece.size() - begin < bytes;
  });
  return piece_at(next);
}

bool List::add_piece(std::string_view piece) {
  Reader in(piece);
  while (!in.at_end()) {
    const std::string_view value = in.bytes();
    if (in.ok()) push_back(value);
  }
  return in.ok();
}

}  // namespace holdfast::collection
