#include "node/forwarding/barriers.hpp"

#include "base/patience.hpp"
#include "kv/request/command_table.hpp"

namespace holdfast::node {
namespace {

constexpr Duration kBarrierPatienceMax = std::chrono::seconds(2);
constexpr Duration kBarrierRetryPause = std::chrono::milliseconds(500);

}  // namespace

void read_for_barrier(Context& node, std::uint64_t stream, std::uint64_t barrier) {
  constexpr std::array<std::string_view, 1> kAnyRead{"dbsize"};
  node.replica.submit_read(node.submission_time(), {stream + kBarrierClient, barrier},
                           kv::parse_call(kAnyRead));
  node.has_work = true;
}

// Makes the client wait for a barrier at each of the shards, and returns the barrier's number. If a
// shard already counts as unreachable (is_lost), its timeout is not restarted. Otherwise each new
// barrier would wait a full timeout for a shard that is down.
std::uint64_t Barriers::begin(std::uint64_t client, frontend::ShardSet shards) {
  for (std::size_t number = 1; number <= kShardsMax; ++number) {
    if (!shards[number]) continue;
    Shard& shard = shards_[ShardId(number)];
    if (shard.waiting.empty() && !shard.is_lost) shard.waits_since = node_.now();
    shard.waiting.emplace(next_, client);
    node_.has_work |= shard.is_lost;
  }
  return next_;
}

bool Barriers::has_passed(std::uint64_t barrier, frontend::ShardSet shards) const {
  return std::ranges::all_of(shards_, [&](const auto& entry) {
    const auto& waiting = entry.second.waiting;
    const auto first = waiting.lower_bound({barrier, 0});
    return !shards[entry.first.value()] || first == waiting.end() || first->first != barrier;
  });
}

void Barriers::note_passed(ShardId shard, std::uint64_t barrier) {
  Shard& state = shards_[shard];
  if (barrier <= state.passed) return;
  const Instant now = state.waits_since = node_.now();
  state.passed = barrier;
  if (barrier > state.given_up && std::exchange(state.is_lost, false))
    clients_.tell_executors(
        now, [&](frontend::ShardEvents& executor) { executor.shard_is_back(shard); });
  const auto end = state.waiting.lower_bound({barrier + 1, 0});
  const std::vector woken(state.waiting.begin(), end);
  state.waiting.erase(state.waiting.begin(), end);
  for (const auto& [number, client] : woken)
    clients_.tell_executor(now, client, [](frontend::ShardEvents&) {});
}

void Barriers::note_lost(ShardId shard) {
  Shard& state = shards_[shard];
  if (!std::exchange(state.is_lost, true) && state.waiting.empty()) state.waits_since = node_.now();
  state.asked = 0;
  clients_.tell_executors(node_.now(),
                          [&](frontend::ShardEvents& executor) { executor.shard_lost(shard); });
}

void Barriers::give_up_overdue(Instant now) {
  const Duration patience =
      std::min(stretched(kBarrierPatienceMax), node_.options.replica.request_timeout);
  for (auto& [id, shard] : shards_) {
    if (shard.waiting.empty() || now - shard.waits_since < patience) continue;
    shard.given_up = next_++;
    if (!shard.is_lost) note_lost(id);
    for (const auto& [number, client] : std::exchange(shard.waiting, {}))
      clients_.tell_executor(
          now, client, [lost = id](frontend::ShardEvents& executor) { executor.shard_lost(lost); });
  }
}

void Barriers::flush(Instant now, const std::function<bool(ShardId, std::uint64_t)>& ask) {
  for (auto& [id, shard] : shards_) {
    if (shard.waiting.empty() && !shard.is_lost) continue;
    const bool is_new =
        shard.asked == 0 || (!shard.waiting.empty() && shard.waiting.rbegin()->first > shard.asked);
    if ((!is_new && now - shard.asked_at < kBarrierRetryPause) || !ask(id, next_)) continue;
    shard.asked = next_;
    shard.asked_at = now;
  }
  ++next_;
}

}  // namespace holdfast::node
