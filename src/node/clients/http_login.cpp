#include "node/clients/http_login.hpp"

#include <algorithm>
#include <ranges>

#include "frontend/core/login.hpp"

namespace holdfast::node {

namespace {

// Beyond these limits, a request counts as a new login.
constexpr std::size_t kVisitsMax = 256;
constexpr std::size_t kVisitIdBytesMax = 64;

}  // namespace

HttpLogin HttpLogins::log_in(Instant now, const HttpUser& visitor) {
  frontend::ClientState client;
  client.address = visitor.address;
  client.certificate_user = visitor.certificate_name;
  HttpLogin login{.has_passwords = has_passwords()};
  if (visitor.credentials) {
    login.delay = services_.shared.login_delays.delay(now, visitor.address);
    check_password(now, visitor, client);
  } else {
    frontend::log_in_at_first(client, settings_, services_);
    login.is_certified = !client.password_hash;
  }
  login.name = client.user;
  if (client.authenticated) login.user = frontend::find_user(client.user, settings_, services_);
  if (login.user && visitor.needs_password && login.user->needs_no_password()) {
    login.user.reset();
    login.obstacle = HttpLogin::Obstacle::kHostName;
  }
  if (client.user == kv::kDefaultUser && frontend::is_kept_out(client, settings_, services_))
    login.obstacle = HttpLogin::Obstacle::kProtectedMode;
  audit(visitor, client, login.user.has_value());
  return login;
}

// REQUIRES: the visitor has sent credentials.
void HttpLogins::check_password(Instant now, const HttpUser& visitor,
                                frontend::ClientState& client) {
  const auto& [name, password] = *visitor.credentials;
  client.user = name.empty() ? std::string(kv::kDefaultUser) : name;
  client.authenticated =
      frontend::is_right_password(client, {client.user, password}, settings_, services_);
  if (client.authenticated) return;
  const bool exists = frontend::find_user(client.user, settings_, services_).has_value();
  services_.shared.login_delays.add_wrong_password(now, visitor.address);
  services_.audit.report_wrong_password(visitor.address, exists ? client.user : "");
}

void HttpLogins::audit(const HttpUser& visitor, const frontend::ClientState& client,
                       bool is_admitted) {
  if (!visitor.credentials && !visitor.certificate_name) return;
  if (is_admitted && continues_visit(visitor, client.user)) return;
  if (!visitor.credentials) return frontend::audit_certificate(client, settings_, services_);
  services_.audit.record(
      {.event = kv::AuditEvent::kLogin,
       .outcome = is_admitted ? kv::AuditOutcome::kOk : kv::AuditOutcome::kDenied,
       .user = frontend::name_if_known(client.user, services_),
       .address = visitor.address,
       .via = "http"});
}

// Remembers the visit, and returns whether it was known before.
bool HttpLogins::continues_visit(const HttpUser& visitor, const std::string& user) {
  if (visitor.visit.empty() || visitor.visit.size() > kVisitIdBytesMax) return false;
  Visit visit{.id = visitor.visit,
              .host = visitor.address.substr(0, visitor.address.rfind(':')),
              .user = user,
              .has_password = visitor.credentials.has_value()};
  const bool is_known = std::erase(visits_, visit) > 0;
  visits_.push_back(std::move(visit));
  if (visits_.size() > kVisitsMax) visits_.pop_front();
  return is_known;
}

bool HttpLogins::has_passwords() const {
  const auto has_password = [](const kv::User& user) {
    return user.is_on() && !user.needs_no_password();
  };
  return has_password(*frontend::find_user(kv::kDefaultUser, settings_, services_)) ||
         std::ranges::any_of(services_.machine.users().all() | std::views::values, has_password);
}

}  // namespace holdfast::node
