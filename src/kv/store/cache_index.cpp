#include "kv/store/cache_index.hpp"

#include <algorithm>
#include <bit>
#include <tuple>
#include <utility>

#include "base/checksum.hpp"
#include "base/planted.hpp"

namespace holdfast::kv {
namespace {

constexpr std::size_t kOwnReadsMax = 1 << 16;  // of one cache; further ones are not reported

std::uint32_t member_hash(std::string_view key) {
  return static_cast<std::uint32_t>(checksum(key));
}

// The allocator has four sizes of blocks between two powers of two.
std::uint64_t allocated_for(std::uint64_t bytes) {
  const std::uint64_t step = std::max<std::uint64_t>(std::bit_floor(bytes) / 4, 16);
  return (bytes + step - 1) / step * step;
}

}  // namespace

std::uint64_t cached_bytes_of(const Entry& entry) {
  constexpr std::uint64_t kInTables = 40, kInDeadlines = 32, kLongStringHead = 48;
  const bool expires = entry.expires_ms() != 0;
  const std::uint64_t places = kInTables + (expires ? kInDeadlines : 0);
  const std::uint64_t head = sizeof(Entry) + entry.key().size() + (expires ? 8 : 0);
  const std::uint64_t value = entry.value_bytes();
  const bool is_string = entry.type() == Type::kString;
  if (is_string && value < Value::kSharedFrom) return places + allocated_for(head + value);
  return places + allocated_for(head + sizeof(Content)) +
         (is_string ? kLongStringHead + allocated_for(value + 1) : value);
}

std::uint32_t UsageClock::frequency(Usage usage) const {
  constexpr std::uint32_t kHalfLife = 16 * kTicksPerRound;
  const std::uint32_t halvings = (usage.tick % kHalfLife + age(usage)) / kHalfLife;
  return std::uint32_t{usage.count} >> std::min(halvings, 8U);
}

bool UsageClock::use(Usage& usage, std::uint64_t keys) {
  constexpr std::uint32_t kCountMax = 255;
  if (usage.count == kCountMax && age(usage) == 0) return false;
  usage = {now_ & Usage::kTickMask, std::min(frequency(usage) + 1, kCountMax) & kCountMax};
  if (++uses_in_tick_ * kTicksPerRound >= keys) {
    uses_in_tick_ = 0;
    ++now_;
  }
  return true;
}

void CacheIndex::Part::insert(const Member& member) {
  members.insert(member);
  const std::uint64_t more = cached_bytes_of(*member.entry);
  bytes += more;
  cache->bytes += more;
  ++cache->keys;
}

CacheIndex::Members::iterator CacheIndex::Part::find(std::uint32_t hash, const Entry& entry) {
  for (auto at = members.lower_bound({hash}); at != members.end() && at->hash == hash; ++at) {
    if (at->entry == &entry) return at;
  }
  return members.end();
}

// Keys with the same hash are rare, and share their reads.
bool CacheIndex::Part::use(std::uint32_t hash) const {
  bool is_news = false;
  for (auto at = members.lower_bound({hash}); at != members.end() && at->hash == hash; ++at) {
    is_news |= cache->clock.use(at->usage, cache->keys);
  }
  return is_news;
}

CacheIndex::CacheIndex(std::span<Cache> caches, std::uint32_t database) {
  std::vector<Cache*> own;
  for (Cache& cache : caches) {
    const bool is_here = cache.rule.scope.database.value_or(database) == database;
    if (is_here || planted(Bug::kCacheInAllDatabases)) own.push_back(&cache);
  }
  std::ranges::sort(own, std::greater(), [](const Cache* cache) {
    const CacheScope& scope = cache->rule.scope;
    return std::tuple(scope.prefix.size(), scope.database.has_value(), -cache->number);
  });
  for (Cache* cache : own) parts_.push_back({cache});
}

std::vector<CacheIndex::Members> CacheIndex::take_members() {
  std::vector<Members> all;
  for (Part& part : parts_) {
    part.cache->keys -= part.members.size();
    part.cache->bytes -= std::exchange(part.bytes, 0);
    if (!part.members.empty()) all.push_back(std::exchange(part.members, {}));
  }
  cursor = {};
  return all;
}

bool CacheIndex::has_same_caches(const CacheIndex& other) const {
  return std::ranges::equal(parts_, other.parts_, {}, &Part::cache, &Part::cache);
}

const CacheIndex::Part* CacheIndex::part_of(std::string_view key) const {
  for (const Part& part : parts_) {
    if (key.starts_with(part.cache->rule.scope.prefix)) return &part;
  }
  return nullptr;
}

const Cache* CacheIndex::cache_of(const Entry& entry) const {
  const Part* part = part_of(entry.key());
  if (part == nullptr) return nullptr;
  return part->cache->rule.scope.needs_expiry && entry.expires_ms() == 0 ? nullptr : part->cache;
}

CacheIndex::Part* CacheIndex::part_of(const Entry& entry) {
  const Cache* cache = cache_of(entry);
  return cache == nullptr ? nullptr : &*std::ranges::find(parts_, cache, &Part::cache);
}

const CacheIndex::Members* CacheIndex::members_of(const Cache& cache) const {
  const auto part = std::ranges::find(parts_, &cache, &Part::cache);
  return part == parts_.end() ? nullptr : &part->members;
}

std::optional<std::uint32_t> CacheIndex::frequency_of(const Entry& entry) const {
  const Part* part = part_of(entry.key());
  if (part == nullptr) return std::nullopt;
  const auto [begin, end] = part->members.equal_range({member_hash(entry.key())});
  const auto at = std::find_if(begin, end, [&](const Member& one) { return one.entry == &entry; });
  return at == end ? std::nullopt : std::optional(part->cache->clock.frequency(at->usage));
}

void CacheIndex::add_used(const Entry& entry, Usage usage) {
  Part* part = part_of(entry);
  if (part == nullptr) return;
  part->cache->clock.use(usage, part->cache->keys);
  part->insert({member_hash(entry.key()), usage, &entry});
}

void CacheIndex::add_old(const Entry& entry, std::uint32_t age) {
  Part* part = part_of(entry);
  if (part == nullptr) return;
  const std::uint32_t hash = member_hash(entry.key());
  if (part->find(hash, entry) != part->members.end()) return;
  part->insert({hash, part->cache->clock.used_before(age), &entry});
}

Usage CacheIndex::take(const Entry& entry) {
  Part* part = part_of(entry);
  if (part == nullptr) return {};
  const auto at = part->find(member_hash(entry.key()), entry);
  if (at == part->members.end()) return {};
  const Usage usage = at->usage;
  part->members.erase(at);
  const std::uint64_t less = cached_bytes_of(entry);
  part->bytes -= less;
  part->cache->bytes -= less;
  --part->cache->keys;
  return usage;
}

void CacheIndex::note_read(std::string_view key, std::uint32_t database, bool is_own) const {
  const Part* part = part_of(key);
  if (part == nullptr) return;
  const std::uint32_t hash = member_hash(key);
  Cache& cache = *part->cache;
  if (part->use(hash) && is_own && cache.own_reads.size() < kOwnReadsMax) {
    cache.own_reads.push_back({static_cast<std::uint16_t>(database), cache.number, hash});
  }
}

void CacheIndex::note_read(const CacheRead& read) const {
  for (const Part& part : parts_) {
    if (part.cache->number == read.cache) part.use(read.hash);
  }
}

}  // namespace holdfast::kv
