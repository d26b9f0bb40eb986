#include "server/security.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "tls/examination.hpp"

namespace holdfast::server {

namespace {

std::expected<std::optional<Security>, std::string> from_files(const node::Options& options,
                                                               tls::Demand demand, tls::Use use) {
  auto context = tls::Context::from_files(options.tls, demand);
  if (!context) return std::unexpected(context.error());
  return Security{.context = std::move(*context),
                  .files = options.tls,
                  .demand = demand,
                  .use = std::move(use),
                  .allows_plaintext = options.allow_plaintext};
}

// A node does not start with a certificate that was made for another node or another purpose. Other
// faults are only logged, because a renewal mends them while the node runs.
std::expected<std::optional<Security>, std::string> peers_by_certificate(
    const node::Options& options) {
  const tls::Use use{.connects = true,
                     .shares_authorities = true,
                     .common_name = node::certificate_name(options.id, options.cluster_name)};
  auto security = from_files(options, tls::Demand::kRequired, use);
  if (!security) return security;
  const bool has_peers = options.cluster.size() > 1 || !options.join.empty();
  for (const tls::Finding& finding :
       tls::examine((*security)->context, use, tls::wall_time_now())) {
    if (finding.kind == tls::Finding::Kind::kName ||
        (finding.kind == tls::Finding::Kind::kPurpose && has_peers && !options.allow_plaintext)) {
      return std::unexpected(finding.text +
                             ", so that this node can prove to the others who it is. If nodes "
                             "shall prove that by a secret instead, set --cluster-secret-file");
    }
  }
  return security;
}

// Returns why a member would refuse this node's certificate as that of a client, if it would.
// Members that demand one may trust other authorities than this node, so it is worth a try there.
std::optional<std::string> fault_as_client(const tls::Context& context, tls::Demand demand) {
  const tls::Use use{
      .accepts = false, .connects = true, .shares_authorities = demand != tls::Demand::kRequired};
  const auto findings = tls::examine(context, use, tls::wall_time_now());
  const auto fault = std::ranges::find_if(findings, &tls::Finding::is_fault);
  return fault == findings.end() ? std::nullopt : std::optional(fault->text);
}

}  // namespace

std::expected<std::optional<Security>, std::string> client_security(const node::Options& options) {
  if (options.tls.certificate.empty()) return std::nullopt;
  const std::string host = node::advertised_address(options, options.listen).host;
  const bool is_wildcard = host == "0.0.0.0" || host == "::";
  auto security =
      from_files(options, options.client_certificates, {.host = is_wildcard ? "" : host});
  if (security && options.client_certificates == tls::Demand::kRequired) {
    if (const auto fault = fault_as_client((*security)->context, tls::Demand::kRequired)) {
      spdlog::warn("with --tls-auth-clients yes, this node could not join its cluster again: {}",
                   *fault);
    }
  }
  if (security) (*security)->handshakes_yield = true;
  return security;
}

std::expected<std::optional<Security>, std::string> peer_security(const node::Options& options) {
  switch (node::peer_proof(options)) {
    case node::PeerProof::kNone:
      return std::nullopt;
    case node::PeerProof::kSecret:
      return Security{.context = tls::Context::from_secret(node::peer_secret(options),
                                                           options.other_cluster_secret),
                      .files = std::nullopt,
                      .allows_plaintext = options.allow_plaintext,
                      .refusal_beyond_loopback = node::admits_only_loopback(options)
                                                     ? std::optional(node::kNotOnLoopback)
                                                     : std::nullopt};
    case node::PeerProof::kCertificate:
      return peers_by_certificate(options);
  }
  return std::nullopt;
}

std::expected<client::Access, std::string> own_access(const node::Options& options) {
  client::Access access{
      .user = options.join_user,
      .password = options.join_password.empty() ? options.password : options.join_password};
  if (options.tls.certificate.empty()) return access;
  auto context = tls::Context::from_files(options.tls, tls::Demand::kRequired);
  // A member refuses a client with a bad certificate, even if it would accept one without any.
  if (context && !options.tls.authorities.empty()) {
    if (const auto fault = fault_as_client(*context, options.client_certificates)) {
      if (options.client_certificates == tls::Demand::kRequired && !options.allow_plaintext) {
        return std::unexpected("with --tls-auth-clients yes, members demand a certificate: " +
                               *fault);
      }
      context = tls::Context::from_files({.authorities = options.tls.authorities},
                                         tls::Demand::kRequired);
    }
  }
  if (!context) return std::unexpected(context.error());
  access.tls = std::make_shared<const tls::Context>(std::move(*context));
  return access;
}

}  // namespace holdfast::server
