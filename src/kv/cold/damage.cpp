#include "kv/cold/damage.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/work_meter.hpp"

namespace holdfast::kv {
namespace {

using collection::CellRange;

bool has_cold_value(const Entry* entry, const ValueSummary& summary) {
  return entry != nullptr && entry->is_cold() && entry->cold().summary == summary;
}

// Returns the ranges in which a value may have the wanted cells, the likeliest first. The wider
// ones serve a queue that grows at one end while it shrinks at the other.
std::vector<CellRange> ranges_to_search(const Entry& entry, const WantedRecord& wanted) {
  const std::uint64_t count = entry.count(), cells = wanted.summary.count;
  if (!wanted.part) return {{0, count}};
  std::vector<CellRange> ranges;
  if (cells == 0 || cells > count) return ranges;
  const std::uint64_t last = count - cells;
  const std::array begins{std::min(wanted.part->before, last),
                          last - std::min(wanted.part->after, last)};
  const std::uint64_t reach = 4 * collection::kPartWeight * count / entry.value_weight();
  for (const std::uint64_t slack : {std::uint64_t{0}, reach}) {
    for (const std::uint64_t begin : begins)
      ranges.push_back({begin - std::min(begin, slack), std::min(begin + slack, last) + cells});
  }
  return ranges;
}

bool may_have(const Entry* entry, const WantedRecord& wanted) {
  if (entry == nullptr || entry->type() != wanted.summary.type) return false;
  if (wanted.part) return may_have_parts(entry->type());
  return entry->value_weight() == wanted.summary.weight && summary_of(*entry) == wanted.summary;
}

std::optional<std::string> record_of_cells(const Entry& entry, CellRange range,
                                           const ValueSummary& wanted) {
  return with_sequence(entry.content(), [&](const auto& value) -> std::optional<std::string> {
    const auto found = value.cells().find_run(range, wanted.count, wanted.digest);
    if (!found) return std::nullopt;
    std::string record;
    value.slice(*found).put_piece(0, SIZE_MAX, record);
    return record;
  });
}

// Returns the leaves of the record, or none unless it has the cells of `summary`.
std::vector<NodeRef> leaves_in(std::string_view record, const ValueSummary& summary) {
  Content content = make_content(summary.type);
  std::vector<NodeRef> leaves;
  if (!add_piece(content, record)) return leaves;
  const collection::Summary sum =
      with_sequence(content, [](const auto& value) { return value.cells().sum(); });
  if (sum.count != summary.count || sum.weight != summary.weight || sum.digest != summary.digest)
    return leaves;
  for_each_node(
      cells_of(content), kAllCells, collection::Direction::kForward,
      [](const auto& /*inner*/) { return true; },
      [&](const collection::PlacedNode& at) {
        leaves.push_back(collection::share(at.node));
        return true;
      });
  return leaves;
}

}  // namespace

std::optional<CellRange> find_part(const Entry* entry, const DamagedValue& damaged) {
  if (entry == nullptr || !entry->has_parts()) return std::nullopt;
  return collection::find_nodes(entry->cells(), {&damaged.part, 1}, damaged.index);
}

std::optional<WantedRecord> Repairs::describe(DamagedValue& damaged) const {
  if (damaged.part && !as_part(*damaged.part).file().is_suspect()) return std::nullopt;
  for (const Keyspace& keyspace : std::as_const(databases_)) {
    const Entry* entry = keyspace.tables().find(damaged.key);
    if (!damaged.part) {
      if (has_cold_value(entry, damaged.summary) && entry->cold().place.file()->is_suspect())
        return WantedRecord{damaged.key, damaged.summary};
    } else if (const auto cells = find_part(entry, damaged)) {
      damaged.index = cells->begin;
      return WantedRecord{
          damaged.key, damaged.summary, {{cells->begin, entry->count() - cells->end}}};
    }
  }
  return std::nullopt;
}

bool Repairs::repair(const DamagedValue& damaged, std::string_view record) {
  const WorkMeter hidden;
  const std::vector<NodeRef> leaves =
      damaged.part ? leaves_in(record, damaged.summary) : std::vector<NodeRef>();
  if (damaged.part && leaves.empty()) return false;
  for (std::uint32_t number = 0; number < databases_.count(); ++number) {
    const Entry* entry = std::as_const(databases_)[number].tables().find(damaged.key);
    const auto cells = damaged.part ? find_part(entry, damaged) : std::nullopt;
    if (damaged.part ? !cells : !has_cold_value(entry, damaged.summary)) continue;
    StoredKeys& stored = databases_[number].stored();
    const EntryHandle& handle = **stored.tables().locate(damaged.key).entry;
    if (cells) {
      stored.move_cells(handle, [&](Content& content) {
        with_sequence(content, [&](auto& value) { value.cells().exchange(*cells, leaves); });
      });
    } else if (std::optional<Content> content = decode_record(record, damaged.summary)) {
      stored.warm(handle, std::move(*content));
    } else {
      return false;
    }
  }
  return true;
}

void Repairs::for_each_source(const WantedRecord& wanted,
                              absl::FunctionRef<void(const ColdValue&)> visit) const {
  for (const Keyspace& keyspace : std::as_const(databases_)) {
    const Entry* entry = keyspace.tables().find(wanted.key);
    if (!may_have(entry, wanted)) continue;
    if (entry->is_cold()) visit(entry->cold());
    if (!entry->has_parts()) continue;
    for (const CellRange range : ranges_to_search(*entry, wanted)) {
      for_each_part(entry->cells(), range, [&](const PartStub& part, CellRange) {
        visit(part.record());
        return true;
      });
    }
  }
}

std::optional<std::string> Repairs::find_record(const WantedRecord& wanted) const {
  const WorkMeter hidden;
  for (const Keyspace& keyspace : std::as_const(databases_)) {
    const Entry* entry = keyspace.tables().find(wanted.key);
    if (!may_have(entry, wanted)) continue;
    if (!wanted.part) {
      if (auto record = read_or([&] { return std::optional(record_of(*entry)); }, std::nullopt))
        return record;
      continue;
    }
    for (const CellRange range : ranges_to_search(*entry, wanted)) {
      const auto search = [&] { return record_of_cells(*entry, range, wanted.summary); };
      if (auto record = read_or(search, std::nullopt)) return record;
    }
  }
  return std::nullopt;
}

}  // namespace holdfast::kv
