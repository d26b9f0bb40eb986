#include "kv/state/eviction.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/checksum.hpp"
#include "kv/core/rules.hpp"

namespace holdfast::kv {
namespace {

// The number of keys sampled for each key to evict. Redis samples five.
constexpr std::uint64_t kSamplesPerVictim = 10;
constexpr std::uint64_t kSamplesMin = 256;
// Limits for one Evict batch: the bytes of its key names, and the bytes that it frees.
constexpr std::size_t kVictimNamesMax = 256 << 10;
constexpr std::uint64_t kVictimBytesMax = 8 << 20;
constexpr std::size_t kIndexedAtOnce = 300;  // minimum keys per call of index_more()

struct Candidate {
  std::uint64_t rank;  // the highest is evicted first
  const CacheIndex::Member* member;
  std::uint32_t database;
};

std::uint64_t eviction_rank(const Cache& cache, const CacheIndex::Member& member) {
  const std::uint64_t age = cache.clock.age(member.usage);
  switch (cache.rule.policy) {
    case EvictionPolicy::kLru:
      return age;
    case EvictionPolicy::kLfu:
      return (std::uint64_t{UINT32_MAX - cache.clock.frequency(member.usage)} << 32) + age;
    case EvictionPolicy::kTtl:  // keys without an expiry come last
      return member.entry->expires_ms() == 0 ? age : UINT64_MAX - member.entry->expires_ms();
    case EvictionPolicy::kRandom:
      return checksum({}, (std::uint64_t{cache.clock.used_before(0).tick} << 32) + member.hash);
  }
  std::unreachable();
}

// Samples about `count` keys of the cache from all databases. The sample consists of all keys in
// one range of hash values. Each call's range begins where the previous range ended.
std::vector<Candidate> sample_cache(const Databases& databases, Cache& cache, std::uint64_t count,
                                    bool skips_chosen) {
  constexpr std::uint64_t kHashes = std::uint64_t{1} << 32;
  const std::uint64_t range = count >= cache.keys ? kHashes : kHashes * count / cache.keys;
  const std::uint32_t first = cache.next_sample;
  cache.next_sample += static_cast<std::uint32_t>(range);
  std::vector<Candidate> candidates;
  for (std::uint32_t database = 0; database < databases.count(); ++database) {
    const CacheIndex::Members* members = databases[database].cache_index().members_of(cache);
    if (members == nullptr) continue;
    auto at = members->lower_bound({first});
    for (auto left = std::min<std::uint64_t>(members->size(), 2 * count); left > 0; --left, ++at) {
      if (at == members->end()) at = members->begin();
      if (at->hash - first >= range) break;
      if (skips_chosen && at->usage.count == 0) continue;
      candidates.push_back({eviction_rank(cache, *at), &*at, database});
    }
  }
  return candidates;
}

}  // namespace

bool Eviction::may_evict(std::uint32_t database, const Entry& entry, bool needs_declaration) const {
  const Keyspace& keyspace = std::as_const(databases_)[database];
  const Cache* cache = keyspace.cache_index().cache_of(entry);
  if (cache == nullptr || (needs_declaration && cache->rule.is_whole_store())) return false;
  return !is_suspended() && !keyspace.is_moving(entry.key()) &&
         !feeds_.is_stream(database, entry.key());
}

// The cache settings may have changed since the leader chose the keys, so each key is checked
// again.
std::uint64_t Eviction::apply(const Evict& batch) {
  constexpr std::uint64_t kVictimWork = 1000;
  std::uint64_t work = 0;
  for (Reader in(batch.victims); !in.at_end(); work += kVictimWork) {
    const Victim victim = get_victim(in);
    if (victim.database >= databases_.count()) continue;
    Keyspace& keyspace = databases_[victim.database];
    const Entry* entry = keyspace.find(victim.key);
    if (entry == nullptr || keyspace.revision_of(*entry) != victim.revision) continue;
    if (!may_evict(victim.database, *entry, victim.is_of_declared_cache)) continue;
    keyspace.erase(victim.key);
    keyspace.report(EventClass::kEvicted, "evicted", victim.key);
    ++evicted_;
  }
  return work;
}

void Eviction::index_more(std::uint64_t work) {
  constexpr std::uint64_t kWorkPerKey = 64, kIndexedMax = 8000;
  if (!is_indexing()) return;
  const std::size_t count = std::min(kIndexedAtOnce + work / kWorkPerKey, kIndexedMax);
  std::size_t done = 0;
  for (std::uint32_t number = 0; number < databases_.count() && done < count; ++number) {
    if (!std::as_const(databases_)[number].is_indexing_caches()) continue;
    done += databases_[number].index_caches(count - done);
  }
}

Eviction::Victims Eviction::choose(std::size_t cache, std::uint64_t bytes, bool skips_chosen) {
  Cache& full = databases_.caches()[cache];
  const bool is_declared = !full.rule.is_whole_store();
  Victims victims;
  if (full.keys == 0) return victims;
  bytes = std::min(bytes, kVictimBytesMax);
  std::uint64_t left = std::min<std::uint64_t>(bytes / (full.bytes / full.keys) + 1, kVictimsMax);
  const std::uint64_t samples = std::max(left * kSamplesPerVictim, kSamplesMin);
  left = samples / kSamplesPerVictim;
  std::vector<Candidate> heap = sample_cache(databases_, full, samples, skips_chosen);
  std::ranges::make_heap(heap, {}, &Candidate::rank);
  Writer out(victims.encoded);
  while (left > 0 && !heap.empty() && victims.bytes < bytes &&
         victims.encoded.size() < kVictimNamesMax) {
    std::ranges::pop_heap(heap, {}, &Candidate::rank);
    const Candidate worst = heap.back();
    heap.pop_back();
    const Keyspace& keyspace = std::as_const(databases_)[worst.database];
    const Entry& entry = *worst.member->entry;
    if (!may_evict(worst.database, entry, is_declared)) continue;
    put_victim({worst.database, entry.key(), keyspace.revision_of(entry), is_declared}, out);
    victims.bytes += cached_bytes_of(entry);
    worst.member->usage.count = 0;
    --left;
  }
  return victims;
}

std::string Eviction::take_reads() {
  std::string reads;
  Writer out(reads);
  for (Cache& cache : databases_.caches()) {
    if (cache.own_reads.empty()) continue;
    for (const CacheRead& read : std::exchange(cache.own_reads, {})) {
      out.put(read.database);
      out.put(read.cache);
      out.put(read.hash);
    }
  }
  return reads;
}

// Records reads of cached keys that another node has reported. Caches are identified by number, so
// if that node has different cache settings, a read may be lost or credited to a wrong key. That
// only makes the choice of keys to evict less accurate.
void Eviction::add_reads(std::string_view reads) {
  for (Reader in(reads); in.remaining() >= sizeof(CacheRead);) {
    const CacheRead read{.database = in.u16(), .cache = in.u16(), .hash = in.u32()};
    std::as_const(databases_)[read.database].cache_index().note_read(read);
  }
}

}  // namespace holdfast::kv
