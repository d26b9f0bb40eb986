#include "frontend/requests/gates.hpp"

#include <algorithm>

#include "frontend/core/text.hpp"
#include "frontend/requests/data_checks.hpp"
#include "frontend/requests/multi_exec.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {

Verdict OperatorGate::check(const ClientCall& call) {
  if (!call.is_on_data() && !call.is(LocalCommand::Kind::kSubscribe)) return Verdict::pass();
  return refusals_.close(resp::error_text(resp::ErrorCode::kTooManyClients));
}

Verdict PauseGate::hold_if_paused(const ClientCall& call) {
  if (!is_paused(call)) return Verdict::pass();
  pause_->clients.insert(client_.id);
  return Verdict::hold(*this);
}

// Unlike in Redis, CLIENT PAUSE ALL lets logins, health checks and CLIENT UNPAUSE through, so that
// an operator can find and end the pause.
bool PauseGate::is_paused(const ClientCall& call) const {
  if (!pause_ || pause_->until <= now_) return false;
  if (!pause_->only_writes) {
    const bool is_for_login = call.local != nullptr && call.local->spec.has(kv::flag::kNoAuth);
    return !is_for_login && !call.is(LocalCommand::Kind::kNeverPaused);
  }
  if (!call.is(LocalCommand::Kind::kExec)) return counts_as_write(call);
  return std::ranges::any_of(client_.transaction.commands(), [&](const auto& queued) {
    const auto words = views(queued.words);
    return counts_as_write({.words = words, .row = queued.row, .args = words});
  });
}

// Whether the command must wait for the end of CLIENT PAUSE WRITE. As in Redis, PFCOUNT counts as a
// write, and the commands that load or remove scripts don't.
bool PauseGate::counts_as_write(const kv::Call& call) const {
  const kv::Command* spec = call.outer();
  if (spec == nullptr || !spec->accepts(call.words.size()) || spec->has(kv::flag::kOnlyCaches)) {
    return false;
  }
  return spec->is_write() ? !services_.machine.has_no_writes_flag(call)
                          : spec->keys.use == kv::Use::kReadAndCache;
}

Verdict ValidityGate::admit(const ClientCall& call) {
  // A malicious web page can make a browser send HTTP requests to this port. Like Redis, close such
  // a connection without a reply.
  if (same_word(call.args[0], "post") || same_word(call.args[0], "host:")) {
    c_.client.closing = true;
    return Verdict::done();
  }
  // The only command in ONCE that this gate sees is EXEC. The client needs the rights for both.
  auto refusal = call.once ? refuse_access(c_, call) : refuse_local(c_, call);
  if (call.once && !refusal)
    refusal = refuse_access(c_, {.words = call.args, .row = &call.local->spec, .args = call.args});
  if (!refusal) return Verdict::pass();
  if (call.is(LocalCommand::Kind::kExec)) return abort_exec(c_, *refusal);
  c_.client.transaction.mark_failed();
  return c_.reject(call.once ? call.outer()->name : std::string_view(), std::move(*refusal));
}

// Delays a login even if its password is right. Otherwise the delay itself would reveal a wrong
// password, and an attacker could try the next one on another connection at once.
Verdict LoginDelayGate::admit(const ClientCall& call) {
  if (!call.is(LocalCommand::Kind::kBeforeAuth) || !credentials_in(call.args))
    return Verdict::pass();
  if (!login_at_) {
    login_at_ = now_ + delays_.delay(now_, client_.address);
    if (!is_released()) delays_.wait(client_.id, *login_at_);
  }
  return is_released() ? Verdict::pass() : Verdict::hold(*this);
}

Verdict PopGate::hold_if_pop(const ClientCall& call) {
  if (!call.is_valid() || !call.row->is_pop || call.once) return Verdict::pass();
  if (!is_released()) return Verdict::hold(*this);
  return refusals_.reject(*call.row,
                          kv::Reply::error(resp::ErrorCode::kClusterDown,
                                           {"this node has not caught up since its start; "
                                            "the command was not executed"}));
}

}  // namespace holdfast::frontend
