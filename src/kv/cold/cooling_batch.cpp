#include "kv/cold/cooling_batch.hpp"

#include <utility>

#include "base/work_meter.hpp"

namespace holdfast::kv {
namespace {

// Appends the item's records, or returns why an old one can't be read.
std::optional<std::string> add_records(CoolingBatch::Item& item,
                                       std::vector<std::string>& records) {
  if (item.run) return item.run->encode(records);
  if (const ColdPlace& old = item.value.place; old.file()) {
    auto copy = old.file()->read(old.offset(), old.length());
    if (!copy) return std::move(copy.error());
    item.record = std::move(*copy);
  } else if (const std::optional<Content> value = std::exchange(item.with_parts, {})) {
    const WorkMeter hidden;
    const DirectReads reads;
    if (!read_or([&] { return put_piece(*value, 0, SIZE_MAX, item.record) == 0; }, false))
      return reads.failure();
  }
  records.push_back(std::move(item.record));
  return std::nullopt;
}

}  // namespace

std::expected<void, std::string> CoolingBatch::write(ColdStorage& storage) {
  for (const Item& item : items) {
    if (item.run) item.run->expect_reads();
    if (const ColdPlace& old = item.value.place; old.file())
      old.file()->expect_read(old.offset(), old.length());
  }
  std::vector<std::string> records;
  for (Item& item : items) item.read_failure = add_records(item, records);
  const auto written =
      storage.append(std::vector<std::string_view>(records.begin(), records.end()));
  if (!written) return std::unexpected(written.error());
  std::span<const ColdPlace> places = *written;
  for (Item& item : items) {
    if (item.read_failure) continue;
    if (item.run) {
      item.run->make_stubs(places);
    } else {
      item.value.place = places.front();
      places = places.subspan(1);
    }
  }
  return {};
}

}  // namespace holdfast::kv
