#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace holdfast::kv {

// The limits for one command, transaction or script. They decide what a log entry does, so they are
// part of the replicated state, and CONFIG SET changes them through the log. They apply from
// feature::kLimitSettings on. Changing a default needs a new feature in rules.hpp.
struct RequestLimits {
  // Maximum work, in milliseconds of an ordinary processor. Work is counted, not timed.
  std::uint64_t work_ms = 5000;
  // Maximum total bytes of a transaction's replies, and of the messages that a transaction or
  // script publishes. The default is a little below that of --maxmemory-clients, so that a client
  // with huge replies gets an error instead of being disconnected.
  std::uint64_t reply_bytes = 1'000'000'000;
  std::uint64_t script_memory_bytes = 1 << 30;
  // Whether scripts that keep hitting a limit are throttled. Needs feature::kRunawayScripts.
  bool guards_scripts = true;
  // Whether a cross-slot MGET, DEL etc. is split by slot, not refused. Needs feature::kStoreScope.
  bool splits_commands = false;
  // Whether a node may answer reads without asking another node. Needs feature::kLocalReads.
  bool reads_locally = false;
  // The setting data-tiering; Tiering::is_on tells whether it is in effect. Needs
  // feature::kTiering.
  bool tiers_data = false;

  std::uint64_t work() const { return work_ms * 1'000'000; }  // in work units, about 1 ns each
  // Packs the boolean settings into one byte, for snapshots and digests.
  std::uint8_t switches() const {
    return static_cast<std::uint8_t>((guards_scripts ? 1 : 0) | (splits_commands ? 2 : 0) |
                                     (reads_locally ? 4 : 0) | (tiers_data ? 8 : 0));
  }
  bool operator==(const RequestLimits&) const = default;
};

// Describes the CONFIG setting for one numeric field of RequestLimits.
struct LimitSetting {
  std::string_view name;
  std::uint64_t RequestLimits::*field;
  std::uint64_t min;
  std::uint64_t max;

  bool allows(std::uint64_t value) const { return min <= value && value <= max; }
};
inline constexpr std::string_view kWorkSetting = "max-work-ms";
inline constexpr std::string_view kReplySetting = "max-reply-bytes";
inline constexpr std::string_view kScriptMemorySetting = "max-script-memory";
inline constexpr std::string_view kGuardSetting = "runaway-script-guard";
inline constexpr std::string_view kCrossSlotSetting = "cross-slot-commands";
inline constexpr std::string_view kReadModeSetting = "read-mode";
inline constexpr std::string_view kTieringSetting = "data-tiering";
inline constexpr std::string_view kKeyEventsSetting = "notify-keyspace-events";

// Returns the settings in the order in which snapshots store them.
std::span<const LimitSetting> limit_settings();
// Ignores case. Returns null if there is no such setting.
const LimitSetting* find_limit_setting(std::string_view name);

}  // namespace holdfast::kv
