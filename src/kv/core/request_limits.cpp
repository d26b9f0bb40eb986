#include "kv/core/request_limits.hpp"

#include <algorithm>
#include <array>

#include "base/integer.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/text.hpp"
#include "script/limits.hpp"

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kHourMs = 3'600'000;
// A session records a reply, and a snapshot stores it, with a length of 32 bits.
constexpr std::uint64_t kRecordedBytesMax = 4'000'000'000;

constexpr std::array<LimitSetting, 3> kLimitSettings{{
    {kWorkSetting, &RequestLimits::work_ms, 1, kHourMs, false},
    {kReplySetting, &RequestLimits::reply_bytes, 1 << 10, kRecordedBytesMax, true},
    {kScriptMemorySetting, &RequestLimits::script_memory_bytes, 1 << 20, script::kMemoryBytesMax,
     true},
}};

}  // namespace

std::span<const LimitSetting> limit_settings() {
  return kLimitSettings;
}

const LimitSetting* find_limit_setting(std::string_view name) {
  const auto* found = std::ranges::find_if(
      kLimitSettings, [&](const LimitSetting& setting) { return same_word(name, setting.name); });
  return found == kLimitSettings.end() ? nullptr : found;
}

// |configure name value [name value …]. The node that got CONFIG SET has checked the values.
Reply do_configure(Execution& execution, Args args) {
  if (args.size() % 2 == 0) return syntax_error();
  RequestLimits limits = execution.request_limits;
  EventSetting key_events = execution.notifier.setting;
  for (std::size_t at = 1; at < args.size(); at += 2) {
    if (args[at] == kKeyEventsSetting) {
      const auto parsed = EventSetting::parse(args[at + 1]);
      if (!parsed) return syntax_error();
      key_events = *parsed;
      continue;
    }
    const LimitSetting* setting = find_limit_setting(args[at]);
    const auto value = parse_unsigned<std::uint64_t>(args[at + 1]);
    if (setting == nullptr || !value || !setting->allows(*value)) return syntax_error();
    limits.*setting->field = *value;
  }
  execution.request_limits = limits;
  execution.notifier.setting = key_events;
  return Reply::ok();
}

}  // namespace holdfast::kv
