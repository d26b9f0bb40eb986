#include "frontend/route.hpp"

#include <algorithm>

#include "frontend/blocked_command.hpp"
#include "frontend/shard_checks.hpp"
#include "frontend/text.hpp"
#include "kv/request/slot_guard.hpp"

namespace holdfast::frontend {

// A request that is refused at any shard stays here, and so does a change of the catalog, which
// this node sends home. A script without keys shows its slot only when it runs.
Route route_of(const ConnectionContext& c, const kv::Call& call) {
  using enum Route::Company;
  if (!is_relayed(c) || !call.is_valid()) return {};
  if (covers_all_shards(call, call.database)) return {.company = kNone, .is_for_all = true};
  if (call.row->reach == kv::Reach::kCatalog && !call.once) return {};
  auto guard = kv::SlotGuard::without_owners(c.services.machine.shards());
  if (!guard.admits(call)) return {};
  const bool is_script = call.has(kv::flag::kRunsScript);
  const auto slot = guard.any_slot();
  if (slot) return {slot, BlockedCommand::may_wait(call) ? kNone : kAny};
  // Only one shard may record the reply, wherever the client repeats the request.
  if (call.once || (is_script && call.database != 0)) return {kHomeSlot, kNone};
  return {.company = is_script ? kNone : kLocal};
}

Route::Company company_of(const ConnectionContext& c, const Transaction& transaction) {
  const auto has_slot = [&](const Transaction::Queued& queued) {
    const auto words = views(queued.words);
    const kv::Call call{
        .words = words, .row = queued.row, .args = words, .database = c.client.database};
    return route_of(c, call).slot.has_value();
  };
  const bool is_known = std::ranges::any_of(transaction.commands(), has_slot);
  return is_known ? Route::Company::kAny : Route::Company::kNone;
}

ShardId shard_for(const ConnectionContext& c, std::optional<std::uint16_t> slot) {
  if (!slot) return c.services.machine.shards().own;
  return slot == kHomeSlot ? kHomeShard : c.services.tunnels->owners().range_of(*slot).owner;
}

// A session would take the two forms for different requests.
void supply_script(const ConnectionContext& c, kv::Call& call,
                   std::vector<std::string_view>& words) {
  if (!call.has(kv::flag::kRunsScript) || !is_relayed(c)) return;
  ScriptSources& sources = c.services.shared.script_sources;
  sources.note_flushes(c.services.machine.shards().script_flushes);
  const ShardId shard = shard_for(c, route_of(c, call).slot);
  if (call.row->name == "eval") sources.remember(call.args[1], shard, c.settings.maxmemory);
  if (call.row->name != "evalsha" || call.once) return;
  std::vector<std::string_view> eval(call.args.begin(), call.args.end());
  eval[0] = "eval";
  const kv::User* user = c.services.machine.users().find(c.client.user);
  if (c.client.is_restricted && (user == nullptr || user->check(kv::parse_call(eval)))) return;
  const std::string* source = sources.take_for(call.args[1], shard);
  if (source == nullptr) return;
  eval[1] = *source;
  words = std::move(eval);
  call.words = call.args = words;
  call.row = kv::parse_call(words).row;
}

}  // namespace holdfast::frontend
