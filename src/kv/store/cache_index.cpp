#include "kv/store/cache_index.hpp"

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"
#include "base/prefixes.hpp"

namespace holdfast::kv {
namespace {

// The maximum number of reads per cache that wait to be reported to the other nodes.
constexpr std::size_t kOwnReadsMax = 1 << 16;

std::uint32_t member_hash(std::string_view key) {
  return static_cast<std::uint32_t>(checksum(key));
}

}  // namespace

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

void CacheIndex::insert(Part& part, const Member& member) {
  part.members.insert(member);
  const std::uint64_t more = cached_bytes_of(*member.entry);
  part.bytes += more;
  part.cache->bytes += more;
  ++part.cache->keys;
  ++size_;
}

CacheIndex::Members::const_iterator CacheIndex::Part::find(std::uint32_t hash,
                                                           const Entry& entry) const {
  for (auto at = members.lower_bound({hash}); at != members.end() && at->hash == hash; ++at) {
    if (at->entry == &entry) return at;
  }
  return members.end();
}

// Records a read of the key with this hash, and returns whether its Usage was updated. In the rare
// case of a hash collision, the read counts for all of the colliding keys.
bool CacheIndex::Part::use(std::uint32_t hash) const {
  bool is_news = false;
  for (auto at = members.lower_bound({hash}); at != members.end() && at->hash == hash; ++at) {
    is_news |= cache->clock.use(at->usage, cache->keys);
  }
  return is_news;
}

// If two caches have the same prefix, a cache for one database takes precedence over a cache for
// all databases. Between two caches of the same kind, the earlier one in `caches` wins.
CacheIndex::CacheIndex(std::span<Cache> caches, std::uint32_t database) {
  for (Cache& cache : caches) {
    const CacheScope& scope = cache.rule.scope;
    if (scope.database.value_or(database) != database) continue;
    std::size_t& winner = by_prefix_.try_emplace(scope.prefix, parts_.size()).first->second;
    parts_.push_back({&cache});
    if (scope.database && !parts_[winner].cache->rule.scope.database) winner = parts_.size() - 1;
  }
}

std::vector<CacheIndex::Members> CacheIndex::take_members() {
  std::vector<Members> all;
  for (Part& part : parts_) {
    part.cache->keys -= part.members.size();
    part.cache->bytes -= std::exchange(part.bytes, 0);
    if (!part.members.empty()) all.push_back(std::exchange(part.members, {}));
  }
  size_ = 0;
  cursor = {};
  return all;
}

bool CacheIndex::has_same_caches(const CacheIndex& other) const {
  return std::ranges::equal(parts_, other.parts_, {}, &Part::cache, &Part::cache);
}

const CacheIndex::Part* CacheIndex::part_of(std::string_view key) const {
  const Part* part = nullptr;
  for_each_prefix_of(key, by_prefix_, [&](const auto& longest) {
    part = &parts_[longest.second];
    return false;
  });
  return part;
}

const CacheIndex::Part* CacheIndex::part_numbered(std::uint16_t cache) const {
  const auto number = [](const Part& part) { return part.cache->number; };
  const auto part = std::ranges::lower_bound(parts_, cache, {}, number);
  return part != parts_.end() && number(*part) == cache ? &*part : nullptr;
}

const Cache* CacheIndex::cache_of(const Entry& entry) const {
  const Cache* cache = cache_for(entry.key());
  return cache != nullptr && cache->rule.scope.needs_expiry && entry.expires_ms() == 0 ? nullptr
                                                                                       : cache;
}

const Cache* CacheIndex::cache_for(std::string_view key) const {
  const Part* part = part_of(key);
  return part == nullptr ? nullptr : part->cache;
}

CacheIndex::Part* CacheIndex::part_for(const Entry& entry) {
  const Part* part = part_of(entry.key());
  if (part == nullptr || (part->cache->rule.scope.needs_expiry && entry.expires_ms() == 0))
    return nullptr;
  const bool is_of_feed = entry.type() == Type::kStream && feeds_ != nullptr &&
                          feeds_->is_stream(database_, entry.key());
  return is_of_feed ? nullptr : const_cast<Part*>(part);
}

const CacheIndex::Members* CacheIndex::members_of(const Cache& cache) const {
  const Part* part = part_numbered(cache.number);
  return part == nullptr ? nullptr : &part->members;
}

const CacheIndex::Member* CacheIndex::member_of(const Entry& entry) const {
  const Part* part = part_of(entry.key());
  if (part == nullptr) return nullptr;
  const auto at = part->find(member_hash(entry.key()), entry);
  return at == part->members.end() ? nullptr : &*at;
}

std::optional<std::uint32_t> CacheIndex::frequency_of(const Entry& entry) const {
  const Member* member = member_of(entry);
  if (member == nullptr) return std::nullopt;
  return part_of(entry.key())->cache->clock.frequency(member->usage);
}

void CacheIndex::add_used(const Entry& entry, Usage usage) {
  Part* part = part_for(entry);
  if (part == nullptr) return;
  part->cache->clock.use(usage, part->cache->keys);
  insert(*part, {member_hash(entry.key()), usage, &entry});
}

void CacheIndex::relocated(const Member& member, const Entry& entry, std::uint64_t bytes_before) {
  member.entry = &entry;
  Part& part = *const_cast<Part*>(part_of(entry.key()));
  const std::uint64_t growth = cached_bytes_of(entry) - bytes_before;
  part.bytes += growth;
  part.cache->bytes += growth;
}

void CacheIndex::add_old(const Entry& entry, std::uint32_t age) {
  Part* part = part_for(entry);
  if (part == nullptr) return;
  const std::uint32_t hash = member_hash(entry.key());
  if (part->find(hash, entry) != part->members.end()) return;
  insert(*part, {hash, part->cache->clock.used_before(age), &entry});
}

// Removes a key from the index, and returns its Usage. This must work even for a feed's stream,
// because SWAPDB can turn an already indexed key into such a stream. So it calls part_of() and not
// part_for(), which returns null for these streams.
Usage CacheIndex::take(const Entry& entry) {
  Part* part = const_cast<Part*>(part_of(entry.key()));
  if (part == nullptr || (part->cache->rule.scope.needs_expiry && entry.expires_ms() == 0))
    return {};
  const auto at = part->find(member_hash(entry.key()), entry);
  if (at == part->members.end()) return {};
  const Usage usage = at->usage;
  part->members.erase(at);
  const std::uint64_t less = cached_bytes_of(entry);
  part->bytes -= less;
  part->cache->bytes -= less;
  --part->cache->keys;
  --size_;
  return usage;
}

bool CacheIndex::compact(std::size_t& part, BtreeCursor<Member>& at,
                         collection::Compaction& compaction) {
  for (; part < parts_.size(); ++part, at = {}) {
    if (!compact_btree(parts_[part].members, at, compaction)) return false;
  }
  return true;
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
  if (const Part* part = part_numbered(read.cache)) part->use(read.hash);
}

}  // namespace holdfast::kv
