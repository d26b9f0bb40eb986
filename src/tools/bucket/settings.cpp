#include "tools/bucket/settings.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <ranges>

#include "base/text_file.hpp"
#include "tools/bucket/encodings.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools::bucket {
namespace {

using Section = std::map<std::string, std::string>;
using Sections = std::map<std::string, Section>;

std::string value_in(const Section& section, const std::string& name) {
  const auto found = section.find(name);
  return found == section.end() ? "" : std::string(without_edge_blanks(found->second));
}

// Parses an AWS INI file. The indented lines below "s3 =" get names such as "s3.endpoint_url".
Sections sections_in(const std::string& text) {
  Sections sections;
  std::string section, parent;
  std::size_t parent_indent = 0;
  for (const auto part : std::views::split(text, '\n')) {
    const std::size_t indent = std::string_view(part).find_first_not_of(" \t");
    const std::string_view line = without_edge_blanks(std::string_view(part));
    if (line.starts_with('[')) {
      section = without_edge_blanks(line.substr(1, line.find(']') - 1));
      std::erase(section, '"');
      absl::RemoveExtraAsciiWhitespace(&section);
      sections[section];
      parent.clear();
    }
    const std::size_t equals = line.find('=');
    if (equals == std::string_view::npos || std::string_view("[#;").contains(line[0])) continue;
    const std::string name =
        absl::AsciiStrToLower(std::string(without_edge_blanks(line.substr(0, equals))));
    if (indent <= parent_indent) parent.clear();
    sections[section][parent + name] = line.substr(equals + 1);
    if (!parent.empty() || equals + 1 < line.size()) continue;
    parent = name + ".";
    parent_indent = indent;
  }
  return sections;
}

// The environment variables, and the chosen profile in AWS's `config` and `credentials` files.
class Sources {
 public:
  explicit Sources(const Variables& variables) : variables_(variables) {
    const std::string chosen = first_of({"AWS_PROFILE", "AWS_DEFAULT_PROFILE"});
    const std::string name = chosen.empty() ? "default" : chosen;
    Sections config = read_file("AWS_CONFIG_FILE", "config");
    Sections credentials = read_file("AWS_SHARED_CREDENTIALS_FILE", "credentials");
    if (name != "default" && !credentials.contains(name) && !config.contains("profile " + name))
      throw BadValue("AWS_PROFILE: neither file of AWS has the profile " + shown(name));
    profile_ = credentials[name];
    profile_.merge(config["profile " + name]);
    if (name == "default") profile_.merge(config[name]);
    for (const auto& [key, value] : config["services " + value_in(profile_, "services")])
      profile_["services." + key] = value;
  }

  // Returns the first non-empty value. Upper-case names are environment variables, and the other
  // names are settings of the profile.
  std::string first_of(std::initializer_list<std::string> names) const {
    for (const std::string& name : names) {
      std::string value = value_in(absl::ascii_isupper(name[0]) ? variables_ : profile_, name);
      if (std::ranges::any_of(value, absl::ascii_iscntrl))
        throw BadValue(name + " contains a line break or another control character");
      if (!value.empty()) return value;
    }
    return {};
  }
  bool is_on(std::initializer_list<std::string> names) const {
    return absl::AsciiStrToLower(first_of(names)) == "true";
  }

 private:
  Sections read_file(const std::string& variable, const std::string& usual_name) const {
    const std::string home = first_of({"HOME"});
    std::string path = first_of({variable});
    if (path.empty() && home.empty()) return {};
    const bool is_named = !path.empty();
    if (!is_named) path = home + "/.aws/" + usual_name;
    if (path.starts_with("~/")) path.replace(0, 1, home);
    std::error_code error;
    if (!std::filesystem::exists(path, error) && (!error || !is_named)) return {};
    const auto bytes = read_small_file(path);
    if (!bytes) throw Failure(path + ": " + bytes.error());
    return sections_in(plain_text(*bytes));
  }

  const Variables& variables_;
  Section profile_;
};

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
  Credentials keys{sources.first_of({names.key_id}), sources.first_of({names.secret}),
                   sources.first_of({names.token})};
  if (keys.key_id.empty() && keys.secret.empty()) return std::nullopt;
  if (keys.key_id.empty() || keys.secret.empty())
    throw BadValue(fmt::format("{} and {} must both be set", names.key_id, names.secret));
  return keys;
}

void choose_credentials(const Sources& sources, Settings& settings) {
  auto keys = keys_in(sources, {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"});
  const std::string token_file =
      sources.first_of({"AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file"});
  if (!keys && !token_file.empty()) {
    const std::string session = sources.first_of({"AWS_ROLE_SESSION_NAME", "role_session_name"});
    settings.web_identity = {token_file, sources.first_of({"AWS_ROLE_ARN", "role_arn"}),
                             session.empty() ? "holdfast" : session, endpoint_for(sources, "sts")};
    return;
  }
  // Fall back to the profile's access keys, unless the profile names a role. In that case the
  // bucket is meant to be accessed as that role, and not with these keys.
  if (!keys && sources.first_of({"role_arn"}).empty())
    keys = keys_in(sources, {"aws_access_key_id", "aws_secret_access_key", "aws_session_token"});
  if (!keys) {
    throw BadValue(
        "there are no credentials for the bucket. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
        "or AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN, or put keys into ~/.aws/credentials. "
        "Holdfast asks no metadata service, and knows neither SSO, source_profile nor "
        "credential_process; `aws configure export-credentials --format env` gives their keys");
  }
  settings.keys = *keys;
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
  if (key.size() != kKeyBytes) absl::Base64Unescape(std::string(without_edge_blanks(*bytes)), &key);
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
  choose_credentials(sources, *this);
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
