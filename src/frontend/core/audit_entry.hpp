#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/core/audit.hpp"

namespace holdfast::frontend {

// One event for the audit log. Its texts have no secrets, but may have any bytes and any length.
// The string_view members must point to static strings.
struct AuditEntry {
  kv::AuditEvent event = kv::AuditEvent::kNone;
  kv::AuditOutcome outcome = kv::AuditOutcome::kOk;
  std::optional<std::string> user = {};  // nullopt: no known user has acted
  std::string address = {};
  std::string_view via = {};      // for example "script"; empty for a plain command
  std::string_view command = {};  // as in the command table
  std::optional<std::uint32_t> database = {};
  std::vector<std::string> arguments = {};
  std::uint64_t count = 1;
  bool is_unprivileged = false;  // the client has caused it without any administrative right

  auto operator<=>(const AuditEntry&) const = default;
  // Whether a client can cause any number of such entries without administrative rights.
  bool is_routine() const {
    return is_unprivileged || event == kv::AuditEvent::kLogin || event == kv::AuditEvent::kScript ||
           outcome == kv::AuditOutcome::kDenied || outcome == kv::AuditOutcome::kFailed;
  }
};

}  // namespace holdfast::frontend
