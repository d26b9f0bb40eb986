#include "node/audit/audit_lines.hpp"

#include <absl/strings/str_replace.h>
#include <fmt/chrono.h>

#include <array>
#include <boost/json/serialize.hpp>
#include <utility>

#include "base/checksum.hpp"
#include "frontend/core/text.hpp"
#include "health/text.hpp"

namespace holdfast::node {
namespace {

constexpr std::array kAuditEventNames{
    "",        "login", "flush",   "import",   "fetch",  "users", "settings", "functions",
    "members", "slots", "clients", "shutdown", "script", "start", "stop",     "lost"};
static_assert(kAuditEventNames.size() == std::to_underlying(kv::AuditEvent::kLost) + 1);
constexpr std::array kAuditOutcomeNames{"ok", "denied", "failed", "unknown"};

// A text that is cut ends with its checksum, so that long names with one beginning still differ.
std::string json_string(std::string_view bytes) {
  constexpr std::size_t kBytesMax = 256;
  // A name that only looks like an escape must differ from the name with that byte.
  const std::string start(bytes.substr(0, kBytesMax));
  std::string text = health::as_text(absl::StrReplaceAll(start, {{"\\x", "\\x5cx"}}));
  if (bytes.size() > kBytesMax)
    text += fmt::format("... ({} bytes, {:016x})", bytes.size(), checksum(bytes));
  // Some readers take these two characters for line breaks.
  return absl::StrReplaceAll(boost::json::serialize(boost::json::string_view(text)),
                             {{"\u2028", "\\u2028"}, {"\u2029", "\\u2029"}});
}

std::string fields_before_arguments(const frontend::AuditEntry& entry, const AuditStamp& stamp) {
  std::string json = fmt::format(R"("time":"{:%FT%T}.{:03}Z","node":{})",
                                 fmt::gmtime(static_cast<std::time_t>(stamp.unix_ms / 1000)),
                                 stamp.unix_ms % 1000, stamp.node.value());
  const auto add = [&](std::string_view name, const auto& value) {
    json += fmt::format(R"(,"{}":{})", name, value);
  };
  add("shard", stamp.shard);
  add("event", json_string(kAuditEventNames.at(std::to_underlying(entry.event))));
  add("outcome", json_string(kAuditOutcomeNames.at(std::to_underlying(entry.outcome))));
  add("user", entry.user ? json_string(*entry.user) : "null");
  add("address", entry.address.empty() ? "null" : json_string(entry.address));
  if (!entry.via.empty()) add("via", json_string(entry.via));
  if (!entry.command.empty()) add("command", json_string(frontend::shown_name(entry.command)));
  if (entry.database) add("database", *entry.database);
  if (entry.count != 1 || entry.event == kv::AuditEvent::kLost) add("count", entry.count);
  return json;
}

}  // namespace

std::vector<std::string> audit_lines(const frontend::AuditEntry& entry, const AuditStamp& stamp) {
  constexpr std::size_t kFullListBytes = 2048;
  const std::string fields = fields_before_arguments(entry, stamp);
  if (entry.arguments.empty()) return {"{" + fields + "}\n"};
  std::vector<std::string> lines(1);
  for (const std::string& argument : entry.arguments) {
    if (lines.back().size() >= kFullListBytes) lines.emplace_back();
    lines.back() += (lines.back().empty() ? "" : ",") + json_string(argument);
  }
  for (std::size_t at = 0; at < lines.size(); ++at) {
    const std::string part =
        lines.size() > 1 ? fmt::format(R"(,"part":{},"parts":{})", at + 1, lines.size()) : "";
    lines[at] = fmt::format("{{{}{},\"arguments\":[{}]}}\n", fields, part, lines[at]);
  }
  return lines;
}

// The second half of each limit is kept for the first line of each kind. So a flood of one command
// displaces neither another command nor another user.
std::size_t AuditQueue::push(const frontend::AuditEntry& entry, std::vector<std::string> lines) {
  constexpr std::size_t kRoutineBytesMax = 2 << 20, kAdministrativeBytesMax = 8 << 20;
  const bool is_routine = entry.is_routine();
  std::size_t& bytes = is_routine ? routine_bytes_ : administrative_bytes_;
  const std::size_t bytes_max = is_routine ? kRoutineBytesMax : kAdministrativeBytesMax;
  const std::uint64_t kind =
      checksum(entry.user.value_or(""), checksum(entry.command, std::to_underlying(entry.outcome)));
  for (std::size_t at = 0; at < lines.size(); ++at) {
    if (bytes >= (kinds_.contains(kind) ? bytes_max / 2 : bytes_max)) return lines.size() - at;
    kinds_.insert(kind);
    bytes += lines[at].size();
    lines_.push_back({std::move(lines[at]), is_routine});
  }
  return 0;
}

std::vector<AuditQueue::Line> AuditQueue::take() {
  return std::exchange(*this, {}).lines_;
}

}  // namespace holdfast::node
