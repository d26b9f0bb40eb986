#include "kv/cold/needed_parts.hpp"

#include "base/work_meter.hpp"
#include "kv/store/loaded_values.hpp"

namespace holdfast::kv {
namespace {

using collection::CellRange;
using collection::Direction;

// The reader of a range gets the parts within `weight` after it. Each part learns which one the
// reader uses before it.
void read_ahead_of(const collection::Node* root, const CellNeeds::Range& range,
                   std::uint64_t weight, LoadedValues& loaded) {
  const bool is_urgent = range.reader == CellNeeds::Reader::kConsumer;
  const CellRange rest = range.direction == Direction::kForward
                             ? CellRange{range.cells.begin, kAllCells.end}
                             : CellRange{0, range.cells.end};
  const PartStub* before = nullptr;
  const auto request = [&](const collection::PlacedNode& at) {
    const bool is_needed = at.cells.begin < range.cells.end && range.cells.begin < at.cells.end;
    if (!is_needed && at.weight > weight) return false;
    if (!is_needed) weight -= at.weight;
    if (!is_stub(at.node)) return true;
    if (!is_needed) loaded.read_ahead(as_part(at.node), is_urgent);
    if (before != nullptr) loaded.note_order(*before, as_part(at.node));
    before = &as_part(at.node);
    return true;
  };
  for_each_node(
      root, rest, range.direction, [](const auto& /*inner*/) { return true; }, request);
}

}  // namespace

CellNeeds cell_needs_of(const Command& command, const Entry& entry, Args args, std::size_t at,
                        std::uint32_t rules) {
  const WorkMeter hidden;  // only the replicas with parts ask
  CellNeeds needs{.args = args,
                  .at = at,
                  .rules = rules,
                  .list = entry.resident<collection::List>(),
                  .stream = entry.resident<collection::Stream>(),
                  .count = entry.count(),
                  .is_unbounded = command.needs_cells == nullptr};
  const bool has_its_type = (needs.list != nullptr) == (command.group == &group::kList);
  if (!needs.is_unbounded && has_its_type) command.needs_cells(needs);
  needs.is_unbounded |= needs.ranges.size() >= CellNeeds::kRangesMax;
  return needs;
}

void for_each_needed_part(const Entry& entry, const CellNeeds& needs, std::uint64_t weight_max,
                          absl::FunctionRef<void(const PartStub&)> visit) {
  std::uint64_t weight = 0;
  const PartStub* last = nullptr;
  const auto visit_new = [&](const PartStub& part, CellRange /*cells*/) {
    if (std::exchange(last, &part) == &part) return true;
    visit(part);
    weight += part.record().summary.weight;
    return weight <= weight_max;
  };
  for (const CellNeeds::Range& range : needs.ranges) {
    if (weight <= weight_max) for_each_part(entry.cells(), range.cells, visit_new, range.direction);
  }
}

// A single read or pop costs a single part. So parts are read ahead only if a reader returns to
// one, or if a consumer is still among the cells in memory, or takes many at once.
void read_parts_ahead(const Entry& entry, const CellNeeds& needs, LoadedValues& loaded) {
  if (needs.ranges.empty()) return;
  const CellNeeds::Range& range = needs.ranges.back();
  const PartStub* first = nullptr;
  bool stays_in_part = false;
  const auto take_first = [&](const PartStub& part, CellRange cells) {
    first = &part;
    stays_in_part = cells.begin <= range.cells.begin && range.cells.end <= cells.end;
    return false;
  };
  for_each_part(entry.cells(), range.cells, take_first, range.direction);
  if (stays_in_part && loaded.was_used_in_turn(first->record().place)) return;
  const std::uint64_t weight = entry.value_weight() / needs.count * range.cells.size();
  const bool consumes = range.reader == CellNeeds::Reader::kConsumer &&
                        (first == nullptr || 4 * weight >= loaded.part_weight());
  if (consumes || (first != nullptr && loaded.is_followed(first->record().place)))
    read_ahead_of(entry.cells(), range, loaded.window_for(weight), loaded);
}

}  // namespace holdfast::kv
