#include "frontend/shard_checks.hpp"

#include <algorithm>

#include "frontend/cluster_view.hpp"
#include "frontend/text.hpp"
#include "kv/request/slot_guard.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

std::string not_added(ShardId shard) {
  return "shard " + std::to_string(shard.value()) +
         " serves no data until `holdfast shard add` has added it to its store";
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
  const kv::ShardState& shards = c.services.machine.shards();
  kv::SlotGuard guard =
      is_relayed(c) ? kv::SlotGuard::without_owners(shards) : kv::SlotGuard(shards);
  if (guard.admits(command, args, database)) return std::nullopt;
  std::optional<kv::Reply> refusal = guard.refusal();
  if (kv::moving_slot(*refusal)) return std::nullopt;  // the node holds it; see node::HeldRequests
  complete_refusal(c, *refusal);
  return refusal;
}

}  // namespace

std::optional<kv::Reply> refuse_as_part(const ConnectionContext& c, const kv::Call& call) {
  if (!is_relayed(c) || !covers_all_shards(call, c.client.database)) return std::nullopt;
  return kv::Reply::error("ERR " + shown_name(call.row->name) +
                          " covers all shards, so it can't be in a transaction or in ONCE. Send it "
                          "alone, or use another database than 0");
}

std::optional<kv::Reply> refuse_data_on_shards(const ConnectionContext& c, const kv::Call& call,
                                               bool checks_slot) {
  if (auto refusal = refuse_until_added(c)) return refusal;
  const kv::Command& row = *call.row;
  const bool is_part = call.once || c.client.transaction.is_open();
  if (auto refusal = is_part && checks_slot ? refuse_as_part(c, call) : std::nullopt)
    return refusal;
  // This node sends a change of the catalog to the home shard, unless it is a part of something.
  if (!checks_slot || (row.reach == kv::Reach::kCatalog && !is_part)) return std::nullopt;
  return refuse_foreign(c, row, call.args, c.client.database);
}

std::optional<kv::Reply> refuse_local_on_shards(const ConnectionContext& c,
                                                const ClientCall& call) {
  const kv::Command& spec = call.local->spec;
  if (spec.reach != kv::Reach::kChannels || c.client.is_guest) return std::nullopt;
  if (auto refusal = refuse_until_added(c)) return refusal;
  return is_relayed(c) ? std::nullopt : refuse_foreign(c, spec, call.args, 0);
}

bool involves_other_shards(const ConnectionContext& c, const ClientCall& call) {
  const kv::Command* spec = call.spec();
  return spec != nullptr && c.services.machine.shards().is_sharded() &&
         (spec->reach == kv::Reach::kCatalog || spec->reach == kv::Reach::kScripts ||
          spec->reach == kv::Reach::kSessions);
}

void complete_refusal(const ConnectionContext& c, kv::Reply& reply) {
  if (c.client.is_guest) return;
  if (reply.is_error(resp::ErrorCode::kCrossSlot) && !c.client.takes_one_shard()) {
    std::get<kv::Reply::Error>(reply.value).text =
        resp::error_text(resp::ErrorCode::kCrossSlot) +
        ". Nothing was executed. Give the keys one hash tag, as in {user:1}:cart and "
        "{user:1}:orders, or use another database than 0, which stays whole";
  }
  const auto moved = kv::moved_slot(reply);
  if (!moved) return;
  const std::vector<ClusterNode> nodes = view_far_shard(moved->owner, c.services).nodes;
  reply = nodes.empty() ? kv::Reply::error(resp::ErrorCode::kClusterDown, {not_added(moved->owner)})
                        : kv::Reply::error(resp::ErrorCode::kMoved, {std::to_string(moved->slot),
                                                                     nodes[0].address.to_string()});
}

}  // namespace holdfast::frontend
