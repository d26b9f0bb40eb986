#include "kv/store/databases.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "kv/core/call.hpp"

namespace holdfast::kv {

Keyspace& Databases::find_or_add(std::uint32_t number) {
  CHECK(number < kDatabasesMax);
  const std::uint64_t now_ms = keyspaces_.front().now_ms();
  while (count() <= number) {
    Keyspace& keyspace = keyspaces_.emplace_back();
    keyspace.advance(now_ms, 0);
    keyspace.hold_expiry(keyspaces_.front().holds_expiry());
    keyspace.set_revision_floor(revision_floor_);
    keyspace.report_to(notifier_, count() - 1);
    keyspace.follow_caches(caches_);
    if (is_in_step_) keyspace.begin_step();
  }
  return keyspaces_[number];
}

const Keyspace& Databases::find(std::uint32_t number) const {
  static const Keyspace kUnused;
  return number < count() ? keyspaces_[number] : kUnused;
}

void Databases::report_to(const Notifier& notifier) {
  notifier_ = &notifier;
  std::uint32_t number = 0;
  for (Keyspace& keyspace : keyspaces_) keyspace.report_to(notifier_, number++);
}

void Databases::advance(std::uint64_t now_ms, std::size_t count) {
  for (Keyspace& keyspace : keyspaces_) count -= keyspace.advance(now_ms, count);
}

void Databases::hold_expiry(bool holds) {
  for (Keyspace& keyspace : keyspaces_) keyspace.hold_expiry(holds);
}

void Databases::set_revision_floor(std::uint64_t floor) {
  revision_floor_ = floor;
  for (Keyspace& keyspace : keyspaces_) keyspace.set_revision_floor(floor);
}

void Databases::declare(CacheSettings settings) {
  cache_settings_ = std::move(settings);
  const std::vector<CacheRule> rules = cache_settings_.rules();
  const auto has_scope = [](const Cache& cache, const CacheRule& rule) {
    return cache.rule.scope == rule.scope;
  };
  if (!std::ranges::equal(caches_, rules, has_scope)) {
    for (Keyspace& keyspace : keyspaces_) keyspace.follow_caches({});
    caches_.assign(rules.size(), Cache());
  }
  for (std::size_t number = 0; number < rules.size(); ++number) {
    caches_[number].rule = rules[number];
    caches_[number].number = static_cast<std::uint16_t>(number);
  }
  for (Keyspace& keyspace : keyspaces_) keyspace.follow_caches(caches_);
}

void Databases::exchange(std::uint32_t first, std::uint32_t second) {
  Keyspace& one = (*this)[first];
  Keyspace& other = (*this)[second];
  std::swap(one, other);
  one.report_to(notifier_, first);
  other.report_to(notifier_, second);
  one.follow_caches(caches_);
  other.follow_caches(caches_);
}

void Databases::swap(std::uint32_t first, std::uint32_t second) {
  if (first == second) return;
  exchange(first, second);
  if (is_in_step_) swaps_.emplace_back(first, second);
  Keyspace& one = (*this)[first];
  Keyspace& other = (*this)[second];
  const std::uint64_t revision = std::max({one.revision(), other.revision(), revision_floor_}) + 1;
  one.change_all(revision);
  other.change_all(revision);
}

void Databases::clear() {
  for (Keyspace& keyspace : keyspaces_) keyspace.clear();
}

void Databases::begin_step() {
  is_in_step_ = true;
  for (Keyspace& keyspace : keyspaces_) keyspace.begin_step();
}

void Databases::commit_step() {
  is_in_step_ = false;
  swaps_.clear();
  for (Keyspace& keyspace : keyspaces_) keyspace.commit_step();
}

// The journal of a keyspace has moved with it.
void Databases::undo_step() {
  is_in_step_ = false;
  for (const auto& [first, second] : swaps_ | std::views::reverse) exchange(first, second);
  swaps_ = {};
  for (Keyspace& keyspace : keyspaces_) keyspace.remove_keys_of_step();
  for (Keyspace& keyspace : keyspaces_) keyspace.undo_step();
}

std::uint64_t Databases::weight(std::uint32_t rules) const {
  if (!has(rules, feature::kWorkLimits)) return bytes();
  std::uint64_t sum = 0;
  for (const Keyspace& keyspace : keyspaces_) sum += keyspace.weight();
  return sum;
}

std::optional<std::uint64_t> Databases::next_expiry_ms() const {
  std::optional<std::uint64_t> earliest;
  for (const Keyspace& keyspace : keyspaces_) {
    const auto next = keyspace.next_expiry_ms();
    if (next && (!earliest || *next < *earliest)) earliest = next;
  }
  return earliest;
}

// Leaves out databases that were never changed, because another replica may not have them.
std::uint64_t Databases::digest() {
  std::uint64_t sum = keyspaces_.front().digest();
  for (std::uint32_t number = 1; number < count(); ++number) {
    Keyspace& keyspace = keyspaces_[number];
    if (keyspace.revision() == 0) continue;
    sum = checksum({}, sum + checksum({}, keyspace.digest() + number));
  }
  return sum;
}

std::uint64_t Databases::digest_of_removed_keys() const {
  std::uint64_t sum = 0;
  for (std::uint32_t number = 0; number < count(); ++number) {
    const Revisions& revisions = keyspaces_[number].revisions();
    if (revisions.last != 0) sum += checksum({}, revisions.removed_keys.digest() + number);
  }
  return sum;
}

}  // namespace holdfast::kv
