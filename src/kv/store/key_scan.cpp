#include "kv/store/key_scan.hpp"

#include <algorithm>
#include <ranges>

#include "base/work_meter.hpp"

namespace holdfast::kv {
namespace {

// Sorts the keys from index `begin` on, and keeps only the first `count` of them. Further keys stay
// too if they have the same hash position as the last kept key.
void keep_first(std::vector<PositionedKey>& keys, std::size_t begin, std::size_t count) {
  const auto at = [&](std::size_t i) { return keys.begin() + static_cast<std::ptrdiff_t>(i); };
  if (keys.size() - begin > count) {
    const auto last = at(begin + count - 1);
    std::nth_element(at(begin), last, keys.end());
    const std::uint64_t end = last->position;
    keys.erase(std::remove_if(last, keys.end(),
                              [&](const PositionedKey& key) { return key.position > end; }),
               keys.end());
  }
  std::sort(at(begin), keys.end());
}

enum class ExpiredKeys : bool { kSkip, kInclude };

// Appends `count` keys in the order of their positions (the first bits of their hashes), beginning
// at `position`. Further keys that tie with the last key are appended too.
//
// The SlotTable is read one sub-table (`part`) at a time. Each replica may split the table
// differently. All still get the same result, because keys that tie are always in one sub-table.
void add_first(const SlotTable& entries, std::uint64_t position, std::size_t count,
               std::uint64_t now_ms, ExpiredKeys expired_keys, std::vector<PositionedKey>& keys) {
  const std::size_t begin = keys.size();
  std::optional<std::uint64_t> part = position;
  for (; part && keys.size() - begin < count; part = entries.next_part(*part)) {
    const std::size_t old = keys.size();
    for_each_entry(entries.part_of(*part), [&](const Entry& entry) {
      const bool expired = has_expired(entry, now_ms);
      if (expired && expired_keys == ExpiredKeys::kSkip) return;
      const PositionedKey key{position_of(entry.key()), entry.key(), expired};
      if (key.position >= position) keys.push_back(key);
    });
    keep_first(keys, old, count - (old - begin));
  }
}

// Counts the work of add_first() from hash position `begin` to `end`, or to the end of the slot.
//
// add_first() also visits keys outside that range, because it reads whole sub-tables. Their number
// differs between replicas, but the counted work must be equal. So these extra keys always count as
// kInPart keys, which is half of a full sub-table.
void count_search_in_slot(const Keyspace& keyspace, std::uint16_t slot, std::uint64_t begin,
                          std::optional<std::uint64_t> end) {
  constexpr std::uint64_t kInPart = 400, kPositions = std::uint64_t{1} << kHashPositionBits;
  const std::uint64_t size = keyspace.size_of_slot(slot);
  if (size == 0) return;
  const std::uint64_t keys =
      size <= kInPart ? size
                      : kInPart + (end.value_or(kPositions) - begin) / (kPositions / size) / 2;
  count_work(Effort::kKeyVisit, keys);
  count_work(Effort::kCopy, 2 * keys * (keyspace.key_bytes() / keyspace.size()));
}

}  // namespace

ScanStep add_keys(const Keyspace& keyspace, std::uint16_t slot, std::uint64_t position,
                  std::size_t count, std::vector<PositionedKey>& keys, bool with_expired) {
  CHECK(count > 0);
  const std::size_t begin = keys.size();
  add_first(keyspace.tables().slot(slot), position, count, keyspace.expired_until_ms(),
            ExpiredKeys::kInclude, keys);
  ScanStep step{.count = keys.size() - begin, .next = std::nullopt};
  if (step.count >= count) step.next = keys.back().position + 1;
  count_search_in_slot(keyspace, slot, position, step.next);
  count_work(Effort::kKeyVisit, 3 * step.count);
  if (with_expired) return step;
  const auto added =
      std::ranges::subrange(keys.begin() + static_cast<std::ptrdiff_t>(begin), keys.end());
  const auto expired = std::ranges::remove_if(added, &PositionedKey::has_expired);
  keys.erase(expired.begin(), expired.end());
  return step;
}

std::vector<PositionedKey> keys_from(const Keyspace& keyspace, std::uint16_t slot,
                                     std::uint64_t position, std::size_t count) {
  std::vector<PositionedKey> keys;
  if (keyspace.is_hidden(slot)) return keys;
  add_first(keyspace.tables().slot(slot), position, count, keyspace.expired_until_ms(),
            ExpiredKeys::kSkip, keys);
  if (count == 0) return keys;
  count_search_in_slot(keyspace, slot, position,
                       keys.size() < count ? std::nullopt : std::optional(keys.back().position));
  return keys;
}

const Entry* nth_of_slot(const Keyspace& keyspace, std::uint16_t slot, std::size_t nth) {
  if (nth >= keyspace.size_of_slot(slot) || keyspace.is_hidden(slot)) return nullptr;
  const Entry& entry = keyspace.tables().slot(slot).nth(nth);
  return has_expired(entry, keyspace.expired_until_ms()) ? nullptr : &entry;
}

}  // namespace holdfast::kv
