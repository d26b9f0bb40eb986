#include "kv/state/cluster_settings.hpp"

#include "base/checksum.hpp"
#include "base/integer.hpp"
#include "kv/commands/execution.hpp"
#include "kv/state/script_guard.hpp"

namespace holdfast::kv {

std::string ClusterSettings::get(std::string_view name) const {
  if (name == kCachesSetting) return caches.caches();
  if (name == kPolicySetting) return std::string(caches.policy());
  if (name == kKeyEventsSetting) return key_events.letters();
  if (name == kGuardSetting) return limits.guards_scripts ? "yes" : "no";
  if (name == kCrossSlotSetting) return limits.splits_commands ? "split" : "refuse";
  if (name == kReadModeSetting) return limits.reads_locally ? "local" : "read-index";
  if (name == kTieringSetting) return limits.tiers_data ? "yes" : "no";
  return std::to_string(limits.*find_limit_setting(name)->field);
}

bool ClusterSettings::set(std::string_view name, std::string_view value) {
  if (name == kCachesSetting) return caches.set_caches(value).has_value();
  if (name == kPolicySetting) return caches.set_policy(value).has_value();
  if (name == kKeyEventsSetting) {
    const auto parsed = EventSetting::parse(value);
    key_events = parsed.value_or(key_events);
    return parsed.has_value();
  }
  if (name == kGuardSetting && (value == "yes" || value == "no")) {
    limits.guards_scripts = value == "yes";
    return true;
  }
  if (name == kCrossSlotSetting && (value == "split" || value == "refuse")) {
    limits.splits_commands = value == "split";
    return true;
  }
  if (name == kReadModeSetting && (value == "local" || value == "read-index")) {
    limits.reads_locally = value == "local";
    return true;
  }
  if (name == kTieringSetting && (value == "yes" || value == "no")) {
    limits.tiers_data = value == "yes";
    return true;
  }
  const LimitSetting* setting = find_limit_setting(name);
  const auto number = parse_unsigned<std::uint64_t>(value);
  if (setting == nullptr || !number || !setting->allows(*number)) return false;
  limits.*setting->field = *number;
  return true;
}

std::uint64_t ClusterSettings::digest() const {
  std::uint64_t sum = 0;
  for (const std::string_view name : kNames) {
    // Skip these two at their defaults, so that shards that predate them get the same digest.
    const bool is_recent = name == kReadModeSetting || name == kTieringSetting;
    if (!is_recent || get(name) != default_of(name)) sum = checksum(get(name), sum);
  }
  return sum;
}

void store_settings(ClusterSettings settings, Execution& execution) {
  execution.guard.limits_change(execution.request_limits, settings.limits);
  execution.request_limits = settings.limits;
  execution.notifier.setting = settings.key_events;
  execution.databases.declare(std::move(settings.caches));
}

}  // namespace holdfast::kv
