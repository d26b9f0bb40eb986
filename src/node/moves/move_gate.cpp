#include "node/moves/move_gate.hpp"

#include "frontend/core/text.hpp"
#include "kv/shards/move_entries.hpp"
#include "kv/shards/move_records.hpp"
#include "kv/store/keyspace.hpp"
#include "node/exchange/move_status.hpp"

namespace holdfast::node {

namespace {

// The memory that one byte of a chunk may take once it is applied. Small keys are the worst case.
constexpr std::uint64_t kMemoryPerRecordByte = 4;

// Estimates the memory that a moved key will take in a cache, from its encoded size. The estimate
// is deliberately high: chunks are admitted right up to the cache's eviction threshold, so an
// underestimate would make the move evict keys.
std::uint64_t cached_memory_of_record(std::uint64_t bytes) {
  constexpr std::uint64_t kKeyBytes = 96, kExtraBytesMax = 1 << 20;
  return kKeyBytes + bytes + std::min(bytes, kExtraBytesMax);
}

}  // namespace

kv::Reply ChunkReceipt::reply() const {
  return kv::Reply::array_of(kv::Reply::integer(static_cast<std::int64_t>(client_requests)),
                             kv::Reply::integer(took.count()));
}

std::optional<ChunkReceipt> ChunkReceipt::of(const kv::Reply& reply) {
  const auto* items = std::get_if<kv::Reply::Array>(&reply.value);
  if (items == nullptr || items->size() < 2) return std::nullopt;
  const auto* requests = std::get_if<std::int64_t>(&(*items)[0].value);
  const auto* took_us = std::get_if<std::int64_t>(&(*items)[1].value);
  if (requests == nullptr || took_us == nullptr || *took_us < 0) return std::nullopt;
  return ChunkReceipt{static_cast<std::uint64_t>(*requests), Duration(*took_us)};
}

// Queues the incoming chunks of keys (kv::StageMove) for the check of free space. The final
// message, kv::SealMove, needs no space, but is queued too, so that it can't overtake a chunk.
MoveGate::MoveGate(Context& node, ShardCalls& calls) : node_(node), topic_(node.own_writes.add()) {
  for (const std::string_view name : {kv::StageMove::kName, kv::SealMove::kName}) {
    calls.serve(name, [this](kv::Args words, ShardCalls::Answer answer) {
      waiting_.push_back({{words.begin(), words.end()}, std::move(answer)});
      admit_waiting();
    });
  }
}

void MoveGate::admit_waiting() {
  for (; !waiting_.empty(); waiting_.pop_front()) {
    const auto stage = kv::decode_move<kv::StageMove>(frontend::views(waiting_.front().words));
    const std::string_view records = stage ? stage->records : std::string_view();
    const auto limit = limit_passed_by(records, kMemoryPerRecordByte * bytes_under_way_);
    if (limit && bytes_under_way_ > 0) return;
    if (limit)
      return refuse_waiting(
          kv::Reply::error(fmt::format("ERR {}, because of {}", kNoRoom, *limit)));
    submit(std::move(waiting_.front()), records.size());
  }
}

std::optional<std::string> MoveGate::limit_passed_by(std::string_view records,
                                                     std::uint64_t doubt) const {
  const kv::StateMachine& machine = node_.replica.machine();
  const kv::MovePlan& plan = machine.shards().moves.plan;
  const kv::CacheIndex& index = machine.keyspace(0).cache_index();
  std::uint64_t bytes = 0;
  std::map<std::uint16_t, std::uint64_t> cached_bytes;  // by the number of the cache
  const kv::Cache* full = nullptr;
  kv::for_each_moved_key(records, [&](std::string_view key, std::size_t record_bytes) {
    bytes += record_bytes;
    const kv::Cache* cache = plan.may_evict ? nullptr : index.cache_for(key);
    if (cache == nullptr || cache->rule.is_whole_store()) return;
    const std::uint64_t more = cached_bytes[cache->number] += cached_memory_of_record(record_bytes);
    if (cache->bytes + doubt + more > cache->rule.evicts_above()) full = cache;
  });
  if (full != nullptr)
    return fmt::format("the budget of its cache '{}' (see --allow-eviction)",
                       full->rule.scope_text());
  if (bytes == 0) return std::nullopt;
  const kv::MoveStatus status = move_status(node_);
  kv::Room room = status.room_for(plan);  // the chunk must fit into memory until it is cooled
  room.narrow_to(status.disk_room_for(plan));
  return bytes + doubt > room.bytes ? std::optional(room.limit_text()) : std::nullopt;
}

void MoveGate::submit(Chunk chunk, std::size_t record_bytes) {
  bytes_under_way_ += record_bytes;
  auto applied = [this, record_bytes, began = node_.now(),
                  answer = std::move(chunk.answer)](const kv::Reply& reply) {
    bytes_under_way_ -= record_bytes;
    const ChunkReceipt receipt{node_.replica.machine().client_requests(), node_.now() - began};
    answer(reply.is_error() || record_bytes == 0 ? reply : receipt.reply());
    if (reply.is_error()) refuse_waiting(reply);
    admit_waiting();
  };
  node_.own_writes.submit(topic_, chunk.words, std::move(applied));
}

void MoveGate::refuse_waiting(const kv::Reply& error) {
  for (const Chunk& chunk : std::exchange(waiting_, {})) chunk.answer(error);
}

}  // namespace holdfast::node
