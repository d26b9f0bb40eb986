#include "frontend/compat/mirror.hpp"

#include <algorithm>
#include <array>

#include "frontend/replies/push.hpp"

namespace holdfast::frontend::mirror {

namespace {

using Topic = Subscriptions::Kind;
using Views = std::vector<std::string_view>;

// By Subscriptions::Kind.
constexpr std::array<std::string_view, 3> kSubscribe{"subscribe", "psubscribe", "ssubscribe"};
constexpr std::array<std::string_view, 3> kMessage{"message", "pmessage", "smessage"};

bool is_own(const ConnectionContext& c, ShardId shard) {
  return shard == c.services.machine.shards().own;
}

Views strings_in(std::span<const resp::Value> items) {
  Views strings;
  for (const resp::Value& item : items) {
    if (const auto* bulk = std::get_if<resp::Value::Bulk>(&item.value))
      strings.emplace_back(bulk->bytes);
  }
  return strings;
}

bool may_match_events(std::string_view pattern) {
  constexpr std::string_view kStart = "__key";
  const std::string_view fixed = pattern.substr(0, pattern.find_first_of("*?[\\"));
  return fixed.starts_with(kStart) || kStart.starts_with(fixed);
}

bool gets_messages_from(const ConnectionContext& c, ShardId shard) {
  const auto has = [&](Topic topic, const auto& is_wanted) {
    return std::ranges::any_of(c.services.shared.subscriptions.names_of(c.client.id, topic),
                               is_wanted);
  };
  const auto is_there = [&](std::string_view channel) {
    return c.services.router->owners().range_of(key_slot(channel)).owner == shard;
  };
  if (has(Topic::kShardChannel, is_there)) return true;
  return (has(Topic::kChannel, kv::is_event_channel) || has(Topic::kPattern, may_match_events)) &&
         !c.services.replica.status().key_events.empty();
}

}  // namespace

bool is_needed(const ConnectionContext& c) {
  return c.client.tracking.broadcasts || c.services.shared.subscriptions.has_client(c.client.id);
}

Commands of_all(const ConnectionContext& c, ShardId shard) {
  Commands commands = c.client.tracking.is_on ? of_tracking(c, shard) : Commands();
  if (is_own(c, shard)) return commands;
  for (const Topic topic : kv::Subscribers::kKinds) {
    const auto names = c.services.shared.subscriptions.names_of(c.client.id, topic);
    Views words{kSubscribe.at(static_cast<std::size_t>(topic))};
    words.insert(words.end(), names.begin(), names.end());
    if (!names.empty()) commands.push_back(kv::encoded_command(words));
  }
  return commands;
}

// Each request says whether its keys are to be remembered, which OPTIN allows.
Commands of_tracking(const ConnectionContext& c, ShardId shard) {
  const TrackingMode& mode = c.client.tracking;
  Commands commands;
  if (!mode.is_on || mode.broadcasts)
    commands.push_back(kv::encoded_command(Views{"client", "tracking", "off"}));
  if (!mode.is_on || (mode.broadcasts && is_own(c, shard))) return commands;
  Views words{"client", "tracking", "on", mode.broadcasts ? "bcast" : "optin"};
  if (mode.no_loop) words.emplace_back("noloop");
  for (const std::string& prefix : mode.prefixes) words.insert(words.end(), {"prefix", prefix});
  commands.push_back(kv::encoded_command(words));
  return commands;
}

Commands of_reset() {
  Commands commands{kv::encoded_command(Views{"client", "tracking", "off"})};
  for (const std::string_view name : {"unsubscribe", "punsubscribe", "sunsubscribe"})
    commands.push_back(kv::encoded_command(Views{name}));
  return commands;
}

// The client may have ended its subscription or its tracking while the push was on its way.
void deliver(ConnectionContext& c, const resp::Value::Push& push) {
  const Views parts = strings_in(push.items);
  if (parts.size() == 1 && parts[0] == "invalidate" && c.client.tracking.is_on) {
    const auto* keys = std::get_if<resp::Value::Array>(&push.items.back().value);
    return c.services.router->invalidate(c.client.id, {},
                                         keys == nullptr ? Views() : strings_in(keys->items));
  }
  for (const Topic topic : kv::Subscribers::kKinds) {
    if (parts.size() > 2 && parts[0] == kMessage.at(static_cast<std::size_t>(topic)) &&
        c.services.shared.subscriptions.has(c.client.id, topic, parts[1]))
      c.send(Push(parts).encoded(c.client.protocol));
  }
}

// A shard without slots may just have given them away, so a cache is emptied in any case.
void note_gap(ConnectionContext& c, ShardId shard) {
  if (c.client.tracking.is_on) c.services.router->invalidate(c.client.id, {}, {});
  const bool has_keys = shard == kHomeShard || c.services.router->owners().count_of(shard) > 0;
  if (is_own(c, shard) || !has_keys || c.client.closing || !gets_messages_from(c, shard)) return;
  c.services.audit.report_closed_client(
      c.client.address, "it may have missed messages of shard " + std::to_string(shard.value()));
  c.client.closing = true;
}

}  // namespace holdfast::frontend::mirror
