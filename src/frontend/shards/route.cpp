#include "frontend/shards/route.hpp"

#include <algorithm>

#include "frontend/core/text.hpp"
#include "frontend/requests/blocked_command.hpp"
#include "frontend/requests/shard_checks.hpp"
#include "kv/request/slot_guard.hpp"

namespace holdfast::frontend {
namespace {

Route::Ordering ordering_if(bool hands_over, const ConnectionContext& c) {
  const bool is_ordered = hands_over && c.settings.orders_pipelines_across_shards;
  return is_ordered ? Route::Ordering::kAfterWrites : Route::Ordering::kBySlot;
}

bool may_be_split(const ConnectionContext& c, const kv::Call& call) {
  return call.has(kv::flag::kSplits) && !call.once && c.far_tries != nullptr &&
         c.services.machine.splits_cross_slot_commands();
}

}  // namespace

bool hands_work_over(const kv::Command& row) {
  using namespace kv::flag;
  constexpr kv::Categories kAwaitable =
      kv::categories({"list", "sortedset", "geo", "stream", "keyspace"});
  if (row.has(kRunsScript | kTransaction)) return true;
  if (!row.is_write()) return false;
  if (row.has(kPubsub | kMovesValue) || row.names_database_from != nullptr) return true;
  // A write that adds data (kDenyOom) can wake a blocked client. Subcommands count too, because
  // XGROUP SETID makes entries readable again without adding any.
  return (row.has(kDenyOom) || row.is_subcommand()) && (kv::categories_of(row) & kAwaitable) != 0;
}

// Returns the route of one command. A route without a slot sends the command to this node's own
// shard first. Such a route is used for:
//  - a command that every shard would reject;
//  - a change of the catalog, which is passed on to the home shard later;
//  - a script without keys, whose slot is known only when it runs.
Route route_of(const ConnectionContext& c, const kv::Call& call) {
  using enum Route::Ordering;
  if (!is_routed(c, call) || !call.is_valid()) return {};
  if (kv::covers_all_shards(*call.row, call.database))
    return {.ordering = kAlone, .parts = Route::Parts::kByShard};
  if (call.row->reach == kv::Reach::kCatalog && !call.once) return {};
  auto guard = kv::SlotGuard::without_owners(c.services.machine.shards());
  if (!guard.admits(call))
    return may_be_split(c, call) ? Route{.ordering = kBySlot, .parts = Route::Parts::kBySlot}
                                 : Route();
  const bool is_script = call.has(kv::flag::kRunsScript);
  if (const auto slot = guard.any_slot())
    return {slot,
            BlockedCommand::may_wait(call) ? kAlone : ordering_if(hands_work_over(*call.row), c)};
  // A ONCE request (executed exactly once) without keys always goes to the home shard. So a retry
  // finds the recorded reply there, even if the client sends it to another node.
  if (call.once || (is_script && call.database != 0)) return {kHomeSlot, kAlone};
  return {.ordering = is_script ? kAlone : kAfterWrites};
}

// Routes a transaction by its first command that has a slot. The search stops at a command without
// a `row`, which the connection executes locally. Such a command may be SELECT, and in another
// database the following keys may belong to another shard.
Route route_of(const ConnectionContext& c, const Transaction& transaction) {
  for (const Transaction::Queued& queued : transaction.commands()) {
    if (queued.row == nullptr) break;
    const auto words = views(queued.words);
    const kv::Call call{
        .words = words, .row = queued.row, .args = words, .database = c.client.database};
    if (const auto slot = route_of(c, call).slot) return {slot, ordering_if(true, c)};
  }
  return {.ordering = Route::Ordering::kAlone};
}

ShardId shard_for(const ConnectionContext& c, std::optional<std::uint16_t> slot) {
  if (!slot) return c.services.machine.shards().own;
  return slot == kHomeSlot ? kHomeShard : c.services.router->owners().range_of(*slot).owner;
}

}  // namespace holdfast::frontend
