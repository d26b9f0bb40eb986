#include "frontend/shard_checks.hpp"

#include <algorithm>

#include "frontend/cluster_view.hpp"
#include "frontend/text.hpp"
#include "kv/request/slot_guard.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

kv::Reply only_for_one_shard(const std::string& what) {
  return kv::Reply::error("ERR " + what +
                          " would cover only one of this store's shards. Use a client in cluster "
                          "mode, or send it to the shard port of each shard");
}

std::string not_added(ShardId shard) {
  return "shard " + std::to_string(shard.value()) +
         " serves no data until `holdfast shard add` has added it to its store";
}

bool takes_part(const ClientState& client) {
  return client.cluster_aware || client.wants_one_shard;
}

// Until a shard has the catalog, it does not know the store's users.
std::optional<kv::Reply> refuse_until_added(const ConnectionContext& c) {
  const kv::ShardState& shards = c.services.machine.shards();
  if (shards.catalog_version > 0) return std::nullopt;
  return kv::Reply::error(resp::ErrorCode::kClusterDown,
                          {not_added(own_shard(c.services, c.settings))});
}

std::optional<kv::Reply> refuse_foreign(const ConnectionContext& c, const kv::Command& command,
                                        kv::Args args, std::uint32_t database) {
  kv::SlotGuard guard(c.services.machine.shards());
  if (guard.admits(command, args, database)) return std::nullopt;
  std::optional<kv::Reply> refusal = guard.refusal();
  if (kv::moving_slot(*refusal)) return std::nullopt;  // the node holds it; see node::HeldRequests
  add_address(c, *refusal);
  return refusal;
}

}  // namespace

std::optional<kv::Reply> refuse_data_on_shards(const ConnectionContext& c, const kv::Call& call,
                                               bool checks_slot) {
  if (auto refusal = refuse_until_added(c)) return refusal;
  const kv::Command& row = *call.row;
  const bool covers_sharded = c.client.database == 0 || row.name == "flushall";
  if (row.reach == kv::Reach::kAllKeys && covers_sharded && !takes_part(c.client))
    return only_for_one_shard(shown_name(row.name));
  // This node sends a change of the catalog to the home shard, unless it is a part of something.
  const bool goes_home =
      row.reach == kv::Reach::kCatalog && !call.once && !c.client.transaction.is_open();
  if (!checks_slot || goes_home) return std::nullopt;
  return refuse_foreign(c, row, call.args, c.client.database);
}

std::optional<kv::Reply> refuse_local_on_shards(const ConnectionContext& c,
                                                const ClientCall& call) {
  const kv::Command& spec = call.local->spec;
  if (spec.reach == kv::Reach::kChannels) {
    if (auto refusal = refuse_until_added(c)) return refusal;
    return refuse_foreign(c, spec, call.args, 0);
  }
  if (takes_part(c.client)) return std::nullopt;
  if (spec.reach == kv::Reach::kAllKeys) return only_for_one_shard(shown_name(spec.name));
  const auto is_of_sharded = [](std::string_view channel) {
    const std::size_t digit = channel.find('@') + 1;
    return kv::is_event_channel(channel) &&
           channel.substr(digit, 1).find_first_of("123456789") == std::string_view::npos;
  };
  const bool subscribes = spec.channels != kv::Channels::kNone;
  if (subscribes && std::ranges::any_of(call.args, is_of_sharded))
    return only_for_one_shard("a subscription to keyspace events");
  return std::nullopt;
}

bool involves_other_shards(const ConnectionContext& c, const ClientCall& call) {
  const kv::Command* spec = call.spec();
  return spec != nullptr && c.services.machine.shards().is_sharded() &&
         (spec->reach == kv::Reach::kCatalog || spec->reach == kv::Reach::kScripts ||
          spec->reach == kv::Reach::kSessions);
}

void add_address(const ConnectionContext& c, kv::Reply& reply) {
  const auto moved = kv::moved_slot(reply);
  if (!moved) return;
  const std::vector<ClusterNode> nodes = view_far_shard(moved->owner, c.services).nodes;
  reply = nodes.empty() ? kv::Reply::error(resp::ErrorCode::kClusterDown, {not_added(moved->owner)})
                        : kv::Reply::error(resp::ErrorCode::kMoved, {std::to_string(moved->slot),
                                                                     nodes[0].address.to_string()});
}

}  // namespace holdfast::frontend
