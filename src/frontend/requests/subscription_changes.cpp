#include "frontend/requests/subscription_changes.hpp"

#include <algorithm>

namespace holdfast::frontend {

void SubscriptionChanges::add(std::size_t position, Kind kind, std::string_view name, bool begins) {
  History& history = histories_[static_cast<std::size_t>(kind)][std::string(name)];
  if (history.switches.empty()) {
    history.was_subscribed = !begins;
    if (kind == Kind::kPattern) history.pattern = kv::Glob::parse(name, kv::Case::kExact);
  }
  history.switches.push_back(position);
}

bool SubscriptionChanges::has(Kind kind, std::string_view name) const {
  return of(kind).contains(name);
}

bool SubscriptionChanges::History::is_subscribed_at(std::size_t position) const {
  const auto earlier = std::ranges::lower_bound(switches, position) - switches.begin();
  return was_subscribed == (earlier % 2 == 0);
}

std::vector<const std::string*> SubscriptionChanges::matching(std::size_t position,
                                                              std::string_view channel,
                                                              bool is_sharded) const {
  std::vector<const std::string*> found;
  const Histories& channels = of(is_sharded ? Kind::kShardChannel : Kind::kChannel);
  const auto exact = channels.find(channel);
  if (exact != channels.end() && exact->second.is_subscribed_at(position)) found.push_back(nullptr);
  if (is_sharded) return found;
  for (const auto& [name, history] : of(Kind::kPattern)) {
    if (history.is_subscribed_at(position) && history.pattern &&
        history.pattern->matches(channel)) {
      found.push_back(&name);
    }
  }
  return found;
}

}  // namespace holdfast::frontend
