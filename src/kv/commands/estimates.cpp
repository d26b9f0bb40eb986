#include "kv/commands/estimates.hpp"

#include <algorithm>
#include <bit>
#include <numeric>
#include <vector>

#include "base/integer.hpp"

namespace holdfast::kv {
namespace {

// The sizes of the keys that a command combines.
std::vector<std::uint64_t> sizes_of_sources(const EstimatedCall& call) {
  std::vector<std::uint64_t> sizes;
  for_each_key(call.row.keys, call.args, [&](std::size_t at) {
    if (at > 1 || !call.row.is_write()) sizes.push_back(elements_at(call.keyspace, call.args[at]));
  });
  return sizes;
}

// To find one element takes longer in a large collection, mostly for cache misses. A sorted set has
// two trees.
std::uint64_t work_to_descend(const Command& command, const Keyspace& keyspace, Args words) {
  constexpr std::uint64_t kSmallCount = 128, kDoublingWork = 50, kSortedDoublingWork = 140;
  const Entry* entry = command.keys.first == 1 ? keyspace.find(words[1]) : nullptr;
  if (entry == nullptr || entry->type() == Type::kString) return 0;
  const std::uint64_t doublings = std::bit_width(entry->count() / kSmallCount);
  return doublings * (entry->type() == Type::kSortedSet ? kSortedDoublingWork : kDoublingWork);
}

}  // namespace

std::uint64_t elements_at(const Keyspace& keyspace, std::string_view key) {
  const Entry* entry = keyspace.find(key);
  if (entry == nullptr || entry->type() == Type::kString) return 0;
  return std::max(entry->count(), entry->value_weight() / kInsertWork);
}

std::uint64_t work_of_value(const Keyspace& keyspace, std::string_view key) {
  const Entry* entry = keyspace.find(key);
  if (entry == nullptr) return 0;
  if (is_structure(entry->type())) return entry->value_weight();
  return entry->type() == Type::kString ? entry->value_weight() : kVisitWork * entry->count();
}

std::uint64_t work_of_values(const EstimatedCall& call) {
  std::uint64_t sum = 0;
  for (const std::string_view key : call.args.subspan(1)) sum += work_of_value(call.keyspace, key);
  return sum;
}

// A MATCH pattern may be the word "count", so the largest candidate is used.
std::uint64_t scan_count(Args words) {
  std::int64_t count = 10;
  for (std::size_t i = 2; i + 1 < words.size(); ++i) {
    if (same_word(words[i], "count"))
      count = std::max(count, parse_integer(words[i + 1]).value_or(0));
  }
  return static_cast<std::uint64_t>(count);
}

// Each byte of a key is compared with 64 bytes of the pattern at a time; see Glob.
std::uint64_t work_of_keys(const EstimatedCall& call, std::uint64_t fixed, std::uint64_t count) {
  const std::uint64_t keys = call.keyspace.size(), bytes = call.keyspace.key_bytes();
  if (!has(call.rules, feature::kWorkLimits))
    return kAllSlotsWork + kVisitWork * keys + kCompareWork * bytes;
  if (keys == 0) return fixed;
  const std::size_t pattern_bytes = std::ranges::max(call.args, {}, &std::string_view::size).size();
  return fixed + std::min(count, keys) * (kVisitWork + bytes / keys * (pattern_bytes / 64 + 1));
}

// With a negative count, an element may be picked any number of times.
std::uint64_t count_picks(const EstimatedCall& call) {
  const Args words = call.args;
  const std::int64_t count = words.size() > 2 ? parse_integer(words[2]).value_or(0) : 0;
  const bool is_out_of_range = count < -(INT64_MAX / 2);  // the command has its own error for it
  const std::uint64_t size =
      count == 0 || is_out_of_range ? 0 : elements_at(call.keyspace, words[1]);
  if (size == 0) return 0;
  return std::min(static_cast<std::uint64_t>(std::abs(count)), count < 0 ? kWorkMax : size);
}

std::uint64_t work_of_intersection(const EstimatedCall& call) {
  const auto sizes = sizes_of_sources(call);
  return sizes.empty() ? 0 : kFindWork * sizes.size() * std::ranges::min(sizes);
}

std::uint64_t work_of_difference(const EstimatedCall& call) {
  const auto sizes = sizes_of_sources(call);
  return sizes.empty() ? 0 : kFindWork * sizes.size() * sizes[0];
}

// To add members to a set takes no work for those that it has, unless their scores change.
std::uint64_t work_of_union(const EstimatedCall& call, Type result) {
  const Args words = call.args;
  bool extends_destination = false;
  for_each_key(call.row.keys, words, [&](std::size_t at) {
    extends_destination |= call.row.is_write() && at > 1 && words[at] == words[1];
  });
  const bool has_weights =
      std::ranges::any_of(words, [](std::string_view word) { return same_word(word, "weights"); });
  const Entry* destination =
      extends_destination && !has_weights ? call.keyspace.find(words[1]) : nullptr;
  const bool is_kept = destination != nullptr && destination->type() == result;
  const std::uint64_t kept = is_kept ? elements_at(call.keyspace, words[1]) : 0;
  const auto sizes = sizes_of_sources(call);
  return kInsertWork * (std::reduce(sizes.begin(), sizes.end()) - kept);
}

std::uint64_t limited_by(Args words, std::size_t at, std::uint64_t size) {
  const std::int64_t count = at < words.size() ? parse_integer(words[at]).value_or(1) : 1;
  return count <= 0 ? size : std::min(size, static_cast<std::uint64_t>(count));
}

std::uint64_t work_of(const Command& command, const Keyspace& keyspace, std::uint32_t rules,
                      Args words) {
  const EstimatedCall call{command, keyspace, words, rules};
  if (!has(rules, feature::kWorkLimits) && command.has(flag::kMovesValue))
    return work_of_values(call);
  return command.work.on_data == nullptr ? 0 : command.work.on_data(call);
}

std::uint64_t work_with_reply(const Command& command, const Keyspace& keyspace, Args words) {
  std::uint64_t work = work_of(command, keyspace, kRules, words);
  std::uint64_t size = 0, per_element = 0;
  for_each_key(command.keys, words, [&](std::size_t at) {
    const Entry* entry = keyspace.find(words[at]);
    if (entry == nullptr || entry->type() == Type::kString) return;
    const std::uint64_t count = entry->count();
    const std::uint64_t visit = entry->type() == Type::kStream ? kInsertWork : kVisitWork;
    size += count;
    if (command.needs_cells == nullptr) work += entry->parts().weight;  // it may read them all
    per_element = std::max(per_element, visit + entry->value_weight() / (count + 1));
  });
  constexpr std::uint64_t kLittle = kShortReadWorkMax / 16;  // not worth a closer look
  if (per_element * size <= kLittle) return std::max(work, per_element * size);
  if (command.work.replied == nullptr) return work;
  return std::max(work,
                  per_element * command.work.replied({command, keyspace, words, kRules}, size));
}

PartWork work_of_part(const Command& command, const Keyspace& keyspace, std::uint32_t rules,
                      Args words) {
  constexpr std::uint64_t kReadWork = 170, kWriteWork = 250, kWrittenWordWork = 60;
  const bool writes = command.is_write() && !command.has(flag::kRunsScript);
  std::uint64_t work = writes ? kWriteWork + kWrittenWordWork * words.size() : kReadWork;
  for (const std::string_view word : words) work += word.size() / kCopiedBytesInUnit;
  if (!has(rules, feature::kVisitedWork)) rules = feature::kUndo.since;
  std::uint64_t on_data = work_of(command, keyspace, rules, words);
  if (command.work.as_part != nullptr) {
    on_data = command.work.as_part({command, keyspace, words, rules}, on_data);
  }
  const bool is_flat = has(rules, feature::kVisitedWork) && command.group == &group::kString;
  return {work + (is_flat ? 0 : work_to_descend(command, keyspace, words)), on_data};
}

}  // namespace holdfast::kv
