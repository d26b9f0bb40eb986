#include <algorithm>
#include <iterator>
#include <optional>
#include <vector>

#include "base/checksum.hpp"
#include "base/prng.hpp"
#include "base/work_meter.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/scan_page.hpp"
#include "kv/core/glob.hpp"
#include "kv/core/scratch_limit.hpp"
#include "kv/core/text.hpp"
#include "kv/store/key_scan.hpp"

// KEYS, RANDOMKEY and SCAN.
//
// SCAN returns the slots in order, and the keys of a slot in the order of their hash positions. A
// cursor consists of the slot and the hash position at which the next page begins. This does not
// depend on the layout of the tables. So a key that exists during the whole scan is returned
// exactly once, whatever else is added or removed. Keys with the same hash position are always on
// the same page.
//
// Clients keep cursors in doubles, and Lua prints these with 14 digits. So a cursor has only the
// first 24 bits of the hash position, and keys that share these bits are on the same page, too.

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kHashPositions = std::uint64_t{1} << kHashPositionBits;
constexpr std::uint64_t kCursorGrain = kHashPositions >> 24;

// `type` is empty if any type is wanted. An unknown type has no keys.
bool has_type(const Keyspace& keyspace, std::string_view key, std::string_view type) {
  return type.empty() || same_word(type, lower_case(name_of(keyspace.find(key)->type())));
}

// The cursor of the page that begins with this key.
std::uint64_t cursor_at(const PositionedKey& key) {
  return (key_slot(key.key) * kHashPositions + key.position) / kCursorGrain;
}

class Page {
 public:
  Page(const Keyspace& keyspace, std::uint32_t rules, std::uint64_t cursor, std::size_t count)
      : grain_(has(rules, feature::kCoarseCursors) ? kCursorGrain : 1), next_(place_of(cursor)) {
    keys_.reserve(std::min<std::size_t>(count, 32));
    for (std::size_t visited = 0; slot() < kSlotCount && visited < count;) {
      const auto number = static_cast<std::uint16_t>(slot());
      if (keyspace.size_of_slot(number) == 0 || keyspace.is_hidden(number)) {
        count_work(Effort::kSlotVisit, 1);
        next_ = (slot() + 1) * kHashPositions;
      } else {
        visited += add_from_slot(keyspace, count - visited);
      }
    }
  }

  const std::vector<PositionedKey>& keys() const { return keys_; }
  // Zero if there are no more keys.
  std::uint64_t next_cursor() const { return slot() < kSlotCount ? next_ / grain_ : 0; }

 private:
  std::uint64_t slot() const { return next_ / kHashPositions; }

  // A scan that began under older rules has a cursor with the whole hash position, and goes on from
  // there. Such a cursor looks like a short one only in the first 2^-24 of the key space.
  std::uint64_t place_of(std::uint64_t cursor) const {
    return cursor < kSlotCount * kHashPositions / grain_ ? cursor * grain_ : cursor;
  }

  // Adds about `count` keys, or the rest of the slot. Returns how many count as visited.
  std::size_t add_from_slot(const Keyspace& keyspace, std::size_t count) {
    const auto number = static_cast<std::uint16_t>(slot());
    const std::uint64_t first = next_ % kHashPositions;
    const std::size_t old_size = keys_.size();
    // With short cursors, one more key shows where the next page begins.
    for (std::size_t wanted = grain_ == 1 ? count : count + 1;; wanted *= 2) {
      const auto step = add_keys(keyspace, number, first, wanted, keys_);
      if (grain_ == 1 || !step.next) {
        next_ = number * kHashPositions + step.next.value_or(kHashPositions);
        return step.count;
      }
      const std::uint64_t end = (*step.next - 1) / grain_ * grain_;
      while (keys_.size() > old_size && keys_.back().position >= end) keys_.pop_back();
      if (end > first) {
        next_ = number * kHashPositions + end;
        return count;
      }
    }
  }

