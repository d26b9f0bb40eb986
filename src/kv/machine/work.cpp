#include "kv/machine/work.hpp"

#include <algorithm>
#include <bit>
#include <numeric>
#include <vector>

#include "base/integer.hpp"
#include "kv/commands/stream/stream_groups.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/key_positions.hpp"
#include "kv/core/range.hpp"
#include "kv/core/text.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

// The work for one element of a collection, or for one key.
constexpr std::uint64_t kCompareWork = 8;
constexpr std::uint64_t kVisitWork = 64;
constexpr std::uint64_t kInsertWork = 256;
constexpr std::uint64_t kPairWork = 16;
constexpr std::uint64_t kCopiedBytesInUnit = 4;
constexpr std::uint64_t kAllSlotsWork = kVisitWork * kSlotCount;

// Long elements count as several.
std::uint64_t elements_at(const Keyspace& keyspace, std::string_view key) {
  const Entry* entry = keyspace.find(key);
  if (entry == nullptr || entry->type() == Type::kString) return 0;
  return std::max(count_in(entry->content()), weight_of(entry->content()) / kInsertWork);
}

std::uint64_t work_of_value(const Keyspace& keyspace, std::string_view key) {
  const Entry* entry = keyspace.find(key);
  if (entry == nullptr) return 0;
  return entry->type() == Type::kString ? entry->view().size()
                                        : kVisitWork * count_in(entry->content());
}

std::uint64_t work_of_values(const Keyspace& keyspace, Args keys) {
  std::uint64_t sum = 0;
  for (const std::string_view key : keys) sum += work_of_value(keyspace, key);
  return sum;
}

// An empty value counts as one byte, because LCS still processes the other value.
std::uint64_t work_of_pairs(const Keyspace& keyspace, Args words) {
  return kPairWork * (work_of_value(keyspace, words[1]) + 1) *
         (work_of_value(keyspace, words[2]) + 1);
}

// The option COUNT of SCAN and similar commands. A pattern may look like it, so the highest counts.
std::uint64_t scan_count(Args words) {
  std::int64_t count = 10;
  for (std::size_t i = 2; i + 1 < words.size(); ++i) {
    if (same_word(words[i], "count"))
      count = std::max(count, parse_integer(words[i + 1]).value_or(0));
  }
  return static_cast<std::uint64_t>(count);
}

// Each byte of a key is compared with 64 bytes of the pattern at a time; see Glob.
std::uint64_t work_of_keys(const Keyspace& keyspace, std::uint64_t count, Args words) {
  if (keyspace.size() == 0) return 0;
  const std::size_t pattern_bytes = std::ranges::max(words, {}, &std::string_view::size).size();
  const std::uint64_t mean_bytes = keyspace.key_bytes() / keyspace.size();
  return std::min<std::uint64_t>(count, keyspace.size()) *
         (kVisitWork + mean_bytes * (pattern_bytes / 64 + 1));
}

// With a negative count, an element may be picked any number of times.
std::uint64_t count_picks(const Keyspace& keyspace, Args words) {
  const std::int64_t count = words.size() > 2 ? parse_integer(words[2]).value_or(0) : 0;
  const bool is_out_of_range = count < -(INT64_MAX / 2);  // the command has its own error for it
  const std::uint64_t size = count == 0 || is_out_of_range ? 0 : elements_at(keyspace, words[1]);
  if (size == 0) return 0;
  return std::min(static_cast<std::uint64_t>(std::abs(count)), count < 0 ? kWorkMax : size);
}

std::uint64_t work_of_sets(const Command& command, const Keyspace& keyspace, Args words) {
  const bool is_stored = command.spec.is_write();
  std::vector<std::uint64_t> sizes;
  bool extends_destination = false;
  for_each_key(command.spec, words, [&](std::size_t at) {
    if (is_stored && at == 1) return;
    sizes.push_back(elements_at(keyspace, words[at]));
    extends_destination |= is_stored && words[at] == words[1];
  });
  if (sizes.empty()) return 0;
  if (command.work == Work::kIntersection)
    return kFindWork * sizes.size() * std::ranges::min(sizes);
  if (command.work == Work::kDifference) return kFindWork * sizes.size() * sizes[0];
  // To add members to a set takes no work for those that it has, unless their scores change.
  const bool has_weights =
      std::ranges::any_of(words, [](std::string_view word) { return same_word(word, "weights"); });
  const Entry* destination =
      extends_destination && !has_weights ? keyspace.find(words[1]) : nullptr;
  const Type result = command.spec.group == "set" ? Type::kSet : Type::kSortedSet;
  const bool is_kept = destination != nullptr && destination->type() == result;
  const std::uint64_t kept = is_kept ? elements_at(keyspace, words[1]) : 0;
  return kInsertWork * (std::reduce(sizes.begin(), sizes.end()) - kept);
}

