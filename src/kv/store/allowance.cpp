#include "kv/store/allowance.hpp"

#include <algorithm>

#include "base/checksum.hpp"

namespace holdfast::kv {

// A collection is decoded and encoded element by element, and a JSON document byte by byte.
std::uint64_t cold_work_of(const Entry& entry) {
  constexpr std::uint64_t kRecordWork = 10'000, kElementWork = 250, kJsonByteWork = 16;
  const ValueSize size = entry.value_size();
  if (entry.type() == Type::kJson) return kRecordWork + kJsonByteWork * size.weight;
  const bool has_elements = entry.type() != Type::kString && entry.type() != Type::kBloom;
  return kRecordWork + 2 * size.weight + (has_elements ? kElementWork * size.count : 0);
}

void Allowance::begin_entry(const Limits& limits) {
  constexpr std::size_t kKeptKeysMax = 1024;  // a larger table takes long to clear
  limits_ = limits;
  written_bytes_ = largest_bytes_ = hidden_work_ = scripts_ = requests_ = 0;
  if (weights_.bucket_count() > kKeptKeysMax) weights_ = decltype(weights_)();
  if (!weights_.empty()) weights_.clear();
  if (!hidden_keys_.empty()) hidden_keys_ = decltype(hidden_keys_)();
}

std::uint64_t Allowance::requests_that_fit() const {
  if (written_bytes_ == 0 && hidden_work_ == 0) return UINT64_MAX;
  const std::uint64_t bytes_max = limits_.written_bytes + 2 * largest_bytes_;
  const std::uint64_t by_bytes = requests_ * bytes_max / (written_bytes_ + 1);
  return std::min(by_bytes, requests_ * kHiddenWorkMax / (hidden_work_ + 1)) + 1;
}

void Allowance::add_written(const Keyspace& keyspace, const Entry& entry) {
  const std::uint64_t weight = keyspace.tables().cold_rule().warmed_weight(entry);
  if (weight == 0) return;
  std::uint64_t& counted = weights_[checksum(entry.key(), keyspace.database())];
  if (weight <= counted) return;
  written_bytes_ += weight - std::exchange(counted, weight);
  largest_bytes_ = std::max(largest_bytes_, weight);
}

void Allowance::add_hidden(const Keyspace& keyspace, const Entry& entry) {
  constexpr std::uint64_t kHiddenValueWorkMin = 100'000;
  const std::uint64_t work = limits_.counts_hidden ? cold_work_of(entry) : 0;
  if (work < kHiddenValueWorkMin || !keyspace.tables().cold_rule().covers(entry)) return;
  const auto [command, args] = script_;
  bool is_declared = false;
  for_each_key(command->keys, args,
               [&](std::size_t at) { is_declared |= args[at] == entry.key(); });
  if (!is_declared && hidden_keys_.insert(checksum(entry.key(), keyspace.database())).second)
    hidden_work_ += work;
}

}  // namespace holdfast::kv
