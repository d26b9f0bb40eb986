#include "collection/pass_meter.hpp"

#include <algorithm>

namespace holdfast::collection {
namespace {

struct NominalPart {
  NominalPart(std::uint64_t value_count, std::uint64_t value_weight)
      : cells(std::max<std::uint64_t>(kPartWeight / (value_weight / value_count), 1)),
        work(cells * (value_weight / value_count)) {}

  std::uint64_t cells;
  std::uint64_t work;
};

}  // namespace

std::uint64_t PassMeter::cells_beyond_limit(std::uint64_t count, std::uint64_t weight) const {
  constexpr std::uint64_t kFreeParts = 4;  // the value's ends, and those of the pass
  const NominalPart part(count, weight);
  const std::uint64_t parts = std::min((work_max_ - work_) / part.work, count) + kFreeParts + 1;
  return parts * part.cells;
}

void PassMeter::pass(CellRange cells, std::uint64_t count, std::uint64_t weight) {
  const NominalPart part(count, weight);
  const std::uint64_t begin = std::max(cells.begin, part.cells);
  const std::uint64_t end = std::min(cells.end, count - std::min(count, part.cells));
  if (begin >= end) return;
  const std::uint64_t first = begin / part.cells;
  const std::uint64_t last = (end - 1) / part.cells;
  std::uint64_t parts = last - first + 1;
  if (remember(first)) --parts;
  if (last != first && remember(last)) --parts;
  work_ += parts * part.work;
  if (work_ > work_max_) throw LimitReached();
}

bool PassMeter::remember(std::uint64_t part) {
  if (std::ranges::contains(recent_, value_id_ + part)) return true;
  recent_[next_recent_++ % recent_.size()] = value_id_ + part;
  return false;
}

}  // namespace holdfast::collection
