#include "replica/writes/evictor.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::replica {

namespace {

constexpr std::size_t kEvictionsUnderWayMax = 16;  // batches
// A small key takes about four times as much memory as its SET takes in the log.
constexpr std::uint64_t kGrowthPerLogByte = 4;
// Even a nearly full cache allows this many bytes of writes in flight. write_room() limits all
// writes of the store, so without this minimum a small cache would slow them all down.
constexpr std::uint64_t kWriteRoomMin = 256 << 10;
// Minimum interval between two reports to the peers about the keys that clients have read.
constexpr Duration kReadsPause = std::chrono::milliseconds(2);

}  // namespace

void Evictor::receive(Instant now, NodeId from, const wire::Report& report) {
  if (report.data_bytes_max) limit_.set_peer(now, from, *report.data_bytes_max);
  if (report.cache_reads) machine_.eviction().add_reads(report.cache_reads->view());
}

void Evictor::end_turn(std::uint64_t work) {
  kv::Eviction& eviction = machine_.eviction();
  if (eviction.caches().empty()) return;
  // While existing keys are being indexed, a cache seems to grow, because only indexed keys count
  // for its size. Forget the earlier sizes, so that write_room() does not mistake this for real
  // growth and block writes. A whole-store cache is measured without the index, so it is exempt.
  if (eviction.is_indexing() && !eviction.caches().front().rule.is_whole_store())
    bytes_before_.clear();
  eviction.index_more(work);
}

// Adds this node's data limit, and the keys that its clients have read, to a report for the peers.
// A limit that is new or has dropped by over 5 % is reported early, because this node's clients may
// get OOM until the leader has evicted enough keys.
void Evictor::add_to(wire::Report& report, Instant now, bool is_complete) {
  kv::Eviction& eviction = machine_.eviction();
  if (eviction.caches().empty() || (now < reported_at_ + kReadsPause && !is_complete)) return;
  std::string reads = eviction.take_reads();
  const std::uint64_t limit = limit_.own_bytes();
  const bool is_lower =
      limit != 0 && (reported_limit_ == 0 || limit < reported_limit_ - reported_limit_ / 20);
  if (reads.empty() && !is_lower && !is_complete) return;
  reported_at_ = now;
  report.data_bytes_max = reported_limit_ = limit;
  if (!reads.empty()) report.cache_reads = Payload(std::move(reads));
}

std::vector<CacheStatus> Evictor::describe() const {
  std::vector<CacheStatus> all;
  for (const kv::Cache& cache : machine_.eviction().caches()) {
    const bool is_all = cache.rule.is_whole_store();
    all.push_back({cache.rule, cache.keys, cache.bytes,
                   is_all ? limit_.smallest_bytes() : cache.rule.budget_bytes});
  }
  return all;
}

Evictor::Fill Evictor::fill_of(const kv::Cache& cache) const {
  const std::uint64_t budget = cache.rule.budget_bytes;
  if (!cache.rule.is_whole_store()) return {cache.bytes, cache.rule.evicts_above(), budget};
  const std::uint64_t limit = limit_.smallest_bytes();
  const Fill memory{limit_.lasting_pinned_bytes(), limit,
                    limit + std::min(limit / 16, UINT64_MAX - limit)};
  // With data tiering, the disks may be full before the memory is.
  const std::uint64_t disk_max = machine_.disk_bytes_max();
  if (limit == 0 || disk_max == 0) return memory;
  const Fill disk{machine_.footprint_on_disk(), kv::Tiering::eviction_begins_at(disk_max),
                  disk_max - disk_max / 16};
  return disk.bytes + memory.target > memory.bytes + disk.target ? disk : memory;
}

std::uint64_t Evictor::bytes_being_evicted(const kv::Cache& cache) const {
  std::uint64_t sum = 0;
  for (const ProposedVictims& batch : victims_)
    sum += batch.cache == cache.number ? batch.bytes : 0;
  return sum;
}

// A little more than the excess is evicted, so that not every write needs its own eviction entry.
std::uint64_t Evictor::bytes_to_evict(const kv::Cache& cache) const {
  const auto [bytes, target, ceiling] = fill_of(cache);
  if (ceiling == 0 || bytes <= target) return 0;
  const std::uint64_t allowed = target + bytes_being_evicted(cache);
  return bytes <= allowed ? 0 : bytes - allowed + ceiling / 200;
}

void Evictor::forget_proposals() {
  writes_.clear();
  victims_.clear();
  bytes_before_.clear();
  write_bytes_ = 0;
  found_none_ = false;
}

void Evictor::forget_applied() {
  const Index applied = machine_.applied_index();
  while (!victims_.empty() && victims_.front().index <= applied) victims_.pop_front();
  for (; !writes_.empty() && writes_.front().index <= applied; writes_.pop_front()) {
    write_bytes_ -= writes_.front().bytes;
  }
}

bool Evictor::is_due() {
  const auto caches = machine_.eviction().caches();
  if (caches.empty() || found_none_) return false;
  forget_applied();
  return victims_.size() < kEvictionsUnderWayMax &&
         std::ranges::any_of(caches, [&](const auto& cache) { return bytes_to_evict(cache) > 0; });
}

std::string Evictor::next_batch(Index index) {
  found_none_ = false;
  if (!is_due()) return {};
  kv::Eviction& eviction = machine_.eviction();
  for (std::size_t left = eviction.is_suspended() ? 0 : eviction.caches().size(); left > 0;
       --left) {
    last_cache_ = (last_cache_ + 1) % eviction.caches().size();
    const kv::Cache& cache = eviction.caches()[last_cache_];
    const std::uint64_t bytes = bytes_to_evict(cache);
    if (bytes == 0) continue;
    const auto chosen = eviction.choose(last_cache_, bytes, bytes_being_evicted(cache) > 0);
    if (chosen.encoded.empty()) continue;
    victims_.push_back({index, last_cache_, chosen.bytes});
    std::string batch;
    Writer out(batch);
    kv::put_batch(kv::Evict{chosen.encoded}, out);
    return batch;
  }
  found_none_ = true;
  return {};
}

// Returns how many bytes of writes may be proposed now. A cache over its ceiling does not block
// writes as long as it keeps shrinking. Otherwise, lowering a cache's budget would stop all writes
// until the whole excess is evicted.
std::size_t Evictor::write_room() {
  std::uint64_t room = SIZE_MAX;
  if (machine_.eviction().caches().empty()) return room;
  forget_applied();
  for (const kv::Cache& cache : machine_.eviction().caches()) {
    const auto [bytes, target, ceiling] = fill_of(cache);
    if (ceiling == 0) continue;
    const bool has_grown =
        cache.number < bytes_before_.size() && bytes >= bytes_before_[cache.number];
    if (bytes >= ceiling && has_grown && bytes_being_evicted(cache) > 0) return 0;
    const std::uint64_t free = ceiling - std::min(bytes, ceiling);
    room = std::min(room, std::max(free / kGrowthPerLogByte, kWriteRoomMin));
  }
  return room - std::min<std::uint64_t>(room, write_bytes_);
}

void Evictor::proposed_writes(Index index, std::size_t bytes) {
  const auto caches = machine_.eviction().caches();
  if (caches.empty()) return;
  writes_.push_back({index, bytes});
  write_bytes_ += bytes;
  bytes_before_.resize(caches.size());
  for (const kv::Cache& cache : caches) bytes_before_[cache.number] = fill_of(cache).bytes;
}

}  // namespace holdfast::replica