  std::uint64_t grain_;  // the number of hash positions that share a cursor
  std::uint64_t next_;   // the slot and the whole hash position
  std::vector<PositionedKey> keys_;
};

// Chooses a key of the slot: one of the few that follow `position`, or any if the slot has only a
// few. Returns nullopt if the slot has no key that has not expired.
std::optional<std::string_view> draw_from(const Keyspace& keyspace, std::uint16_t slot,
                                          std::uint64_t position, std::uint64_t seed) {
  constexpr std::size_t kFew = 16;
  const std::size_t size = keyspace.size_of_slot(slot);
  if (size == 0) return std::nullopt;
  if (size <= kFew) position = 0;
  std::vector<PositionedKey> keys = keys_from(keyspace, slot, position, kFew);
  if (keys.size() < kFew && position > 0) {
    std::ranges::move(keys_from(keyspace, slot, 0, kFew - keys.size()), std::back_inserter(keys));
  }
  if (keys.empty()) return std::nullopt;
  const auto number_of = [&](const PositionedKey& key) { return checksum(key.key, seed); };
  return std::ranges::min(keys, {}, number_of).key;
}

// Gives each key of the slot the same chance, whatever the layout of the table is. It divides the
// hash positions into equal ranges, draws a range and a rank in it, and tries again if no key has
// that rank. Returns nullopt if all tries fail, as when most keys have expired.
std::optional<std::string_view> draw_evenly(const Keyspace& keyspace, std::uint16_t slot,
                                            Prng& prng) {
  constexpr std::size_t kMeanKeysInRange = 8;
  constexpr std::size_t kKeysInRangeMax = 24;
  constexpr int kTriesMax = 32;
  const std::size_t size = keyspace.size_of_slot(slot);
  if (size == 0 || keyspace.is_hidden(slot)) return std::nullopt;
  const std::size_t ranges = size <= kKeysInRangeMax ? 1 : size / kMeanKeysInRange;
  const std::uint64_t width = kHashPositions / ranges;
  for (int tries = 0; tries < kTriesMax; ++tries) {
    const std::uint64_t range = prng.below(ranges);
    const std::size_t rank = prng.below(std::min(size, kKeysInRangeMax));
    std::vector<PositionedKey> keys;
    add_keys(keyspace, slot, range * width, rank + 1, keys, /*with_expired=*/true);
    std::ranges::sort(keys);
    const bool is_in_range = rank < keys.size() && keys[rank].position / width == range;
    if (is_in_range && !keys[rank].has_expired) return keys[rank].key;
  }
  return std::nullopt;
}

Reply do_keys(const Keyspace& keyspace, Args args) {
  const auto pattern = Glob::parse(args[1], Case::kExact);
  if (!pattern) return pattern_too_long();
  Reply::Array matching;
  std::vector<std::string_view> found;
  std::size_t bytes = 0;
  for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
    found.clear();
    for_each_in_slot(keyspace, slot, [&](const Entry& entry) {
      if (pattern->matches(entry.key())) found.push_back(entry.key());
    });
    count_sorting(found.size());
    std::ranges::sort(found);
    for (const std::string_view key : found) {
      bytes += key.size();
      if (bytes > ReplyLimit::bytes()) return reply_too_long();
      ScratchLimit::count(ScratchLimit::kElementBytes + key.size());
      matching.push_back(Reply::bulk_of(key));
    }
  }
  return Reply::array(std::move(matching));
}

