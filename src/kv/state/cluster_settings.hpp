#pragma once

#include <array>
#include <string>
#include <string_view>

#include "kv/core/cache_settings.hpp"
#include "kv/core/command.hpp"
#include "kv/core/request_limits.hpp"
#include "kv/core/rules.hpp"
#include "kv/store/notifier.hpp"

namespace holdfast::kv {

// The replicated settings, accessible by name. Values are formatted as in CONFIG GET.
struct ClusterSettings {
  static constexpr std::array kNames{
      kCachesSetting,       kPolicySetting, kKeyEventsSetting, kWorkSetting,     kReplySetting,
      kScriptMemorySetting, kGuardSetting,  kCrossSlotSetting, kReadModeSetting, kTieringSetting};

  static std::string default_of(std::string_view name) { return ClusterSettings().get(name); }
  static bool is_about_eviction(std::string_view name) {
    return name == kCachesSetting || name == kPolicySetting;
  }
  // Whether the setting was introduced after this version of the rules. If so, this replica must
  // refuse it, to get the same result as replicas whose release does not know the setting.
  static bool is_too_new(std::string_view name, std::uint32_t rules) {
    return (name == kGuardSetting && !has(rules, feature::kRunawayScripts)) ||
           (name == kCrossSlotSetting && !has(rules, feature::kStoreScope)) ||
           (name == kReadModeSetting && !has(rules, feature::kLocalReads)) ||
           (name == kTieringSetting && !has(rules, feature::kTiering));
  }

  // REQUIRES: the name is one of kNames.
  std::string get(std::string_view name) const;
  // Returns false, and changes nothing, if the name or the value is invalid.
  bool set(std::string_view name, std::string_view value);
  std::uint64_t digest() const;

  RequestLimits limits = {};
  EventSetting key_events = {};
  CacheSettings caches = {};
};

// `state` is a State or an Execution.
ClusterSettings settings_in(const auto& state) {
  return {state.request_limits, state.notifier.setting, state.databases.cache_settings()};
}
void store_settings(ClusterSettings settings, Execution& execution);

}  // namespace holdfast::kv