std::uint64_t count_idle_candidates(const Keyspace& keyspace, Args words) {
  if (words.size() < 4 || !same_word(words[3], "idle")) return 0;
  const auto stream = find_typed<collection::Stream>(keyspace, words[1]);
  const auto* group = find_group(stream.value_or(nullptr), words[2]);
  return group == nullptr ? 0 : group->pending();
}

// An upper bound for the elements in the reply. `size` is that of the command's collection.
std::uint64_t count_replied(Work work, const Keyspace& keyspace, std::uint64_t size, Args words) {
  const auto number_at = [&](std::size_t at, std::int64_t otherwise) {
    return at < words.size() ? parse_integer(words[at]).value_or(otherwise) : otherwise;
  };
  const auto at_most = [&](std::int64_t count) {
    return count <= 0 ? size : std::min(size, static_cast<std::uint64_t>(count));
  };
  if (work == Work::kListRange) {
    const auto range = resolve_indexes(number_at(2, 0), number_at(3, 0), size);
    return range ? range->count : 0;
  }
  if (work == Work::kScannedPart) return std::min(size, scan_count(words));
  if (work == Work::kRandomPicks) return count_picks(keyspace, words);
  if (work == Work::kSortedRange) return count_for_zrange(keyspace, words);
  if (work == Work::kStreamRange) return count_for_xrange(keyspace, words);
  if (work == Work::kNewEntries) return count_for_xread(keyspace, words);
  if (work == Work::kStreamInfo) return at_most(number_at(5, 1));
  if (work == Work::kIdleEntries) return at_most(number_at(words.size() > 7 ? 7 : 5, 1));
  return work == Work::kNamedValues ? size : 0;
}

// Before kRulesWithWorkLimits, the estimates were cruder.
std::uint64_t work_by_old_rules(const Command& command, const Keyspace& keyspace, Args words) {
  constexpr std::uint64_t kKeyByteWork = 8;
  const std::string_view name = command.spec.name;
  switch (command.work) {
    case Work::kNothing:
    case Work::kScannedPart:
      if (name == "copy" || name == "hscan" || name == "move" || name.starts_with("rename")) break;
      return 0;
    case Work::kRandomPicks:
    case Work::kArea:
    case Work::kIdleEntries:
    case Work::kTrimming:
    case Work::kListRange:
    case Work::kSortedRange:
    case Work::kStreamRange:
    case Work::kNewEntries:
    case Work::kStreamInfo:
      return 0;
    case Work::kPairsOfBytes:
      return work_of_pairs(keyspace, words);
    case Work::kPackedValue:
      return unpacked_size(words[3]);
    case Work::kAllSlots:
      return kAllSlotsWork;
    case Work::kAllKeys:
    case Work::kKeysOfSlot:
    case Work::kSomeKeys:
      return kAllSlotsWork + kVisitWork * keyspace.size() + kKeyByteWork * keyspace.key_bytes();
    case Work::kNamedValues:
    case Work::kListSearch:
    case Work::kIntersection:
    case Work::kUnion:
    case Work::kDifference:
    case Work::kStoredRange:
    case Work::kSort:
      break;
  }
  return work_of_values(keyspace, words.subspan(1));
}

// The bytes that BITCOUNT or BITPOS reads at most. `range` is its start and its end.
std::uint64_t bytes_in_range(std::uint64_t size, Args range) {
  if (range.size() < 2) return size;
  const auto first = parse_integer(range[0]), last = parse_integer(range[1]);
  // Indexes of bits make a range that is eight times too long, or reach further than `size`.
  if (!first || !last || (*first < 0) != (*last < 0) || *first > *last) return size;
  return std::min(size, static_cast<std::uint64_t>(*last - *first) + 1);
}

// To find one element takes longer in a large collection, mostly for cache misses. A sorted set has
// two trees.
std::uint64_t work_to_descend(const Command& command, const Keyspace& keyspace, Args words) {
  constexpr std::uint64_t kSmallCount = 128, kDoublingWork = 50, kSortedDoublingWork = 140;
  const Entry* entry = command.spec.keys.first == 1 ? keyspace.find(words[1]) : nullptr;
  if (entry == nullptr || entry->type() == Type::kString) return 0;
  const std::uint64_t doublings = std::bit_width(count_in(entry->content()) / kSmallCount);
  return doublings * (entry->type() == Type::kSortedSet ? kSortedDoublingWork : kDoublingWork);
}

