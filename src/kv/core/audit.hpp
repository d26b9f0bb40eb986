#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <string_view>

// The terms of the audit log; see docs/internals/audit.md.
namespace holdfast::kv {

enum class AuditEvent : std::uint8_t {
  kNone,
  kLogin,
  kFlush,
  kImport,
  kFetch,
  kUsers,
  kSettings,
  kFunctions,
  kMembers,
  kSlots,
  kClients,
  kShutdown,
  kScript,  // a script has an unknown outcome, so its commands may be missing from the log
  kStart,
  kStop,
  kLost,
};

enum class AuditOutcome : std::uint8_t { kOk, kDenied, kFailed, kUnknown };

// A column of the command table, which says how the audit log records a command.
struct AuditRule {
  AuditEvent event = AuditEvent::kNone;
  bool shows_arguments = true;  // except those of Command::is_secret
  // A transfer repeats the command, so a connection gets one line for all equal calls.
  bool is_repeated = false;
  std::string_view last_word = {};  // if it is set, only the calls that end with it are recorded

  constexpr explicit operator bool() const { return event != AuditEvent::kNone; }
  constexpr AuditRule without_arguments() const { return {event, false, is_repeated, last_word}; }
  constexpr AuditRule repeated() const { return {event, shows_arguments, true, last_word}; }
  constexpr AuditRule only_with(std::string_view word) const {
    return {event, shows_arguments, is_repeated, word};
  }
};

namespace audit {
inline constexpr AuditRule kLogin = AuditRule{AuditEvent::kLogin}.without_arguments();
inline constexpr AuditRule kFlush{AuditEvent::kFlush};
inline constexpr AuditRule kImport{AuditEvent::kImport};
inline constexpr AuditRule kImportChunk = kImport.without_arguments().repeated();
inline constexpr AuditRule kFetch{AuditEvent::kFetch};
inline constexpr AuditRule kFetchChunk = kFetch.without_arguments().repeated();
inline constexpr AuditRule kUsers{AuditEvent::kUsers};
inline constexpr AuditRule kSettings{AuditEvent::kSettings};
inline constexpr AuditRule kFunctions{AuditEvent::kFunctions};
inline constexpr AuditRule kMembers{AuditEvent::kMembers};
inline constexpr AuditRule kSlots{AuditEvent::kSlots};
inline constexpr AuditRule kClients{AuditEvent::kClients};
inline constexpr AuditRule kShutdown{AuditEvent::kShutdown};
}  // namespace audit

// The audited commands that the scripts of one request have called. Equal calls are only counted,
// because a script can make millions.
struct AuditedCalls {
  struct Kind {
    std::string_view command;  // from the command table
    AuditEvent event = AuditEvent::kNone;
    std::uint32_t database = 0;
    AuditOutcome outcome = AuditOutcome::kOk;
    auto operator<=>(const Kind&) const = default;
  };
  std::map<Kind, std::uint64_t> counts = {};
  bool are_undone = false;

  void note_undo() { are_undone = !counts.empty(); }
};

}  // namespace holdfast::kv
