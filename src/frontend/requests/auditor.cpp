#include "frontend/requests/auditor.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <ranges>
#include <utility>

#include "config/setting.hpp"
#include "frontend/core/text.hpp"
#include "kv/core/common_replies.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

using kv::AuditEvent;
using kv::AuditOutcome;

constexpr std::size_t kNoPosition = std::string_view::npos;

// Holdfast lacks these commands, but whoever sends one has tried to fetch all data.
constexpr kv::Command kReplicationCommands[] = {{.name = "sync", .audit = kv::audit::kFetchChunk},
                                                {.name = "psync", .audit = kv::audit::kFetchChunk}};

const kv::Command* audited_row(const ClientCall& call) {
  if (const kv::Command* row = call.local != nullptr ? &call.local->spec : call.row) {
    if (row->is_dangerous != nullptr && !row->is_dangerous(call.args)) return nullptr;
    const std::string_view last_word = row->audit.last_word;
    if (!last_word.empty() && !same_word(call.args.back(), last_word)) return nullptr;
    return row->audit || (row->has(kv::flag::kRunsScript) && row->is_write()) ? row : nullptr;
  }
  for (const kv::Command& row : kReplicationCommands) {
    if (same_word(call.args[0], row.name)) return &row;
  }
  return nullptr;
}

std::size_t first_argument_of(const kv::Command& row) {
  return row.is_subcommand() ? 2 : 1;
}

// A password may stand in place of a user, also behind a name that has lost its quotes.
bool is_password_for_name(std::string_view word, const NodeServices& services) {
  const auto is_password = [](auto part) { return looks_like_password(std::string_view(part)); };
  return std::ranges::any_of(std::views::split(word, ' '), is_password) &&
         !name_if_known(word, services);
}

// Besides the secrets that the row knows, a password may stand in place of a user, or in a URL.
bool may_be_secret(const kv::Command& row, kv::Args args, std::size_t at,
                   const NodeServices& services) {
  if (row.is_secret != nullptr && row.is_secret(args, at)) return true;
  if (row.audit.event == AuditEvent::kImport) return args[at].find_first_of("@?") != kNoPosition;
  return row.name.starts_with("acl|") && is_password_for_name(args[at], services);
}

// An ACL selector is split into its rules, so that padding can't push one past the length limit.
std::vector<std::string> audited_arguments(const kv::Command& row, kv::Args args,
                                           const NodeServices& services) {
  const bool has_rules = row.name == "acl|setuser";
  std::vector<std::string> shown;
  for (std::size_t at = first_argument_of(row); at < args.size(); ++at) {
    if (may_be_secret(row, args, at, services)) {
      shown.emplace_back(kv::kRedacted);
    } else if (has_rules && args[at].contains(' ')) {
      for (const auto rule : std::views::split(args[at], ' ')) {
        if (!rule.empty()) shown.emplace_back(rule.begin(), rule.end());
      }
    } else {
      shown.emplace_back(args[at]);
    }
  }
  return shown;
}

// A malformed command may have a secret anywhere. So a refused one shows only its first argument,
// and only if the command needs that argument and it looks like a name.
std::vector<std::string> audited_subject(const kv::Command& row, kv::Args args,
                                         const NodeServices& services) {
  const std::size_t at = first_argument_of(row);
  if (!row.accepts(args.size()) || std::cmp_less_equal(std::abs(row.arity), at)) return {};
  const bool is_name =
      row.audit.event == AuditEvent::kSettings
          ? config::find_setting(args[at]) != nullptr
          : args[at].find_first_of(" \t\r\n>") == kNoPosition || name_if_known(args[at], services);
  if (!is_name || may_be_secret(row, args, at, services)) return {};
  return {std::string(args[at])};
}

// No command of an application needs more arguments, so padding must not earn it further lines.
void drop_padding(std::vector<std::string>& arguments) {
  constexpr std::size_t kArgumentsMax = 12;
  if (arguments.size() <= kArgumentsMax) return;
  const std::size_t dropped = arguments.size() - kArgumentsMax;
  arguments.resize(kArgumentsMax);
  arguments.push_back("... (" + std::to_string(dropped) + " more)");
}