// A step adds up the work of many commands. So these estimates are closer to the real cost than
// those of work_of(), which only have to keep one command from taking seconds.
std::uint64_t work_on_data(const Command& command, const Keyspace& keyspace, Args words) {
  constexpr std::uint64_t kRegisterByteWork = 3;
  if (command.work == Work::kNothing) return 0;
  if (command.work == Work::kListSearch && command.spec.is_write()) {
    return kListElementWork * count_for_list_search(keyspace, words);
  }
  const std::uint64_t work = work_of(command, keyspace, kRulesAtRealSize, words);
  // Among many keys, a scan meets few empty slots.
  if (command.work == Work::kSomeKeys && keyspace.size() > kSlotCount) return work - kSlotCount;
  if (command.spec.group == "hyperloglog") return kRegisterByteWork * work;
  if (command.spec.group != "bitmap") return work;
  if (command.spec.is_write()) return work / kCopiedBytesInUnit;
  const Args range = words.subspan(command.spec.name == "bitpos" ? 3 : 2);
  return bytes_in_range(work, range) / kCopiedBytesInUnit;
}

}  // namespace

std::uint64_t work_of(const Command& command, const Keyspace& keyspace, std::uint32_t rules,
                      Args words) {
  if (rules < kRulesWithWorkLimits) return work_by_old_rules(command, keyspace, words);
  switch (command.work) {
    case Work::kNothing:
    case Work::kListRange:
    case Work::kSortedRange:
    case Work::kStreamRange:
    case Work::kNewEntries:
    case Work::kStreamInfo:
      break;
    case Work::kNamedValues:
      return work_of_values(keyspace, words.subspan(1));
    // LCS and RESTORE have limits and errors of their own.
    case Work::kPairsOfBytes:
      return std::min(work_of_pairs(keyspace, words), kWorkMax);
    case Work::kPackedValue:
      return std::min(unpacked_size(words[3]), kWorkMax);
    case Work::kAllSlots:
      return kAllSlotsWork;
    case Work::kKeysOfSlot:
      return work_of_keys(keyspace, parse_unsigned<std::uint64_t>(words[3]).value_or(0), words);
    case Work::kAllKeys:
      return kAllSlotsWork + work_of_keys(keyspace, keyspace.size(), words);
    case Work::kSomeKeys:
      return kSlotCount + work_of_keys(keyspace, scan_count(words), words);
    case Work::kScannedPart:
      return kVisitWork * std::min(scan_count(words), elements_at(keyspace, words[1]));
    case Work::kRandomPicks:
      return kInsertWork * count_picks(keyspace, words);
    case Work::kListSearch:
      return kCompareWork * elements_at(keyspace, words[1]);
    case Work::kIntersection:
    case Work::kUnion:
    case Work::kDifference:
      return work_of_sets(command, keyspace, words);
    case Work::kStoredRange:
      return kInsertWork * count_for_zrangestore(keyspace, words);
    case Work::kSort:
      return kInsertWork * count_for_sort(keyspace, words);
    case Work::kArea:
      return kFindWork * count_for_geo_search(keyspace, words);
    case Work::kIdleEntries:
      return kCompareWork * count_idle_candidates(keyspace, words);
    case Work::kTrimming:
      return kInsertWork * count_for_trimming(keyspace, rules, words);
  }
  return 0;
}

std::uint64_t work_with_reply(const Command& command, const Keyspace& keyspace, Args words) {
  const std::uint64_t work = work_of(command, keyspace, kRules, words);
  std::uint64_t size = 0, per_element = 0;
  for_each_key(command.spec, words, [&](std::size_t at) {
    const Entry* entry = keyspace.find(words[at]);
    if (entry == nullptr || entry->type() == Type::kString) return;
    const std::uint64_t count = count_in(entry->content());
    const std::uint64_t visit = entry->type() == Type::kStream ? kInsertWork : kVisitWork;
    size += count;
    per_element = std::max(per_element, visit + weight_of(entry->content()) / (count + 1));
  });
  constexpr std::uint64_t kLittle = kShortReadWorkMax / 16;  // not worth a closer look
  if (per_element * size <= kLittle) return std::max(work, per_element * size);
  return std::max(work, per_element * count_replied(command.work, keyspace, size, words));
}

PartWork work_of_part(const Command& command, const Keyspace& keyspace, Args words) {
  constexpr std::uint64_t kReadWork = 170, kWriteWork = 250, kWrittenWordWork = 60;
  const bool writes = command.spec.is_write() && (command.spec.flags & flag::kRunsScript) == 0;
  std::uint64_t work = writes ? kWriteWork + kWrittenWordWork * words.size() : kReadWork;
  for (const std::string_view word : words) work += word.size() / kCopiedBytesInUnit;
  return {work + work_to_descend(command, keyspace, words), work_on_data(command, keyspace, words)};
}

}  // namespace holdfast::kv
