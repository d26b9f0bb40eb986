#include "frontend/shared/tracking.hpp"

#include <utility>

#include "base/check.hpp"

namespace holdfast::frontend {

void Tracking::start(std::uint64_t client, const TrackingMode& mode) {
  clients_.insert(client);
  for (const std::string& prefix : mode.prefixes) prefixes_[prefix].insert(client);
}

void Tracking::remove_prefixes(std::uint64_t client, const TrackingMode& mode) {
  for (const std::string& prefix : mode.prefixes) {
    const auto at = prefixes_.find(prefix);
    at->second.erase(client);
    if (at->second.empty()) prefixes_.erase(at);
  }
}

void Tracking::stop(std::uint64_t client, const TrackingMode& mode) {
  clients_.erase(client);
  key_patterns_.erase(client);
  remove_prefixes(client, mode);
  // Otherwise keys that no client has any more would remain until they change.
  if (clients_.empty()) forget_keys();
}

bool Tracking::note_key_patterns(std::uint64_t client, std::vector<std::string> patterns) {
  std::swap(key_patterns_[client], patterns);
  return key_patterns_[client] != patterns;
}

void Tracking::remember(std::uint64_t client, std::string_view key) {
  auto at = readers_.find(key);
  if (at == readers_.end()) {
    at = readers_.try_emplace(std::string(key)).first;
    key_bytes_ += key.size();
  }
  if (at->second.insert(client).second) ++items_;
}

void Tracking::forget_keys() {
  if (!readers_.empty()) forgotten_.push_back(std::exchange(readers_, {}));
  items_ = key_bytes_ = 0;
}

void Tracking::free_forgotten() {
  constexpr int kFreedAtOnce = 4000;
  for (int freed = 0; freed < kFreedAtOnce && !forgotten_.empty(); ++freed) {
    forgotten_.back().erase(forgotten_.back().begin());
    if (forgotten_.back().empty()) forgotten_.pop_back();
  }
}

Tracking::Clients Tracking::take_readers(std::string_view key) {
  const auto at = readers_.find(key);
  if (at == readers_.end()) return {};
  Clients readers = std::move(at->second);
  items_ -= readers.size();
  key_bytes_ -= key.size();
  readers_.erase(at);
  return readers;
}

bool Tracking::is_too_large(std::uint64_t keys_max, std::uint64_t memory_limit) const {
  constexpr std::size_t kKeyBytes = 128, kReaderBytes = 48;
  const std::size_t bytes = key_bytes_ + kKeyBytes * keys() + kReaderBytes * items_;
  return (keys_max != 0 && keys() > keys_max) || (memory_limit != 0 && bytes > memory_limit / 32);
}

std::string Tracking::next_victim() {
  CHECK(!readers_.empty());
  auto at = readers_.upper_bound(last_victim_);
  if (at == readers_.end()) at = readers_.begin();
  return last_victim_ = at->first;
}

}  // namespace holdfast::frontend