// The text of an error may quote arguments, so the log has only this class of it.
AuditOutcome audited_outcome(const kv::Reply& reply, bool may_be_partial) {
  const auto* error = std::get_if<kv::Reply::Error>(&reply.value);
  if (error == nullptr) return reply.is_null() ? AuditOutcome::kFailed : AuditOutcome::kOk;
  const resp::ErrorRow& cause = resp::cause_of_error(error->text);
  if (cause.refuses_login() || cause.code == resp::ErrorCode::kNoPermission ||
      cause.code == resp::ErrorCode::kNoKeyPermission)
    return AuditOutcome::kDenied;
  // These two errors stop a command at its first step.
  const bool is_early = reply == kv::syntax_error() || cause.code == resp::ErrorCode::kUnknownIndex;
  const bool is_open =
      (may_be_partial && !is_early) || cause.executed == resp::ErrorRow::Executed::kPerhaps;
  return is_open ? AuditOutcome::kUnknown : AuditOutcome::kFailed;
}

}  // namespace

std::optional<Auditor::Attempt> Auditor::attempt_of(const ClientCall& call,
                                                    bool is_accepted) const {
  const kv::Command* row = audited_row(call);
  if (row == nullptr) return std::nullopt;
  Attempt attempt{row,
                  {.event = row->audit ? row->audit.event : AuditEvent::kScript,
                   .address = client_.address,
                   .via = services_.is_sentinel() ? "sentinel" : "",
                   .command = row->name}};
  AuditEntry& entry = attempt.entry;
  if (entry.event == AuditEvent::kLogin) {
    const auto credentials = credentials_in(call.args);
    if (!credentials) return std::nullopt;
    if (is_accepted && is_password_of_sentinel(*credentials)) {
      entry.via = "sentinel-password";
    } else {
      entry.user = name_if_known(credentials->user, services_);
    }
  } else if (services_.is_sentinel()) {
    entry.user = name_at_sentinel(client_, *services_.data);
  } else if (client_.authenticated) {
    entry.user = client_.user;
  }
  if (entry.event == AuditEvent::kFlush || row->has(kv::flag::kReadsPrefix))
    entry.database = client_.database;
  if (!row->audit || entry.event == AuditEvent::kLogin) return attempt;
  entry.is_unprivileged = !uses_administrative_right(*row, call.args);
  if (!row->audit.shows_arguments) return attempt;
  attempt.subject = audited_subject(*row, call.args, services_);
  entry.arguments = is_accepted ? audited_arguments(*row, call.args, services_) : attempt.subject;
  if (entry.is_unprivileged) drop_padding(entry.arguments);
  return attempt;
}

// The sentinel port's own password belongs to no user. REQUIRES: the login has succeeded.
bool Auditor::is_password_of_sentinel(const Credentials& credentials) const {
  if (!services_.is_sentinel()) return false;
  const auto& login = client_.data_login;
  return !login || login->first != credentials.user ||
         login->second != password_hash(credentials.password);
}

// Whether the client may send this call although -@dangerous would forbid it. A call that any
// application may send counts too if the client may change users, and so could get any right.
bool Auditor::uses_administrative_right(const kv::Command& row, kv::Args args) const {
  static constexpr std::array<std::string_view, 3> kSetUser{"acl", "setuser", "name"};
  if (!client_.authenticated) return false;
  if (!client_.is_restricted) return true;
  const kv::User* user = services_.machine.users().find(client_.user);
  if (user == nullptr || !row.accepts(args.size())) return false;
  const bool is_dangerous =
      row.is_dangerous != nullptr ||
      (row.group != nullptr && (kv::categories_of(row) & kv::categories({"dangerous"})) != 0);
  if (is_dangerous) return !user->check(row, args);
  return !user->check(resolve(kSetUser).local->spec, kSetUser);
}

// Most held commands have not begun. But FT.DROPINDEX deletes its documents while it is held, and
// a held login's delay may already tell the client that its password is wrong.
void Auditor::note_held(const ClientCall& call) {
  if (!held_.empty()) return;
  auto attempt = attempt_of(call, false);
  if (!attempt) return;
  const kv::User* user = services_.machine.users().find(client_.user);
  const bool may_have_begun = attempt->entry.event == AuditEvent::kLogin ||
                              (attempt->row->is_dangerous != nullptr && client_.authenticated &&
                               (user == nullptr || !user->check(call)));
  attempt->entry.outcome = may_have_begun ? AuditOutcome::kUnknown : AuditOutcome::kFailed;
  held_.push_back(std::move(*attempt));
}

