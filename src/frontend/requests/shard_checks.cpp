#include "frontend/requests/shard_checks.hpp"

#include <algorithm>

#include "frontend/core/cluster_view.hpp"
#include "frontend/core/text.hpp"
#include "kv/request/slot_guard.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

std::string not_added(ShardId shard) {
  return "shard " + std::to_string(shard.value()) +
         " serves no data until `holdfast shard add` has added it to its store";
}

// A new shard refuses requests until it has the catalog, because it does not know the users before.
std::optional<kv::Reply> refuse_until_added(const ConnectionContext& c) {
  const kv::ShardState& shards = c.services.machine.shards();
  if (shards.catalog_version > 0) return std::nullopt;
  return kv::Reply::error(resp::ErrorCode::kClusterDown,
                          {not_added(own_shard(c.services, c.settings))});
}

kv::Reply cross_slot_advice(bool is_splittable) {
  kv::Reply reply = kv::Reply::error(resp::ErrorCode::kCrossSlot);
  std::string& text = std::get<kv::Reply::Error>(reply.value).text;
  text += ". Nothing was executed. ";
  text += is_splittable ? "CONFIG SET cross-slot-commands split would serve this request, but "
                          "atomically only for each slot. Or give"
                        : "This request must be atomic, so cross-slot-commands does not help. Give";
  text +=
      " the keys one hash tag, as in {user:1}:cart and {user:1}:orders, or use another database "
      "than 0, which stays whole";
  return reply;
}

std::optional<kv::Reply> refuse_foreign(const ConnectionContext& c, const kv::Command& command,
                                        kv::Args args, std::uint32_t database,
                                        bool is_splittable = false) {
  const kv::ShardState& shards = c.services.machine.shards();
  kv::SlotGuard guard =
      is_routed(c) ? kv::SlotGuard::without_owners(shards) : kv::SlotGuard(shards);
  if (guard.admits(command, args, database)) return std::nullopt;
  std::optional<kv::Reply> refusal = guard.refusal();
  // A request for a moving slot is not refused, because node::HeldRequests delays it.
  if (kv::moving_slot(*refusal)) return std::nullopt;
  complete_refusal(c, *refusal, is_splittable && is_routed(c));
  return refusal;
}

}  // namespace

std::optional<kv::Reply> refuse_as_part(const ConnectionContext& c, const kv::Call& call) {
  if (!is_routed(c) || !kv::covers_all_shards(*call.row, c.client.database)) return std::nullopt;
  return kv::Reply::error(
      "ERR " + shown_name(call.row->name) +
      " covers all shards, so it can't be in a transaction or in ONCE. Send it alone" +
      (kv::reads_indexes(*call.row) ? "" : ", or use another database than 0"));
}

std::optional<kv::Reply> refuse_data_on_shards(const ConnectionContext& c, const kv::Call& call,
                                               bool checks_slot) {
  if (auto refusal = refuse_until_added(c)) return refusal;
  const kv::Command& row = *call.row;
  if (kv::is_of_indexes(row) && c.far_tries == nullptr) return kv::not_in_force(call.args[0]);
  if (row.reach == kv::Reach::kOneShard && is_routed(c) && !c.client.is_own_client) {
    return kv::Reply::error(
        "ERR " + shown_name(row.name) +
        " would reach only one shard. Use `holdfast import`, or send it to each shard's port");
  }
  const bool is_part = call.once || c.client.transaction.is_open();
  if (auto refusal = is_part && checks_slot ? refuse_as_part(c, call) : std::nullopt)
    return refusal;
  // A change of the catalog needs no slot check, because this node forwards it to the home shard. A
  // command inside a transaction or ONCE is not forwarded on its own, so it is checked.
  if (!checks_slot || (row.reach == kv::Reach::kCatalog && !is_part)) return std::nullopt;
  return refuse_foreign(c, row, call.args, c.client.database,
                        row.has(kv::flag::kSplits) && !is_part);
}

std::optional<kv::Reply> refuse_local_on_shards(const ConnectionContext& c,
                                                const ClientCall& call) {
  const kv::Command& spec = call.local->spec;
  if (spec.reach != kv::Reach::kChannels) return std::nullopt;
  if (auto refusal = refuse_until_added(c)) return refusal;
  return is_routed(c) ? std::nullopt : refuse_foreign(c, spec, call.args, 0);
}

void complete_refusal(const ConnectionContext& c, kv::Reply& reply, bool is_splittable) {
  if (reply.is_error(resp::ErrorCode::kCrossSlot) && !c.client.takes_one_shard())
    reply = cross_slot_advice(is_splittable);
  const auto moved = kv::moved_slot(reply);
  if (!moved) return;
  const std::vector<ClusterNode> nodes = view_far_shard(moved->owner, c.services).nodes;
  reply = nodes.empty() ? kv::Reply::error(resp::ErrorCode::kClusterDown, {not_added(moved->owner)})
                        : redirect_to(nodes[0].address, moved->slot, c.client);
}

}  // namespace holdfast::frontend
