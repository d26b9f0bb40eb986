#include "kv/shards/shard_state.hpp"

namespace holdfast::kv {

std::string ShardGroup::encoded() const {
  std::string bytes;
  Writer out(bytes);
  out.put(cluster);
  out.put(origin);
  out.put(static_cast<std::uint32_t>(nodes.size()));
  for (const ShardNode& node : nodes) {
    out.put(node.id);
    out.put_bytes(node.peer_address);
    out.put_bytes(node.client_address);
    out.put_bytes(node.shard_address);
  }
  return bytes;
}

ShardGroup ShardGroup::decode(Reader& in) {
  ShardGroup group{.cluster = in.u64(), .origin = in.u64()};
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const ShardNode& node =
        group.nodes.emplace_back(ShardNode{in.id<NodeId>(), std::string(in.bytes()),
                                           std::string(in.bytes()), std::string(in.bytes())});
    if (!node.id || shard_of(node.id)) in.fail();
  }
  if (group.origin == 0 || (group.cluster == 0) != group.nodes.empty()) in.fail();
  return group;
}

void put_groups(const ShardGroups& groups, Writer& out) {
  out.put(static_cast<std::uint32_t>(groups.size()));
  for (const auto& [shard, group] : groups) {
    out.put(shard);
    out.put_raw(group.encoded());
  }
}

ShardGroups get_groups(Reader& in) {
  ShardGroups groups;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const auto shard = in.id<ShardId>();
    const bool is_new = groups.emplace(shard, ShardGroup::decode(in)).second;
    if (!is_new || !shard || shard.value() > kShardsMax) in.fail();
  }
  return groups;
}

// Clears the nodes and cluster ids of all shards after a restore. Also resets catalog_version, so
// that this shard copies the catalog from the home shard again. Without the reset, a home shard
// that was restored from an older backup would have too low a version to be copied.
void ShardState::forget_nodes() {
  for (auto& [shard, group] : groups) group = {.origin = group.origin};
  for (auto& [shard, group] : removed) group = {.origin = group.origin};
  if (has_copy_of_catalog()) catalog_version = 0;
  recovery = {};
  moves.fences.clear();
  moves.held_until_ms = 0;
}

const ShardGroup* ShardState::find_group(ShardId shard) const {
  if (const auto found = groups.find(shard); found != groups.end()) return &found->second;
  return removed.contains(shard) ? &removed.at(shard) : nullptr;
}

SlotSet ShardState::hidden_slots() const {
  if (!is_sharded()) return {};
  SlotSet hidden{SlotSpan()};
  hidden.remove(slots.slots_of(own));
  hidden.add(moves.lost);
  return hidden;
}

std::string ShardState::encoded() const {
  std::string bytes;
  if (!is_sharded() && recovery.empty()) return bytes;
  Writer out(bytes);
  out.put(own);
  put_groups(groups, out);
  slots.encode(out);
  out.put(catalog_version);
  out.put(script_flushes);
  out.put(published);
  put_groups(removed, out);
  moves.encode(out);
  if (!forwarders.empty() || !recovery.empty()) forwarders.encode(out);
  if (!recovery.empty()) recovery.encode(out);
  return bytes;
}

bool ShardState::restore(std::string_view encoded) {
  if (encoded.empty()) return true;
  Reader in(encoded);
  *this = {in.id<ShardId>(), get_groups(in), SlotMap::decode(in), in.u64(),
           in.u64(),         in.u64(),       get_groups(in),      Moves::decode(in)};
  if (!in.at_end()) forwarders = Forwarders::decode(in);
  if (!in.at_end()) recovery = ShardRecovery::decode(in);
  if (!is_sharded()) return in.finished() && groups.empty() && !recovery.empty();
  return in.finished() && find_group(own) != nullptr && groups.contains(kHomeShard);
}

}  // namespace holdfast::kv