void Auditor::note_done(const ClientCall& call, const ReplyQueue& replies) {
  const bool has_begun = !held_.empty() && !held_.front().entry.is_routine();
  held_.clear();
  // Only a gate that turns the client away has written its reply already.
  static const kv::Reply kTurnedAway = kv::Reply::error(resp::ErrorCode::kNoAuth, {"closed"});
  const kv::Reply* reply = replies.empty() ? &kTurnedAway : replies.last_reply();
  const bool is_accepted = reply == nullptr || !reply->is_error();
  if (is_accepted && client_.transaction.is_open()) return;  // the command was only queued
  std::vector<Attempt> attempts = std::exchange(parts_, {});
  if (auto attempt = attempt_of(call, is_accepted)) {
    attempt->may_be_partial = has_begun || (reply == nullptr && has_several_steps(*attempt));
    attempts.push_back(std::move(*attempt));
  }
  if (attempts.empty()) return;
  if (reply != nullptr) return finish(std::move(attempts), *reply);
  pending_.emplace(replies.next_number() - 1, std::move(attempts));
}

// CONFIG SET changes the node's own settings before it submits those of the cluster, and each shard
// flushes by itself.
bool Auditor::has_several_steps(const Attempt& attempt) const {
  if (attempt.entry.event == AuditEvent::kSettings) return attempt.entry.arguments.size() > 2;
  return attempt.row->reach == kv::Reach::kAllKeys && services_.machine.shards().has_several();
}

void Auditor::add_part(const ClientCall& call, std::size_t position) {
  auto attempt = attempt_of(call, true);
  if (!attempt) return;
  attempt->entry.via = "transaction";
  attempt->position = position;
  parts_.push_back(std::move(*attempt));
}

void Auditor::note_local_part(const ClientCall& call, const kv::Reply& reply) {
  auto attempt = attempt_of(call, !reply.is_error());
  if (!attempt) return;
  attempt->entry.via = "transaction";
  finish({std::move(*attempt)}, reply);
}

void Auditor::finish_request(std::uint64_t request, const kv::Reply& reply) {
  if (auto found = pending_.extract(request)) finish(std::move(found.mapped()), reply);
}

void Auditor::give_up() {
  for (auto& [request, attempts] : std::exchange(pending_, {}))
    finish(std::move(attempts), kv::Reply::error(resp::ErrorCode::kUnknownOutcome, {"closed"}));
  for (const Attempt& attempt : std::exchange(held_, {})) report(attempt);
}

void Auditor::finish(std::vector<Attempt> attempts, const kv::Reply& whole_reply) {
  const auto* items = std::get_if<kv::Reply::Array>(&whole_reply.value);
  for (auto& [row, entry, subject, position, may_be_partial] : attempts) {
    const bool has_item = position && items != nullptr && *position < items->size();
    const kv::Reply& reply = has_item ? (*items)[*position] : whole_reply;
    entry.outcome = audited_outcome(reply, may_be_partial);
    // A local command is checked before it is submitted, but one on data only when it runs.
    const bool is_checked = entry.outcome == AuditOutcome::kOk ||
                            (entry.outcome == AuditOutcome::kUnknown && row->has(kv::flag::kLocal));
    if (!is_checked) entry.arguments = std::move(subject);
    // FUNCTION LOAD replies with the name of its library.
    const auto* name = std::get_if<kv::Reply::Bulk>(&reply.value);
    if (name != nullptr && entry.event == AuditEvent::kFunctions)
      entry.arguments = {std::string(name->bytes.view())};
  }
  // Equal neighbors share a line, because an import flushes thousands of slots in one transaction.
  for (std::size_t first = 0, end = 0; first < attempts.size(); first = end) {
    while (end < attempts.size() && attempts[end].entry == attempts[first].entry) ++end;
    if (!attempts[first].row->audit.is_repeated) attempts[first].entry.count = end - first;
    report(attempts[first]);
  }
}

void Auditor::report(const Attempt& attempt) {
  const AuditEntry& entry = attempt.entry;
  if (entry.event == AuditEvent::kScript && entry.outcome != AuditOutcome::kUnknown) return;
  if (attempt.row->audit.is_repeated && entry.outcome != AuditOutcome::kDenied) {
    AuditEntry success = entry;
    success.outcome = AuditOutcome::kOk;
    AuditEntry& last = transfers_[entry.command];
    if (last == success) return;
    if (entry == success) last = std::move(success);
  }
  // After FEED DROP, an equal FEED CREATE is no repetition.
  if (entry.event == AuditEvent::kFlush) {
    std::erase_if(transfers_,
                  [](const auto& last) { return last.second.event == AuditEvent::kFetch; });
  }
  services_.audit.record(entry);
}

}  // namespace holdfast::frontend
