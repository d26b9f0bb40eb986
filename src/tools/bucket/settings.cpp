#include "tools/bucket/settings.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/text_file.hpp"
#include "tools/bucket/encodings.hpp"
#include "tools/bucket/sources.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools::bucket {
namespace {

bool fits_host_name(std::string_view name) {
  return std::ranges::all_of(
      name, [](char c) { return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '-'; });
}

std::string given_endpoint(const Sources& sources, const std::string& service) {
  return sources.first_of({"AWS_ENDPOINT_URL_" + absl::AsciiStrToUpper(service), "AWS_ENDPOINT_URL",
                           "services." + service + ".endpoint_url", "endpoint_url"});
}

std::string given_region(const Sources& sources) {
  return sources.first_of({"AWS_REGION", "AWS_DEFAULT_REGION", "region"});
}

// `service` is "s3" or "sts".
Endpoint endpoint_for(const Sources& sources, const std::string& service) {
  if (const std::string url = given_endpoint(sources, service); !url.empty())
    return Endpoint::of(url);
  const std::string region = given_region(sources);
  if (region.empty()) {
    throw BadValue(
        fmt::format("set AWS_REGION, or name a server of your own in AWS_ENDPOINT_URL{}",
                    service == "s3" ? " or --s3-endpoint" : "_STS, which takes the web identity"));
  }
  if (!fits_host_name(region)) throw BadValue("AWS_REGION is no region, such as eu-central-1");
  const bool is_fips = sources.is_on({"AWS_USE_FIPS_ENDPOINT", "use_fips_endpoint"});
  const bool has_ipv6 =
      service == "s3" && sources.is_on({"AWS_USE_DUALSTACK_ENDPOINT", "use_dualstack_endpoint"});
  // In GovCloud, the regular STS endpoints already comply with FIPS, and have no "-fips" suffix.
  const bool names_fips = is_fips && (service == "s3" || !region.starts_with("us-gov-"));
  std::string domain = "amazonaws.com";
  if (region.starts_with("cn-")) domain = "amazonaws.com.cn";
  if (region.starts_with("eusc-")) domain = "amazonaws.eu";
  return Endpoint::of(fmt::format("https://{}{}{}.{}.{}", service, names_fips ? "-fips" : "",
                                  has_ipv6 ? ".dualstack" : "", region, domain));
}

// Reads the access keys, or returns nothing if they are not set. `names` says where to read each
// field: for example, `names.key_id` may be "AWS_ACCESS_KEY_ID".
std::optional<Credentials> keys_in(const Sources& sources, const Credentials& names) {
  Credentials keys{sources.first_of({names.key_id}), sources.secret(names.secret),
                   sources.first_of({names.token})};
  if (keys.key_id.empty() && keys.secret.empty()) return std::nullopt;
  if (keys.key_id.empty() || keys.secret.empty())
    throw BadValue(fmt::format("{} and {} must both be set", names.key_id, names.secret));
  return keys;
}

// Without TLS, the token and the credentials must stay on this machine. The addresses are those of
// the agents of ECS and EKS, which AWS's libraries allow as well.
bool is_safe_for_credentials(const Endpoint& server) {
  constexpr auto kAgents =
      std::to_array<std::string_view>({"169.254.170.2", "169.254.170.23", "fd00:ec2::23"});
  return server.has_tls || server.address.is_loopback() ||
         std::ranges::count(kAgents, server.address.host) > 0;
}

// Splits a URL into its server and the request's target. `variable` is its name for errors.
std::pair<Endpoint, std::string> split_agent_url(const std::string& variable,
                                                 const std::string& url) try {
  if (!url.contains("://") || !std::ranges::all_of(url, absl::ascii_isgraph))
    throw BadValue("it is not a valid URL");
  const std::size_t server_end =
      std::min(url.find_first_of("/?#", url.find("://") + 3), url.size());
  const Endpoint server = Endpoint::of(url.substr(0, server_end));
  if (!is_safe_for_credentials(server))
    throw BadValue(
        "it needs https://, unless it names a loopback address or the agent of ECS or EKS");
  const std::string target = url.substr(server_end, url.find('#') - server_end);
  return {server, target.starts_with('/') ? target : "/" + target};
} catch (const BadValue& error) {
  throw BadValue(variable + ": " + error.what());
}

std::optional<ContainerAgent> container_agent_in(const Sources& sources) {
  const std::string relative = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
  const std::string full = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
  const std::string uri = sources.first_of({relative, full});
  if (uri.empty()) return std::nullopt;
  const bool is_relative = !sources.first_of({relative}).empty();
  // Without the slash, the text would become part of the host's name.
  if (is_relative && !uri.starts_with('/')) throw BadValue(relative + " must begin with /");
  const auto [server, target] = is_relative
                                    ? split_agent_url(relative, "http://169.254.170.2" + uri)
                                    : split_agent_url(full, uri);
  return ContainerAgent{server, target, sources.first_of({"AWS_CONTAINER_AUTHORIZATION_TOKEN"}),
                        sources.first_of({"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"})};
}

// A profile with this setting names an identity, which no later source may stand in for.
void refuse_unsupported(const Sources& sources, const std::string& setting) {
  if (sources.first_of({setting}).empty()) return;
  throw BadValue(fmt::format(
      "there are no credentials for the bucket: the profile has {}, but Holdfast knows neither SSO "
      "nor roles without a web identity. Use another profile, with `credential_process = aws "
      "configure export-credentials --profile NAME`",
      setting));
}

CredentialSource choose_credentials(const Sources& sources) {
  if (const auto keys =
          keys_in(sources, {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"}))
    return *keys;
  const std::string token_file =
      sources.first_of({"AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file"});
  if (!token_file.empty()) {
    const std::string session = sources.first_of({"AWS_ROLE_SESSION_NAME", "role_session_name"});
    return WebIdentity{token_file, sources.first_of({"AWS_ROLE_ARN", "role_arn"}),
                       session.empty() ? "holdfast" : session, endpoint_for(sources, "sts")};
  }
  refuse_unsupported(sources, "role_arn");
  if (const auto keys =
          keys_in(sources, {"aws_access_key_id", "aws_secret_access_key", "aws_session_token"}))
    return *keys;
  if (auto words = sources.command("credential_process"); !words.empty())
    return CredentialProcess{std::move(words)};
  refuse_unsupported(sources, "sso_role_name");
  if (const auto agent = container_agent_in(sources)) return *agent;
  throw BadValue(
      "there are no credentials for the bucket. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
      "or AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN, or AWS_CONTAINER_CREDENTIALS_FULL_URI. Or "
      "put keys or a credential_process into ~/.aws/credentials, as lines NAME = VALUE below "
      "[default]. Holdfast asks no metadata service for an EC2 instance's role");
}

Headers encryption_headers(const Sources& sources) {
  const std::string key_id = sources.first_of({"HOLDFAST_S3_SSE_KMS_KEY_ID"});
  std::string kind = absl::AsciiStrToLower(sources.first_of({"HOLDFAST_S3_SSE"}));
  if (kind.empty() && key_id.empty()) return {};
  if (kind.empty()) kind = "aws:kms";
  if (kind != "aes256" && kind != "aws:kms" && kind != "aws:kms:dsse")
    throw BadValue("--s3-sse must be AES256, aws:kms or aws:kms:dsse");
  if (kind == "aes256" && !key_id.empty())
    throw BadValue("--s3-sse-kms-key-id needs --s3-sse aws:kms or aws:kms:dsse");
  Headers headers{{"x-amz-server-side-encryption", kind == "aes256" ? "AES256" : kind}};
  if (!key_id.empty()) headers["x-amz-server-side-encryption-aws-kms-key-id"] = key_id;
  return headers;
}

Headers customer_key_headers(const Sources& sources) {
  constexpr std::size_t kKeyBytes = 32;
  const std::string path = sources.first_of({"HOLDFAST_S3_SSE_C_KEY_FILE"});
  if (path.empty()) return {};
  // The errors don't quote `path`, in case the user gave the key itself instead of a file name.
  const auto bytes = read_small_file(path);
  if (!bytes) throw BadValue("--s3-sse-c-key-file: " + bytes.error());
  std::string key = *bytes;
  if (key.size() != kKeyBytes) absl::Base64Unescape(plain_text(*bytes).value_or(""), &key);
  if (key.size() != kKeyBytes)
    throw BadValue("--s3-sse-c-key-file: the file must have 32 bytes, or these in base64");
  return {{"x-amz-server-side-encryption-customer-algorithm", "AES256"},
          {"x-amz-server-side-encryption-customer-key", absl::Base64Escape(key)},
          {"x-amz-server-side-encryption-customer-key-md5", md5_in_base64(key)}};
}

}  // namespace

Settings::Settings(const Variables& variables) {
  const Sources sources(variables);
  s3_ = endpoint_for(sources, "s3");
  region = given_region(sources);
  if (region.empty()) region = "us-east-1";
  authorities_file = sources.first_of({"AWS_CA_BUNDLE", "ca_bundle"});
  credentials = choose_credentials(sources);
  encryption = encryption_headers(sources);
  customer_key = customer_key_headers(sources);
  if (!customer_key.empty() && !encryption.empty())
    throw BadValue("--s3-sse-c-key-file excludes --s3-sse and --s3-sse-kms-key-id");
  if (!customer_key.empty() && !s3_.has_tls)
    throw BadValue("--s3-sse-c-key-file needs an endpoint with https://, because the key is sent");

  const std::string style =
      absl::AsciiStrToLower(sources.first_of({"HOLDFAST_S3_ADDRESSING", "s3.addressing_style"}));
  if (style == "virtual") {
    addressing_ = Addressing::kVirtual;
  } else if (style.empty() || style == "auto") {
    if (given_endpoint(sources, "s3").empty()) addressing_ = Addressing::kVirtualIfPossible;
  } else if (style != "path") {
    throw BadValue("--s3-addressing must be path or virtual");
  }
}

// A bucket with a dot in its name is addressed by path by default, because the certificate for
// *.s3.REGION.amazonaws.com would not cover its host name.
Endpoint Settings::endpoint_of(const std::string& bucket) const {
  Endpoint endpoint = s3_;
  if (addressing_ == Addressing::kVirtual ||
      (addressing_ == Addressing::kVirtualIfPossible && fits_host_name(bucket))) {
    endpoint.address.host = bucket + "." + endpoint.address.host;
  } else {
    endpoint.path += "/" + bucket;
  }
  return endpoint;
}

}  // namespace holdfast::tools::bucket
