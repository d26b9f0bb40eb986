#include "server/security.hpp"

#include <utility>

namespace holdfast::server {

namespace {

std::expected<std::optional<Security>, std::string> from_files(const node::Options& options,
                                                               tls::Demand demand) {
  auto context = tls::Context::from_files(options.tls, demand);
  if (!context) return std::unexpected(context.error());
  return Security{.context = std::move(*context),
                  .files = options.tls,
                  .demand = demand,
                  .allows_plaintext = options.allow_plaintext};
}

// A node with another name in its certificate would be refused by all others.
std::optional<std::string> check_own_name(const node::Options& options) {
  const auto name = tls::common_name(options.tls.certificate);
  if (!name) return name.error();
  const std::string needed = node::certificate_name(options.id, options.cluster_name);
  if (*name == needed) return std::nullopt;
  return options.tls.certificate + " has the common name '" + *name + "', but must have '" +
         needed +
         "', so that this node can prove to the others who it is. If nodes shall prove "
         "that by a secret instead, set --cluster-secret-file";
}

}  // namespace

std::expected<std::optional<Security>, std::string> client_security(const node::Options& options) {
  if (options.tls.certificate.empty()) return std::nullopt;
  return from_files(options, options.client_certificates);
}

std::expected<std::optional<Security>, std::string> peer_security(const node::Options& options) {
  switch (node::peer_proof(options)) {
    case node::PeerProof::kNone:
      return std::nullopt;
    case node::PeerProof::kSecret:
      return Security{.context = tls::Context::from_secret(node::peer_secret(options)),
                      .files = std::nullopt,
                      .allows_plaintext = options.allow_plaintext};
    case node::PeerProof::kCertificate:
      if (auto error = check_own_name(options)) return std::unexpected(std::move(*error));
      return from_files(options, tls::Demand::kRequired);
  }
  return std::nullopt;
}

std::expected<client::Access, std::string> own_access(const node::Options& options) {
  client::Access access{
      .user = options.join_user,
      .password = options.join_password.empty() ? options.password : options.join_password};
  if (options.tls.certificate.empty()) return access;
  auto context = tls::Context::from_files(options.tls, tls::Demand::kRequired);
  if (!context) return std::unexpected(context.error());
  access.tls = std::make_shared<const tls::Context>(std::move(*context));
  return access;
}

}  // namespace holdfast::server
