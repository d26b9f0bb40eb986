#include "node/exchange/rescue_user.hpp"

#include "frontend/core/login.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

RescueUser::RescueUser(Context& node, frontend::AuditLog& audit)
    : node_(node),
      audit_(audit),
      topic_(node.own_writes.add({.write_missing = [this] { write_missing(); }})) {}

void RescueUser::write_missing() {
  const std::string& password = node_.options.rescue_password;
  if (password.empty()) written_password_.clear();
  if (password == written_password_) return;
  node_.own_writes.submit(
      topic_,
      {std::string(kv::kRescue), std::string(kv::kRescueUser), frontend::password_rule(password)},
      [this, password](const kv::Reply& reply) {
        if (reply.is_error() && !reply.is_error(resp::ErrorCode::kUnknownOutcome)) return;
        audit_.record(
            {.event = kv::AuditEvent::kUsers,
             .outcome = reply.is_error() ? kv::AuditOutcome::kUnknown : kv::AuditOutcome::kOk,
             .via = "rescue-password",
             .arguments = {std::string(kv::kRescueUser)}});
        if (reply.is_error()) return;
        written_password_ = password;
        node_.log(LogLevel::kWarning,
                  "the user rescue now has all permissions, and the password of rescue-password");
      });
}

}  // namespace holdfast::node
