#include "client/shard_router.hpp"

#include <algorithm>
#include <cctype>
#include <utility>

namespace holdfast::client {

namespace {

// Guesses the key, because the client has no command table. A wrong guess only costs a redirect.
std::string_view probable_key(const std::vector<std::string>& args) {
  std::string name = args.front();
  std::ranges::transform(name, name.begin(), [](unsigned char c) { return std::tolower(c); });
  const bool runs_script = name.starts_with("eval") || name.starts_with("fcall");
  return args[std::min<std::size_t>(runs_script ? 3 : 1, args.size() - 1)];
}

}  // namespace

ShardRouter::ShardRouter(std::vector<Address> endpoints, ClerkOptions options)
    : options_(std::move(options)), endpoints_(std::move(endpoints)) {
  cores_.try_emplace(0, endpoints_, options_).first->second.follow(route_, nullptr);
}

ShardRouter::Action ShardRouter::start(Instant now, ClerkCore::Kind kind,
                                       std::vector<std::string> args) {
  kind_ = kind;
  deadline_ = now + options_.deadline;
  detours_ = 0;
  map_due_ = now + options_.try_timeout;
  route_.redirected_to = {};
  route_.earlier.reset();
  if (options_.database == 0 && !args.empty()) route_.slot = key_slot(probable_key(args));
  return begin_at_shard(now, std::move(args));
}

ShardRouter::Action ShardRouter::begin_at_shard(Instant now, std::vector<std::string> args) {
  const ShardMap::Shard* shard = route_.shard();
  const bool was_silent = shard != nullptr && shard->id.value() == silent_link_;
  if (was_silent) silent_link_ = 0;
  use(was_silent ? nullptr : shard);
  return go_on(now, core().start(now, kind_, std::move(args), deadline_));
}

void ShardRouter::use(const ShardMap::Shard* shard) {
  auto addresses = shard == nullptr ? std::vector<Address>() : shard->client_addresses();
  link_ = addresses.empty() ? 0 : shard->id.value();
  if (link_ == 0) return;
  // A new cluster may take over the number of a removed or lost shard. Drop the shard's ClerkCore
  // in that case, because it only accepts the old cluster.
  if (cores_.contains(link_) && core().cluster() != shard->cluster) cores_.erase(link_);
  // Also try the user's addresses, which may be the only ones reachable from this machine.
  const bool is_new = !cores_.contains(link_);
  if (is_new && cores_.at(0).cluster() == shard->cluster)
    addresses.insert(addresses.end(), endpoints_.begin(), endpoints_.end());
  cores_.try_emplace(link_, addresses, options_).first->second.follow(route_, shard);
  if (!is_new) return;
  for (const Address& address : endpoints_) core().consider(address);
}

// Called when the current command's shard does not answer. Asks another shard, chosen round-robin,
// for a new shard map. The map may show that the silent shard has new members, or no longer owns
// the command's slot.
ShardRouter::Action ShardRouter::ask_for_map(Instant now) {
  waiting_link_ = link_;
  const ShardMap::Shard& shard = route_.map.shards[maps_asked_++ % route_.map.shards.size()];
  use(shard.id.value() == waiting_link_ ? nullptr : &shard);
  route_.is_map_stale = true;
  const Instant until = std::min(deadline_, now + options_.try_timeout / 2);
  return go_on(now, core().start(now, ClerkCore::Kind::kRead, {"PING"}, until));
}

ShardRouter::Action ShardRouter::resume(Instant now) {
  link_ = std::exchange(waiting_link_, 0);
  map_due_ = now + options_.try_timeout;
  route_.is_elsewhere = false;
  if (!route_.is_map_stale) route_.redirected_to = {};
  const ShardMap::Shard* owner = route_.shard();
  const bool has_left = owner != nullptr && owner->id.value() != link_;
  if (owner != nullptr && owner->cluster == core().cluster()) core().follow(route_, owner);
  return go_on(now, has_left ? core().leave_to_other_shard() : core().timed_out(now));
}

// Passes a ClerkCore's action on to the caller, or reroutes the command if it is for another shard.
// While a slot moves, its old and new owner may briefly redirect to each other. So after
// kDetoursAtOnce redirects, each further attempt is preceded by a pause.
ShardRouter::Action ShardRouter::go_on(Instant now, Action action) {
  constexpr std::size_t kDetoursAtOnce = 3;
  const auto* done = std::get_if<ClerkCore::Done>(&action);
  if (waiting_link_ != 0) return done == nullptr ? action : resume(now);
  if (link_ != 0 && now >= map_due_ && std::holds_alternative<ClerkCore::Pause>(action))
    return ask_for_map(now);
  if (done == nullptr) return action;
  if (!std::exchange(route_.is_elsewhere, false)) {
    if (!done->result && done->result.error().kind != ClerkError::Kind::kRefused) {
      route_.is_map_stale = true;
      silent_link_ = link_;
    }
    return action;
  }
  if (++detours_ <= kDetoursAtOnce) return begin_at_shard(now, core().take_command());
  is_pausing_ = true;
  return ClerkCore::Pause{std::min(deadline_, now + options_.pause_max / 10)};
}

ShardRouter::Action ShardRouter::disconnected(Instant now, const std::string& reason) {
  return is_pausing_ ? timed_out(now) : go_on(now, core().disconnected(now, reason));
}

ShardRouter::Action ShardRouter::timed_out(Instant now) {
  if (!std::exchange(is_pausing_, false)) return go_on(now, core().timed_out(now));
  route_.is_map_stale = true;
  return begin_at_shard(now, core().take_command());
}

}  // namespace holdfast::client
