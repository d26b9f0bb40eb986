#include "kv/request/routed_request.hpp"

#include <algorithm>

#include "base/integer.hpp"
#include "kv/core/text.hpp"
#include "kv/request/command_table.hpp"
#include "kv/request/state_limits.hpp"
#include "kv/request/transaction.hpp"
#include "kv/shards/shard_state.hpp"
#include "kv/state/scripts.hpp"
#include "kv/state/sessions.hpp"
#include "script/sha1.hpp"

namespace holdfast::kv {
namespace {

bool is_answered_by_session(const Call& call, Execution& execution) {
  if (!call.once) return false;
  const Session* session = execution.sessions.find(call.once->session);
  return session == nullptr || Sessions::find_reply(*session, call.once->request) != nullptr;
}

void keep_brought_scripts(const Routing& routing, Execution& execution) {
  if (routing.script_flushes < execution.shards.script_flushes) return;
  for (const std::string_view source : routing.scripts) {
    if (const auto script = execution.scripts.compile(source, compiler_bytes_max(&execution)))
      execution.scripts.keep(*script, source, execution.index, evaluated_bytes_max(execution));
  }
}

}  // namespace

bool names_script_by_hash(const Call& call) {
  if (!call.has(flag::kRunsScript) || !call.row->name.starts_with("evalsha")) return false;
  // With an invalid numkeys, EVALSHA fails before it looks up the script, so it needs no script.
  const std::int64_t keys = parse_integer(call.args[2]).value_or(-1);
  return keys >= 0 && keys <= std::ssize(call.args) - 3;
}

std::optional<std::string_view> script_source_in(const Call& call) {
  if (!call.is_valid()) return std::nullopt;
  if (call.row->reach == Reach::kScripts) return call.args.back();
  if (call.row->name == "eval" || call.row->name == "eval_ro") return call.args[1];
  return std::nullopt;
}

std::vector<std::string_view> needed_scripts(const Call& call) {
  if (names_script_by_hash(call)) return {call.args[1]};
  std::vector<std::string_view> hashes;
  if (!call.has(flag::kTransaction)) return hashes;
  std::set<std::string, std::less<>> brought;
  const Transaction transaction = parse_transaction(call.args).value_or(Transaction());
  for (const Args words : transaction.commands) {
    const Call part = parse_logged_call(words);
    if (const auto source = script_source_in(part))
      brought.emplace(script::Sha1Hex(*source).view());
    if (names_script_by_hash(part) && !brought.contains(lower_case(part.args[1])))
      hashes.push_back(part.args[1]);
  }
  return hashes;
}

std::optional<Reply> check_routing(const Routing& routing, const Call& call, Execution& execution) {
  if (const Refusal refusal = execution.shards.forwarders.check(routing))
    return Reply::refused(refusal);
  const bool brings_scripts =
      !routing.scripts.empty() && has(execution.rules, feature::kScriptsOfStore);
  if (!routing.checks_scripts && !brings_scripts) return std::nullopt;
  if (is_answered_by_session(call, execution)) return std::nullopt;
  keep_brought_scripts(routing, execution);
  if (!routing.checks_scripts) return std::nullopt;
  const auto is_kept = [&](std::string_view hash) {
    return execution.scripts.find_source(hash) != nullptr;
  };
  if (std::ranges::all_of(needed_scripts(call), is_kept)) return std::nullopt;
  return Reply::refused({Refusal::Kind::kScriptMissing});
}

// Records in Forwarders that a request was refused, or that a forwarded write was executed. A
// blocking command that found nothing had no effect. It is not recorded, so it may be sent again.
void note_outcome(const Routing& routing, const Call& call, const Reply& reply,
                  Execution& execution) {
  if (!has(execution.rules, feature::kForwarding)) return;
  Forwarders& forwarders = execution.shards.forwarders;
  if (const Refusal refusal = reply.refusal()) {
    // Count the refusal, so that the client's later requests can't overtake its retry. The count
    // then exceeds their Routing::refusals_max, so they are refused with kOutOfOrder. These
    // follow-up refusals need not be counted, because the count is already too high.
    if (refusal.kind != Refusal::Kind::kOutOfOrder) forwarders.note_refusal();
  } else if (routing.source && !(call.has(flag::kBlocking) && reply.is_null())) {
    forwarders.note_executed(*routing.source);
  }
}

}  // namespace holdfast::kv
