#include "frontend/shards/cache_order.hpp"

#include "frontend/requests/shard_checks.hpp"

namespace holdfast::frontend {

ShardSet all_shards(const ConnectionContext& c) {
  ShardSet all;
  for (const auto& [shard, group] : c.services.machine.shards().groups) all.set(shard.value());
  return all;
}

CacheOrder::CacheOrder(ConnectionContext& context) : c_(context) {
  note_own_keys();
}

void CacheOrder::note_own_keys() {
  read_.set(c_.services.machine.shards().own.value(), c_.client.tracking.is_on);
}

ShardSet CacheOrder::cached() const {
  if (!c_.client.tracking.is_on) return {};
  return c_.client.tracking.broadcasts && is_routed(c_) ? read_ | (all_shards(c_) & ~lost_) : read_;
}

void CacheOrder::note_output(ShardSet from, bool is_cached) {
  const TrackingMode& mode = c_.client.tracking;
  if (!mode.is_on) return;
  if (is_cached || mode.broadcasts) read_ |= from;
  if (mode.redirect == 0) needed_ |= cached() & ~from;
}

void CacheOrder::begin_parts(std::uint64_t request) {
  const kv::KeyNames* keys = c_.out.replies.cached_keys_of(request);
  if (!c_.client.tracking.is_on) return;
  in_parts_.emplace(request, invalidations_);
  if (keys == nullptr) return;
  for (const std::string& key : *keys) c_.services.shared.tracking.remember(c_.client.id, key);
}

void CacheOrder::end_parts(const replica::Completion& completion) {
  const auto began = in_parts_.extract(completion.key.request);
  if (!began || began.mapped() == invalidations_) return;
  const auto words = kv::decoded_command(completion.timings.command.view());
  const kv::Call call = kv::parse_logged_call(words);
  if (call.row->is_write()) return;
  kv::for_each_key(call.row->keys, call.args,
                   [&](std::size_t at) { doubtful_.emplace(call.args[at]); });
}

void CacheOrder::go_on() {
  if (doubtful_.empty()) return;
  const kv::KeyNames keys = std::exchange(doubtful_, {});
  c_.services.router->invalidate(c_.client.id, {},
                                 std::vector<std::string_view>(keys.begin(), keys.end()));
}

// Handles CLIENT TRACKING. With BCAST, the command's reply is held until the other shards know the
// tracked prefixes, so that the client misses no invalidation after that reply.
void CacheOrder::tracking_changed() {
  c_.services.router->tracking_changed();
  if (!c_.client.tracking.is_on) read_.reset();
  if (c_.client.tracking.broadcasts) needed_ |= cached();
}

bool CacheOrder::note_invalidation(ShardId from) {
  ++invalidations_;
  return (needed_ | awaited_)[from.value()];
}

void CacheOrder::keys_dropped(ShardId shard) {
  ++invalidations_;
  if (cached()[shard.value()]) c_.services.router->invalidate(c_.client.id, shard, {});
}

void CacheOrder::shard_lost(ShardId shard) {
  keys_dropped(shard);
  for (ShardSet* shards : {&read_, &needed_, &awaited_}) shards->reset(shard.value());
  lost_.set(shard.value());
}

// Notes that a lost shard is reachable again, and empties the cache of a BCAST client once more.
// Since shard_lost(), such a client may have refilled its cache through other connections, while
// the shard's invalidations could not arrive.
void CacheOrder::shard_is_back(ShardId shard) {
  if (!lost_[shard.value()]) return;
  lost_.reset(shard.value());
  if (c_.client.tracking.broadcasts) keys_dropped(shard);
}

void CacheOrder::end_turn() {
  Output& out = c_.out;
  if (out.is_holding && c_.services.router->has_passed(barrier_, awaited_)) {
    out.is_holding = false;
    awaited_.reset();
  }
  if (needed_.none() || !out.held.empty() || out.bytes.empty()) return;
  out.held = std::exchange(out.bytes, {});
  out.held_end = out.replies.first_unwritten();
  out.is_holding = true;
  out.before_exec = 0;
  awaited_ = needed_;
  barrier_ = c_.services.router->begin_barrier(c_.client.id, awaited_);
  if (out.replies.size() == out.replies.unanswered()) needed_.reset();
}

}  // namespace holdfast::frontend