// Finds a slot by counting keys. If all keys of that slot have expired, uses the next slot that has
// a key. For a command in a log entry, all replicas must choose the same key. The index of a key
// within its slot is not used then, because it depends on the layout of the table.
Reply do_randomkey(const Keyspace& keyspace, const ReadContext& context, Args) {
  if (keyspace.size() == 0) return Reply::null();
  Prng prng(context.seed);
  const auto [first, nth] = keyspace.tables().slot_of(prng.below(keyspace.size()));
  if (!context.is_replicated) {
    const Entry* entry = nth_of_slot(keyspace, first, nth);
    if (entry != nullptr) return Reply::bulk_of(entry->key());
  } else if (context.draws_evenly) {
    if (const auto drawn = draw_evenly(keyspace, first, prng)) return Reply::bulk_of(*drawn);
  }
  const std::uint64_t position = prng.below(kHashPositions);
  for (std::size_t tried = 0; tried < kSlotCount; ++tried) {
    count_work(Effort::kSlotVisit, 1);
    const auto slot = static_cast<std::uint16_t>((first + tried) % kSlotCount);
    if (const auto drawn = draw_from(keyspace, slot, position, context.seed))
      return Reply::bulk_of(*drawn);
  }
  return Reply::null();
}

Reply do_scan(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  const auto cursor = parse_cursor(args[1], rules);
  if (!cursor) return invalid_cursor();
  const auto options = parse_scan_options(args.subspan(2), ScanOf::kKeys);
  if (!options) return options.error();
  const Page page(keyspace, rules, *cursor, options->count);
  Reply::Array keys;
  keys.reserve(page.keys().size());
  std::size_t bytes = 0;
  const std::size_t bytes_max = has(rules, feature::kBoundedScanPages) ? kScanPageBytes : SIZE_MAX;
  for (const PositionedKey& found : page.keys()) {
    if (bytes >= bytes_max && cursor_at(found) != cursor_at(*std::prev(&found))) {
      return scan_reply(cursor_at(found), Reply::array(std::move(keys)));
    }
    const std::string_view key = found.key;
    if (!options->match(key) || !has_type(keyspace, key, options->type)) continue;
    bytes += key.size();
    if (bytes > ReplyLimit::bytes()) return reply_too_long();
    keys.push_back(Reply::bulk_of(key));
  }
  return scan_reply(page.next_cursor(), Reply::array(std::move(keys)));
}

constexpr Work kOnAllKeys{
    [](const EstimatedCall& call) { return work_of_keys(call, kAllSlotsWork, UINT64_MAX); }};
// Among many keys, a scan meets few empty slots.
constexpr Work kOnSomeKeys{.on_data =
                               [](const EstimatedCall& call) {
                                 return work_of_keys(call, kSlotCount, scan_count(call.args));
                               },
                           .as_part =
                               [](const EstimatedCall& call, std::uint64_t work) {
                                 return call.keyspace.size() > kSlotCount ? work - kSlotCount
                                                                          : work;
                               }};

}  // namespace

std::uint64_t cursor_of_slot(std::size_t slot) {
  return slot * (kHashPositions / kCursorGrain);
}

std::uint16_t slot_of_cursor(std::uint64_t cursor) {
  const std::uint64_t slot =
      cursor / (cursor < cursor_of_slot(kSlotCount) ? cursor_of_slot(1) : kHashPositions);
  return static_cast<std::uint16_t>(std::min<std::uint64_t>(slot, kSlotCount - 1));
}

// clang-format off
constexpr Command kScanCommands[] = {
    {.name = "keys", .arity = 2,
     .reach = Reach::kAllKeys, .run = do_keys, .work = kOnAllKeys,
     .categories = categories({"keyspace", "read", "dangerous"}), .since = "1.0.0",
     .syntax = "pattern", .summary = "Names every key that fits a pattern, in one reply."},
    {.name = "randomkey", .arity = 1,
     .reach = Reach::kAllKeys, .run = do_randomkey, .work = kOnSomeKeys, .since = "1.0.0",
     .summary = "Picks any key of the selected database."},
    {.name = "scan", .arity = -2,
     .reach = Reach::kAllKeys, .run = do_scan, .work = kOnSomeKeys, .since = "2.8.0",
     .syntax = "cursor [MATCH pattern] [COUNT count] [TYPE type]",
     .summary = "Walks through the keys, a few with each call."},
};
// clang-format on
extern constexpr Rows kScanRows{group::kGeneric, feature::kStrings, kScanCommands};

}  // namespace holdfast::kv
