#include "replica/evictor.hpp"

#include <algorithm>
#include <utility>

#include "base/planted.hpp"

namespace holdfast::replica {

namespace {

constexpr std::size_t kEvictionsUnderWayMax = 16;  // batches
// A small key takes about four times as much memory as its SET takes in the log.
constexpr std::uint64_t kGrowthPerLogByte = 4;
// So many bytes of writes may always be under way, so that a small cache does not slow all clients.
constexpr std::uint64_t kWriteRoomMin = 256 << 10;
// The pauses between two reports, if there are reads to tell and if there is only a limit.
constexpr Duration kReadsPause = std::chrono::milliseconds(2);
constexpr Duration kLimitPause = std::chrono::milliseconds(250);

}  // namespace

void Evictor::receive(Instant now, NodeId from, const wire::CacheReport& report) {
  limit_.set_peer(now, from, report.data_bytes_max);
  machine_.eviction().add_reads(report.reads.view());
}

void Evictor::end_turn(Instant now, const raft::Core& core, std::vector<Outgoing>& messages) {
  kv::Eviction& eviction = machine_.eviction();
  if (eviction.caches().empty()) return;
  if (eviction.is_indexing()) bytes_before_.clear();  // older keys are no growth
  eviction.index_more();
  if (now < reported_at_ + kReadsPause) return;
  std::string reads = eviction.take_reads();
  if (reads.empty() && !must_tell_limit(now)) return;
  reported_at_ = now;
  reported_limit_ = limit_.own_bytes();
  const wire::CacheReport report{reported_limit_, Payload(std::move(reads))};
  for (const raft::Member& member : core.membership().members) {
    if (member.id != core.id()) messages.push_back({member.id, report});
  }
}

// A limit that is new or much lower is told at once. Until the leader evicts by it, the clients of
// this node may get OOM.
bool Evictor::must_tell_limit(Instant now) const {
  if (!machine_.eviction().settings().has_policy()) return false;
  const std::uint64_t limit = limit_.own_bytes();
  const bool is_lower = reported_limit_ == 0 || limit < reported_limit_ - reported_limit_ / 20;
  return (limit != 0 && is_lower) || now >= reported_at_ + kLimitPause;
}

std::vector<CacheStatus> Evictor::describe() const {
  std::vector<CacheStatus> all;
  for (const kv::Cache& cache : machine_.eviction().caches()) {
    const std::uint64_t bytes = cache.bytes - machine_.eviction().feed_bytes(cache);
    all.push_back({cache.rule, cache.keys, bytes, fill_of(cache).budget});
  }
  return all;
}

Evictor::Fill Evictor::fill_of(const kv::Cache& cache) const {
  if (cache.rule.is_whole_store()) return {limit_.data_bytes(), limit_.smallest_bytes()};
  return {cache.bytes - machine_.eviction().feed_bytes(cache), cache.rule.budget_bytes};
}

std::uint64_t Evictor::bytes_being_evicted(const kv::Cache& cache) const {
  std::uint64_t sum = 0;
  for (const ProposedVictims& batch : victims_)
    sum += batch.cache == cache.number ? batch.bytes : 0;
  return sum;
}

// A little more than the excess is evicted, so that not every write needs an entry of victims.
std::uint64_t Evictor::bytes_to_evict(const kv::Cache& cache) const {
  const auto [bytes, budget] = fill_of(cache);
  const std::uint64_t allowed = budget - budget / 10 + bytes_being_evicted(cache);
  return budget == 0 || bytes <= allowed ? 0 : bytes - allowed + budget / 200;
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

// A cache that is far above its budget, because that was just lowered, does not stop the writes. It
// only has to shrink between any two of them.
std::size_t Evictor::write_room() {
  std::uint64_t room = SIZE_MAX;
  if (machine_.eviction().caches().empty()) return room;
  forget_applied();
  for (const kv::Cache& cache : machine_.eviction().caches()) {
    const auto [bytes, budget] = fill_of(cache);
    if (budget == 0) continue;
    const auto before = bytes_before_.find(cache.number);
    const bool has_grown = before == bytes_before_.end() ? planted(Bug::kShrinkingHoldsWrites)
                                                         : bytes >= before->second;
    if (bytes >= budget && has_grown && bytes_being_evicted(cache) > 0) return 0;
    const std::uint64_t free = budget - std::min(bytes, budget);
    room = std::min(room, std::max(free / kGrowthPerLogByte, kWriteRoomMin));
  }
  return room - std::min<std::uint64_t>(room, write_bytes_);
}

void Evictor::proposed_writes(Index index, std::size_t bytes) {
  const auto caches = machine_.eviction().caches();
  if (caches.empty()) return;
  writes_.push_back({index, bytes});
  write_bytes_ += bytes;
  for (const kv::Cache& cache : caches) bytes_before_[cache.number] = fill_of(cache).bytes;
}

}  // namespace holdfast::replica
