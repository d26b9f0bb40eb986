#include "node/audit/audit.hpp"

#include "config/setting.hpp"
#include "frontend/core/text.hpp"
#include "kv/core/text.hpp"

namespace holdfast::node {
namespace {

// The server's log has only the commands that change how the store is set up.
bool is_for_server_log(const frontend::AuditEntry& entry) {
  using enum kv::AuditEvent;
  const bool is_change = entry.event == kUsers || entry.event == kSettings ||
                         entry.event == kMembers || entry.event == kSlots ||
                         entry.event == kShutdown;
  return is_change && entry.user && entry.outcome != kv::AuditOutcome::kDenied;
}

std::string server_log_line(const frontend::AuditEntry& entry) {
  constexpr std::size_t kBytesMax = 1024, kWordBytesMax = 128;
  std::string command = frontend::shown_name(entry.command);
  for (const std::string& word : entry.arguments) {
    if (command.size() < kBytesMax) command += " " + kv::printable(word, kWordBytesMax);
  }
  return fmt::format("the client at {} (user {}) sent {}{}", entry.address,
                     frontend::quoted(entry.user.value_or("")), command,
                     entry.outcome == kv::AuditOutcome::kFailed ? ", which failed" : "");
}

}  // namespace

void Audit::record(const frontend::AuditEntry& entry) {
  const bool is_logged = is_for_server_log(entry);
  if (!is_logged && node_.options.audit_log.empty()) return;
  if (!floods_.admits(node_.now(), entry)) return;
  if (is_logged) node_.environment.log_always(server_log_line(entry));
  write(entry);
}

void Audit::record_script(const replica::AuditedScript& script) {
  if (node_.options.audit_log.empty()) return;
  for (const auto& [call, count] : script.calls.counts) {
    const bool is_undone = script.calls.are_undone && call.outcome == kv::AuditOutcome::kOk;
    record({.event = call.event,
            .outcome = is_undone ? kv::AuditOutcome::kFailed : call.outcome,
            .user = script.user,
            .address = script.address,
            .via = "script",
            .command = call.command,
            .database = call.database,
            .count = count});
  }
}

void Audit::record_reload(const Options& before) {
  frontend::AuditEntry entry{.event = kv::AuditEvent::kSettings, .via = "reload"};
  for (const config::Setting& row : config::settings()) {
    if (row.owner == config::Owner::kDerived || row.is_equal(before, node_.options)) continue;
    const bool is_secret = row.secret != config::Secret::kNo;
    entry.arguments.emplace_back(row.name);
    entry.arguments.push_back(is_secret ? std::string(kv::kRedacted) : row.text(node_.options));
  }
  if (!entry.arguments.empty()) record(entry);
}

void Audit::record_stop() {
  write_sums();
  record({.event = kv::AuditEvent::kStop});
}

void Audit::write(const frontend::AuditEntry& entry) {
  if (node_.options.audit_log.empty()) return;
  const ShardId shard = node_.replica.machine().shards().own;
  node_.environment.write_audit(
      entry, {node_.unix_ms(), node_.options.id, shard ? shard.value() : node_.options.shard});
}

void Audit::write_sums() {
  for (const frontend::AuditEntry& sum : floods_.take_sums()) write(sum);
}

// The number of lines is limited, so that somebody who guesses passwords can't fill the disk.
void Audit::report_wrong_password(const std::string& address, std::string_view user) {
  constexpr int kLinesMax = 100;  // a minute
  const Instant now = node_.now();
  if (now >= wrong_passwords_until_) {
    wrong_passwords_until_ = now + std::chrono::minutes(1);
    wrong_passwords_ = 0;
  }
  if (++wrong_passwords_ > kLinesMax) return;
  node_.log(LogLevel::kWarning, "the client at {} sent a wrong password for {}{}", address,
            user.empty() ? "an unknown user" : "the user " + frontend::quoted(user),
            wrong_passwords_ < kLinesMax ? "" : "; further ones in this minute are not logged");
}

// Logs each command once. Redis has a limited number of them, so clients can't fill the disk.
void Audit::report_missing_command(const std::string& client, std::string_view command) {
  if (!missing_commands_.emplace(command).second) return;
  node_.log(
      LogLevel::kWarning,
      "the client {} asked for {}, which Holdfast does not have, and got an error; this is logged "
      "only once",
      client, frontend::shown_name(command));
}

void Audit::report_closed_client(const std::string& address, const std::string& reason) {
  node_.log(LogLevel::kWarning, "closed the connection of the client at {}, because {}", address,
            reason);
}

}  // namespace holdfast::node
