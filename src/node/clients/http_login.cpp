#include "node/clients/http_login.hpp"

#include "frontend/core/login.hpp"

namespace holdfast::node {

HttpLogin log_in_by_http(Instant now, const HttpUser& visitor, const frontend::Settings& settings,
                         frontend::NodeServices& services) {
  frontend::ClientState client;
  client.address = visitor.address;
  client.certificate_user = visitor.certificate_name;
  HttpLogin login;
  const auto audit_password = [&] {
    services.audit.record(
        {.event = kv::AuditEvent::kLogin,
         .outcome = login.user ? kv::AuditOutcome::kOk : kv::AuditOutcome::kDenied,
         .user = frontend::name_if_known(client.user, services),
         .address = visitor.address,
         .via = "http"});
  };
  if (visitor.credentials) {
    const auto& [name, password] = *visitor.credentials;
    client.user = name.empty() ? std::string(kv::kDefaultUser) : name;
    login.delay = services.shared.login_delays.delay(now, visitor.address);
    if (!frontend::is_right_password(client, {client.user, password}, settings, services)) {
      const bool exists = frontend::find_user(client.user, settings, services).has_value();
      services.shared.login_delays.add_wrong_password(now, visitor.address);
      services.audit.report_wrong_password(visitor.address, exists ? client.user : "");
      audit_password();
      return login;
    }
  } else {
    frontend::log_in_at_first(client, settings, services);
    frontend::audit_certificate(client, settings, services);
    if (!client.authenticated) return login;
  }
  login.user = frontend::find_user(client.user, settings, services);
  if (visitor.needs_password && login.user->needs_no_password()) login.user.reset();
  if (visitor.credentials) audit_password();
  return login;
}

}  // namespace holdfast::node
