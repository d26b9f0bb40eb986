#include "kv/store/databases.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/work_meter.hpp"

namespace holdfast::kv {

void Databases::Sums::add(const Keyspace& keyspace, int sign) {
  const auto factor = static_cast<std::uint64_t>(sign);
  size += factor * keyspace.size();
  lasting += factor * keyspace.lasting();
  expiries += factor * keyspace.expiries();
  expired += factor * keyspace.expired();
  expired_fields += factor * keyspace.expired_fields();
  revision += factor * keyspace.revision();
  bytes += factor * keyspace.bytes();
  weight += factor * keyspace.weight();
  footprint += factor * keyspace.footprint();
  memory += factor * keyspace.memory();
  disk_bytes += factor * keyspace.disk_bytes();
  unswept += factor * keyspace.unswept();
  indexing += keyspace.is_indexing_caches() ? factor : 0;
  snapshots += factor * snapshots_of(keyspace);
  changes += factor * changes_of(keyspace);
  cold.add(keyspace.cold(), factor);
}

void Databases::activate(std::uint32_t number) {
  if (is_active_[number]) return;
  is_active_.set(number);
  active_.insert(std::ranges::upper_bound(active_, number), number);
  Keyspace& keyspace = keyspaces_[number];
  resting_.add(keyspace, -1);
  if (const auto next = keyspace.next_expiry_ms()) resting_expiries_.erase({*next, number});
  if (is_in_step_) keyspace.begin_step();
}

std::deque<Keyspace>& Databases::activate_all() {
  for (std::uint32_t number = 1; number < count(); ++number) activate(number);
  return keyspaces_;
}

void Databases::put_to_rest() {
  CHECK(!is_in_step_);
  collect_dropped();
  for (const std::uint32_t number : active_ | std::views::drop(1)) {
    const Keyspace& keyspace = keyspaces_[number];
    resting_.add(keyspace, 1);
    if (const auto next = keyspace.next_expiry_ms()) resting_expiries_.emplace(*next, number);
    is_active_.reset(number);
  }
  active_.resize(1);
}

void Databases::collect_dropped() {
  for (const std::uint32_t number : active_) {
    std::ranges::move(keyspaces_[number].stored().take_dropped(), std::back_inserter(dropped_));
  }
}

std::vector<DroppedKeys> Databases::take_dropped() {
  collect_dropped();
  return std::exchange(dropped_, {});
}

void Databases::sweep(std::uint64_t members) {
  for (std::uint32_t number = 0; number < count(); ++number) {
    if (keyspaces_[number].unswept() > 0) return (*this)[number].stored().sweep(members);
  }
}

Keyspace& Databases::find_or_add(std::uint32_t number) {
  CHECK(number < kDatabasesMax);
  const std::uint64_t now_ms = keyspaces_.front().now_ms();
  while (count() <= number) {
    Keyspace& keyspace = keyspaces_.emplace_back();
    keyspace.advance(now_ms, 0);
    keyspace.set_clock_offset(keyspaces_.front().clock_offset_ms());
    keyspace.hold_expiry(keyspaces_.front().holds_expiry());
    keyspace.numbering().set_floor(revision_floor_);
    keyspace.report_to(notifier_, count() - 1);
    keyspace.keep_up(*holds_);
    keyspace.follow_caches(caches_, feeds_);
    keyspace.stored().tables().set_cold_rule(cold_rule_of(count() - 1));
    resting_.add(keyspace, 1);
  }
  activate(number);
  is_used_in_step_.set(number);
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

std::size_t Databases::advance(std::uint64_t now_ms, std::size_t count) {
  if (now_ms != keyspaces_.front().now_ms()) {
    for (Keyspace& keyspace : keyspaces_) keyspace.advance(now_ms, 0);
  }
  while (!resting_expiries_.empty() && resting_expiries_.begin()->first <= now_ms) {
    activate(resting_expiries_.begin()->second);
  }
  std::size_t removed = 0;
  for (const std::uint32_t number : active_)
    removed += keyspaces_[number].advance(now_ms, count - removed);
  return removed;
}

void Databases::report_expired(std::uint64_t after_ms) const {
  for (const std::uint32_t number : active_) keyspaces_[number].report_expired(after_ms);
}

void Databases::hold_expiry(bool holds) {
  for (Keyspace& keyspace : activate_all()) keyspace.hold_expiry(holds);
}

void Databases::set_clock_offset(std::uint64_t ms) {
  for (Keyspace& keyspace : keyspaces_) keyspace.set_clock_offset(ms);
}

void Databases::set_revision_floor(std::uint64_t floor) {
  revision_floor_ = floor;
  for (Keyspace& keyspace : activate_all()) keyspace.numbering().set_floor(floor);
}

void Databases::declare(CacheSettings settings) {
  cache_settings_ = std::move(settings);
  const std::vector<CacheRule> rules = cache_settings_.rules();
  const auto has_scope = [](const Cache& cache, const CacheRule& rule) {
    return cache.rule.scope == rule.scope;
  };
  if (!std::ranges::equal(caches_, rules, has_scope)) {
    for (Keyspace& keyspace : activate_all()) keyspace.follow_caches({});
    caches_.assign(rules.size(), Cache());
  }
  for (std::size_t number = 0; number < rules.size(); ++number) {
    caches_[number].rule = rules[number];
    caches_[number].number = static_cast<std::uint16_t>(number);
  }
  for (Keyspace& keyspace : activate_all()) keyspace.follow_caches(caches_, feeds_);
}

void Databases::set_indexes(IndexDefinitions indexes) {
  if (is_in_step_ && !indexes_before_) indexes_before_ = std::move(indexes_);
  indexes_ = std::move(indexes);
  follow_cold_rules();
}

void Databases::set_tiering(Tiering tiering) {
  const bool was_on = std::exchange(tiering_, std::move(tiering)).is_on;
  disk_bytes_max_ = tiering_.disk_bytes_max();
  if (was_on != tiering_.is_on) follow_cold_rules();
}

void Databases::set_rules(std::uint32_t rules) {
  rules_ = rules;
  follow_cold_rules();
}

void Databases::set_feed_streams(ColdRule::Names names) {
  feed_streams_ = std::make_shared<ColdRule::Names>(std::move(names));
  if (tiering_.is_on) follow_cold_rules();
}

ColdRule Databases::cold_rule_of(std::uint32_t number) const {
  if (!tiering_.is_on) return {};
  ColdRule rule = ColdRule::with_indexes(indexes_, number, rules_);
  rule.feed_streams = feed_streams_;
  return rule;
}

void Databases::follow_cold_rules() {
  for (std::uint32_t number = 0; number < count(); ++number) {
    ColdRule rule = cold_rule_of(number);
    if (rule == keyspaces_[number].tables().cold_rule()) continue;
    activate(number);
    keyspaces_[number].stored().tables().set_cold_rule(std::move(rule));
  }
}

void Databases::exchange(std::uint32_t first, std::uint32_t second) {
  Keyspace& one = (*this)[first];
  Keyspace& other = (*this)[second];
  std::swap(one, other);
  holds_->swap(first, second);
  one.dirty_keys().note_all();
  other.dirty_keys().note_all();
  one.report_to(notifier_, first);
  other.report_to(notifier_, second);
  one.follow_caches(caches_, feeds_);
  other.follow_caches(caches_, feeds_);
  one.stored().tables().set_cold_rule(cold_rule_of(first));
  other.stored().tables().set_cold_rule(cold_rule_of(second));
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

void Databases::clear(StagedKeys staged) {
  holds_->drop_keys_if([](std::uint32_t /*database*/, std::string_view /*key*/) { return true; });
  for (std::uint32_t number = 0; number < count(); ++number) {
    if (keyspaces_[number].size() > 0) (*this)[number].clear(staged);
  }
}

void Databases::begin_step() {
  is_used_in_step_.reset();
  is_in_step_ = true;
  holds_->begin_step();
  for (const std::uint32_t number : active_) keyspaces_[number].begin_step();
}

void Databases::commit_step() {
  is_in_step_ = false;
  swaps_.clear();
  indexes_before_.reset();
  holds_->commit_step();
  for (const std::uint32_t number : active_) keyspaces_[number].commit_step();
}

// The journal of a keyspace has moved with it.
void Databases::undo_step() {
  is_in_step_ = false;
  for (const auto& [first, second] : swaps_ | std::views::reverse) exchange(first, second);
  swaps_ = {};
  holds_->undo_step();
  if (indexes_before_) {
    indexes_ = *std::exchange(indexes_before_, {});
    follow_cold_rules();
  }
  for (const std::uint32_t number : active_) keyspaces_[number].remove_keys_of_step();
  for (const std::uint32_t number : active_) keyspaces_[number].undo_step();
}

std::uint64_t Databases::weight(std::uint32_t rules) const {
  if (!has(rules, feature::kWorkLimits)) return bytes();
  // This stands for all sums that a write needs.
  if (is_in_step_ && active_.size() > kActiveMax && is_used_in_step_.count() > kActiveMax)
    count_work(Effort::kDatabaseSums, is_used_in_step_.count());
  return sum_of(&Sums::weight, &Keyspace::weight);
}

std::uint64_t Databases::held_bytes() const {
  std::uint64_t sum = 0;
  for (const std::uint32_t number : active_) sum += keyspaces_[number].held_bytes();
  return sum;
}

std::optional<std::uint64_t> Databases::next_expiry_ms() const {
  std::optional<std::uint64_t> earliest;
  if (!resting_expiries_.empty()) earliest = resting_expiries_.begin()->first;
  for (const std::uint32_t number : active_) {
    const auto next = keyspaces_[number].next_expiry_ms();
    if (next && (!earliest || *next < *earliest)) earliest = next;
  }
  return earliest;
}

// Leaves out databases that were never changed, because another replica may not have them.
std::uint64_t Databases::digest(std::uint32_t rules) {
  std::uint64_t sum = keyspaces_.front().digest(rules);
  for (std::uint32_t number = 1; number < count(); ++number) {
    Keyspace& keyspace = keyspaces_[number];
    if (keyspace.revision() == 0) continue;
    sum = checksum({}, sum + checksum({}, keyspace.digest(rules) + number));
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
