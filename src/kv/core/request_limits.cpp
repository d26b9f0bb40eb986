#include "kv/core/request_limits.hpp"

#include <algorithm>
#include <array>

#include "kv/core/text.hpp"
#include "script/limits.hpp"

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kHourMs = 3'600'000;
// Sessions and snapshots store a reply with a 32-bit length, which bounds max-reply-bytes.
constexpr std::uint64_t kRecordedBytesMax = 4'000'000'000;

constexpr std::array<LimitSetting, 3> kLimitSettings{{
    {kWorkSetting, &RequestLimits::work_ms, 1, kHourMs},
    {kReplySetting, &RequestLimits::reply_bytes, 1 << 10, kRecordedBytesMax},
    {kScriptMemorySetting, &RequestLimits::script_memory_bytes, 1 << 20, script::kMemoryBytesMax},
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

}  // namespace holdfast::kv
