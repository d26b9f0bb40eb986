#include "kv/commands/scan_page.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/work_meter.hpp"
#include "collection/hash_position.hpp"
#include "kv/commands/execution.hpp"
#include "kv/core/reply_items.hpp"

namespace holdfast::kv {
namespace {

using ScannedValue = std::optional<std::string_view>;

std::size_t replied_bytes(std::string_view name, ScannedValue value, const ScanOptions& options) {
  return name.size() + (value && !options.no_values ? value->size() : 0);
}

// Whether any name or value is longer than kShortMax. As in Redis, a small collection without such
// an element is scanned in a single page.
bool has_long_element(const ScannedCollection& collection) {
  constexpr std::size_t kShortMax = 64;
  bool has_long = false;
  collection.scan(0, 0, [&](std::string_view name, ScannedValue value) {
    has_long = std::max(name.size(), value.value_or("").size()) > kShortMax;
    return !has_long;
  });
  return has_long;
}

// For a small collection, returns the cursor of the next page, or zero if this page is the last. As
// in a large collection, the cursor is a hash position. So it stays valid if the collection grows
// and changes its encoding.
std::uint64_t end_among_few(const ScannedCollection& collection, std::uint64_t cursor,
                            const ScanOptions& options) {
  std::vector<std::pair<std::uint64_t, std::size_t>> rest;  // (hash position, size in the reply)
  collection.scan(0, 0, [&](std::string_view name, ScannedValue value) {
    count_work(Effort::kCopy, 4 * name.size());
    const std::uint64_t position = collection::HashPosition(name).number();
    if (position >= cursor) rest.emplace_back(position, replied_bytes(name, value, options));
    return true;
  });
  count_sorting(rest.size());
  std::ranges::sort(rest);
  std::size_t bytes = 0;
  for (std::size_t count = 1; count < rest.size(); ++count) {
    bytes += rest[count - 1].second;
    const bool is_full = count >= options.count || bytes >= kScanPageBytes;
    if (is_full && rest[count].first != rest[count - 1].first) return rest[count].first;
  }
  return 0;
}

}  // namespace

Reply scan_page(const ScannedCollection& collection, std::uint64_t cursor,
                const ScanOptions& options, std::uint32_t rules) {
  const bool is_bounded = has(rules, feature::kBoundedScanPages);
  const bool divides_few = is_bounded && collection.has_few && has_long_element(collection);
  const std::uint64_t end = divides_few ? end_among_few(collection, cursor, options) : 0;
  const auto is_on_page = [&](std::uint64_t position) {
    return position >= cursor && (end == 0 || position < end);
  };
  ReplyItems items;
  std::size_t bytes = 0;
  const std::uint64_t next =
      collection.scan(cursor, options.count, [&](std::string_view name, ScannedValue value) {
        if (divides_few && !is_on_page(collection::HashPosition(name).number())) return true;
        if (!options.match(name)) return true;
        items.add(name);
        if (value && !options.no_values) items.add(*value);
        bytes += replied_bytes(name, value, options);
        return !is_bounded || collection.has_few || bytes < kScanPageBytes;
      });
  return scan_reply(divides_few ? end : next, items.take(Reply::array));
}

}  // namespace holdfast::kv
