#include <algorithm>

#include "base/check.hpp"
#include "kv/store/keyspace.hpp"

// The functions of Keyspace that find keys by their hash position or by their number.

namespace holdfast::kv {
namespace {

// Sorts the keys from index `begin` on. Keeps the first `count` of them and those that share the
// hash position of the last one, and removes the others.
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

}  // namespace

// Reads the slot part by part. The result does not depend on where the parts begin, because keys
// with the same hash position are always in the same part.
void Keyspace::add_first(std::uint16_t slot, std::uint64_t position, std::size_t count,
                         ExpiredKeys expired_keys, std::vector<PositionedKey>& keys) const {
  if (slots_.empty()) return;
  const SlotTable& entries = slots_[slot].entries;
  const std::size_t begin = keys.size();
  std::optional<std::uint64_t> part = position;
  for (; part && keys.size() - begin < count; part = entries.next_part(*part)) {
    const std::size_t old = keys.size();
    for_each_entry(entries.part_of(*part), [&](const Entry& entry) {
      const bool expired = has_expired(entry);
      if (expired && expired_keys == ExpiredKeys::kSkip) return;
      const PositionedKey key{position_of(HashedKey(entry.key())), entry.key(), expired};
      if (key.position >= position) keys.push_back(key);
    });
    keep_first(keys, old, count - (old - begin));
  }
}

Keyspace::ScanStep Keyspace::add_keys(std::uint16_t slot, std::uint64_t position, std::size_t count,
                                      std::vector<PositionedKey>& keys) const {
  CHECK(count > 0);
  const std::size_t begin = keys.size();
  add_first(slot, position, count, ExpiredKeys::kInclude, keys);
  ScanStep step{.count = keys.size() - begin, .next = std::nullopt};
  if (step.count >= count) step.next = keys.back().position + 1;
  const auto added =
      std::ranges::subrange(keys.begin() + static_cast<std::ptrdiff_t>(begin), keys.end());
  const auto expired = std::ranges::remove_if(added, &PositionedKey::has_expired);
  keys.erase(expired.begin(), expired.end());
  return step;
}

std::vector<PositionedKey> Keyspace::keys_from(std::uint16_t slot, std::uint64_t position,
                                               std::size_t count) const {
  std::vector<PositionedKey> keys;
  add_first(slot, position, count, ExpiredKeys::kSkip, keys);
  return keys;
}

std::pair<std::uint16_t, std::size_t> Keyspace::slot_of(std::size_t number) const {
  CHECK(number < size_);
  std::size_t block = 0;
  for (; number >= block_sizes_[block]; ++block) number -= block_sizes_[block];
  std::size_t slot = block * kBlockSlots;
  for (; number >= slots_[slot].entries.size(); ++slot) number -= slots_[slot].entries.size();
  return {static_cast<std::uint16_t>(slot), number};
}

const Entry* Keyspace::nth_of_slot(std::uint16_t slot, std::size_t nth) const {
  if (nth >= size_of_slot(slot)) return nullptr;
  const Entry& entry = slots_[slot].entries.nth(nth);
  return has_expired(entry) ? nullptr : &entry;
}

}  // namespace holdfast::kv
