#include "frontend/core/login.hpp"

#include <fmt/ranges.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "base/check.hpp"
#include "config/node_names.hpp"
#include "frontend/core/text.hpp"
#include "kv/state/declarations.hpp"

namespace holdfast::frontend {
namespace {

// Returns the user that a certificate with this common name stands for. A node that joins is a
// client at first. Nodes are trusted with everything.
std::string user_of_certificate(const std::string& name, const Settings& settings) {
  return config::certified_node(name, settings.cluster_name) ? std::string(kv::kDefaultUser) : name;
}

}  // namespace

std::string password_hash(std::string_view password) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest;
  unsigned size = 0;
  const int done =
      EVP_Digest(password.data(), password.size(), digest.data(), &size, EVP_sha256(), nullptr);
  CHECK_MSG(done == 1, "libcrypto has no SHA-256");
  return fmt::format("{:02x}", fmt::join(std::span(digest).first(size), ""));
}

std::string password_rule(std::string_view password) {
  return password.empty() ? "nopass" : "#" + password_hash(password);
}

std::string default_password_rule(const Settings& settings, const NodeServices& services) {
  if (!settings.password.empty() || services.is_sentinel()) return password_rule(settings.password);
  return std::string(services.machine.declarations().last_password());
}

std::optional<kv::User> find_user(std::string_view name, const Settings& settings,
                                  const NodeServices& services) {
  if (const kv::User* user = services.machine.users().find(name)) return *user;
  if (name != kv::kDefaultUser) return std::nullopt;
  kv::User user = kv::User::first_default();
  CHECK(!user.apply(default_password_rule(settings, services)));
  return user;
}

// The hash is computed even if there is no such user. Otherwise the time would tell which users
// exist.
bool is_right_password(const ClientState& client, const Credentials& credentials,
                       const Settings& settings, const NodeServices& services) {
  const std::string hash = password_hash(credentials.password);
  const auto found = find_user(credentials.user, settings, services);
  const bool is_denied =
      credentials.user == kv::kDefaultUser && is_kept_out(client, settings, services);
  return found && found->accepts(hash) && !is_denied;
}

void log_in(ClientState& client, std::string_view user, std::optional<std::string> hash,
            const NodeServices& services) {
  const kv::User* found = services.machine.users().find(user);
  client.user = user;
  client.user_created_at = found == nullptr ? Index() : found->created_at;
  client.is_restricted = found != nullptr && !found->has_all_rights();
  client.authenticated = true;
  client.is_unconfirmed = !services.replica.is_current();
  client.password_hash = std::move(hash);
}

bool would_log_in_again(const ClientState& client, const Settings& settings,
                        const NodeServices& services) {
  if (services.is_sentinel()) return true;  // its only user never changes
  const auto user = find_user(client.user, settings, services);
  if (!user) return false;
  return client.password_hash ? user->accepts(*client.password_hash) : user->is_on();
}

void log_in_at_first(ClientState& client, const Settings& settings, const NodeServices& services) {
  if (client.certificate_user) {
    const std::string name = user_of_certificate(*client.certificate_user, settings);
    const auto certified = find_user(name, settings, services);
    if (certified && certified->is_on()) return log_in(client, name, std::nullopt, services);
  }
  const auto user = find_user(kv::kDefaultUser, settings, services);
  log_in(client, kv::kDefaultUser, "", services);
  client.authenticated =
      user->is_on() && user->needs_no_password() && !is_kept_out(client, settings, services);
}

bool is_kept_out(const ClientState& client, const Settings& settings,
                 const NodeServices& services) {
  if (const DataPort* data = services.data) {
    return is_kept_out(client, data->settings, data->services) && !user_of_data(client, *data);
  }
  if (!settings.protected_mode) return false;
  if (is_of_this_machine(client.address)) return false;
  const auto user = find_user(kv::kDefaultUser, settings, services);
  return user->is_on() && user->needs_no_password();
}

std::optional<kv::User> user_of_data(const ClientState& client, const DataPort& data) {
  if (const auto& login = client.data_login) {
    auto user = find_user(login->first, data.settings, data.services);
    return user && user->accepts(login->second) ? user : std::nullopt;
  }
  const auto name = name_at_sentinel(client, data);
  return name ? find_user(*name, data.settings, data.services) : std::nullopt;
}

std::optional<std::string> name_at_sentinel(const ClientState& client, const DataPort& data) {
  if (client.data_login) return client.data_login->first;
  ClientState fresh;
  fresh.address = client.address;
  fresh.certificate_user = client.certificate_user;
  log_in_at_first(fresh, data.settings, data.services);
  return fresh.authenticated ? std::optional(fresh.user) : std::nullopt;
}

std::optional<std::string> name_if_known(std::string_view name, const NodeServices& services) {
  const NodeServices& data = services.is_sentinel() ? services.data->services : services;
  if (name != kv::kDefaultUser && data.machine.users().find(name) == nullptr) return std::nullopt;
  return std::string(name);
}

bool looks_like_password(std::string_view word) {
  constexpr std::size_t kHashDigits = 64;
  const auto is_hex = [](unsigned char c) { return std::isxdigit(c) != 0; };
  if (word.find_first_of("><") == 0) return true;
  return word.find_first_of("#!") == 0 && word.size() == 1 + kHashDigits &&
         std::ranges::all_of(word.substr(1), is_hex);
}

void audit_certificate(const ClientState& client, const Settings& settings,
                       const NodeServices& services) {
  if (!client.certificate_user) return;
  const DataPort data = services.is_sentinel() ? *services.data : DataPort{settings, services};
  const std::string name = user_of_certificate(*client.certificate_user, settings);
  const auto user = find_user(name, data.settings, data.services);
  AuditEntry entry{
      .event = kv::AuditEvent::kLogin,
      .outcome = user && user->is_on() ? kv::AuditOutcome::kOk : kv::AuditOutcome::kDenied,
      .user = name,
      .address = client.address,
      .via = "certificate"};
  if (name != *client.certificate_user) entry.arguments = {*client.certificate_user};
  services.audit.record(entry);
}

}  // namespace holdfast::frontend
