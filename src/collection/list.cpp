#include "collection/list.hpp"

#include <algorithm>
#include <vector>

#include "base/codec.hpp"

namespace holdfast::collection {

void List::set(std::uint64_t index, std::string_view value) {
  const PackedText packed(value);
  elements_.replace(elements_.at(index), NewCell({}, packed.bytes(), packed.is_number()));
}

void List::insert(std::uint64_t index, std::string_view value) {
  const PackedText packed(value);
  elements_.insert(elements_.at(index), NewCell({}, packed.bytes(), packed.is_number()));
}

void List::erase(std::uint64_t begin, std::uint64_t end, Garbage& garbage) {
  if (end - begin == 1) return erase(begin);
  for (Elements& removed : elements_.cut(begin, end)) removed.discard(garbage);
}

std::uint64_t List::erase_equal(std::string_view value, std::uint64_t count, Direction direction) {
  const std::uint64_t size = this->count();
  const bool is_forward = direction == Direction::kForward;
  std::vector<std::uint64_t> found;
  for (std::uint64_t left = size; left > 0 && found.size() < count;) {
    const auto index = find(value, is_forward ? size - left : left - 1, left, direction);
    if (!index) break;
    found.push_back(*index);
    left = is_forward ? size - *index - 1 : *index;
  }
  if (!is_forward) std::ranges::reverse(found);
  elements_.erase(found);
  return found.size();
}

std::optional<std::uint64_t> List::find(std::string_view value, std::uint64_t index,
                                        std::uint64_t count, Direction direction) const {
  const PackedText packed(value);
  const auto is_equal = [wanted = Wanted(packed.bytes()),
                         mark = packed.is_number()](const Cell& cell) {
    return wanted == cell.text() && cell.mark == mark;
  };
  if (direction == Direction::kForward && index + count == this->count()) {
    const Cursor at = elements_.find_if(is_equal, index);
    return at.at_end() ? std::nullopt : std::optional(at.index());
  }
  std::uint64_t searched = 0;
  bool found = false;
  elements_.visit(index, count, direction, [&](const Cell& cell) {
    found = is_equal(cell);
    if (!found) ++searched;
    return !found;
  });
  if (!found) return std::nullopt;
  return direction == Direction::kForward ? index + searched : index - searched;
}

std::uint64_t List::put_piece(std::uint64_t next, std::size_t bytes, std::string& piece) const {
  const std::size_t begin = piece.size();
  Writer out(piece);
  visit(next, count() - next, Direction::kForward, [&](std::string_view value) {
    out.put_bytes(value);
    ++next;
    return piece.size() - begin < bytes;
  });
  return next == count() ? 0 : next;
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
