#include "frontend/requests/refusals.hpp"

#include <utility>

#include "frontend/core/text.hpp"
#include "frontend/requests/data_checks.hpp"
#include "frontend/requests/multi_exec.hpp"

namespace holdfast::frontend {

Verdict Refusals::reject(const kv::Command& row, kv::Reply error) {
  c_.note_command(row);
  c_.reject(row.name, std::move(error));
  return Verdict::done();
}

Verdict Refusals::close(const std::string& error) {
  c_.fail(error);
  return Verdict::done();
}

Verdict Refusals::check_local(const ClientCall& call) {
  // A malicious web page can make a browser send HTTP requests to this port. Like Redis, close such
  // a connection without a reply.
  if (same_word(call.args[0], "post") || same_word(call.args[0], "host:")) {
    c_.client.closing = true;
    return Verdict::done();
  }
  auto refusal = refuse_local(c_, call);
  if (!refusal) return Verdict::pass();
  if (call.is(LocalCommand::Kind::kExec)) return abort_exec(c_, *refusal);
  c_.client.transaction.mark_failed();
  c_.reject({}, std::move(*refusal));
  return Verdict::done();
}

Verdict Refusals::check_exec_in_once(const ClientCall& call) {
  auto refusal = refuse_access(c_, call);
  if (!refusal) refusal = refuse_access(c_, call.local->spec, call.args);
  if (!refusal) return Verdict::pass();
  c_.client.transaction.mark_failed();
  c_.reject(call.outer()->name, std::move(*refusal));
  return Verdict::done();
}

}  // namespace holdfast::frontend
