#include "tools/bucket/credential_fetcher.hpp"

#include <absl/strings/ascii.h>
#include <absl/time/time.h>
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <expected>
#include <utility>

#include "base/overload.hpp"
#include "base/patience.hpp"
#include "base/text_file.hpp"
#include "tools/common/child_program.hpp"

namespace holdfast::tools::bucket {
namespace {

// A line break in a header's value would begin another header.
bool fits_header(std::string_view value) {
  return std::ranges::none_of(value, absl::ascii_iscntrl);
}

// Returns the time until an ISO 8601 time, but at most 12 hours. A time without a zone is in UTC.
std::optional<Duration> lifetime_until(const std::string& expiration, std::uint64_t unix_ms) {
  const absl::Duration longest = absl::Hours(12);
  for (const char* format :
       {"%Y-%m-%d%ET%H:%M:%E*S%Ez", "%Y-%m-%d %H:%M:%E*S%Ez", "%Y-%m-%d%ET%H:%M:%E*S"}) {
    absl::Time expiry;
    if (!absl::ParseTime(format, expiration, &expiry, nullptr)) continue;
    const absl::Duration left = expiry - absl::UnixEpoch() - absl::Milliseconds(unix_ms);
    return absl::ToChronoMicroseconds(std::clamp(left, absl::ZeroDuration(), longest));
  }
  return std::nullopt;
}

std::string text_member(const boost::json::object& object, const char* name) {
  const boost::json::value* value = object.if_contains(name);
  if (value == nullptr || value->is_null()) return {};
  if (!value->is_string()) return boost::json::serialize(*value);
  return std::string(without_edge_blanks(value->get_string()));
}

enum class GrantFormat : std::uint8_t { kProcess, kContainer };

// An error says what is wrong without quoting the document, which may contain secrets.
std::expected<Grant, std::string> grant_in(std::string_view json, GrantFormat format,
                                           std::uint64_t unix_ms) {
  boost::system::error_code error;
  const boost::json::value document = boost::json::parse(plain_text(json).value_or(""), error);
  if (error || !document.is_object()) return std::unexpected("no valid JSON object");
  const auto member = [&](const char* name) { return text_member(document.get_object(), name); };
  const bool is_process = format == GrantFormat::kProcess;
  if (is_process && member("Version") != "1") return std::unexpected("JSON without \"Version\": 1");
  const Credentials given{member("AccessKeyId"), member("SecretAccessKey"),
                          member(is_process ? "SessionToken" : "Token")};
  if (given.key_id.empty()) return std::unexpected("no AccessKeyId");
  if (given.secret.empty()) return std::unexpected("no SecretAccessKey");
  if (!fits_header(given.key_id + given.token))
    return std::unexpected("credentials with a line break or another control character");
  const std::string expiration = member("Expiration");
  if (expiration.empty()) return Grant{given};
  const auto lifetime = lifetime_until(expiration, unix_ms);
  if (!lifetime) return std::unexpected("an Expiration that is not like 2030-01-31T12:00:00Z");
  if (*lifetime == Duration())
    return std::unexpected("credentials that expired at " + expiration +
                           ", by this machine's clock");
  return Grant{given, lifetime};
}

// Returns ": " and a source's own error message. A message that seems to have credentials in it, as
// the trace of a shell script does, is left out.
std::string explanation_from(std::string_view output) {
  std::string text = plain_text(output).value_or("");
  absl::RemoveExtraAsciiWhitespace(&text);
  std::ranges::replace(text, '\n', ' ');
  std::string folded = absl::AsciiStrToLower(text);
  std::erase(folded, '_');
  for (const char* name : {"secretaccesskey", "secretkey", "secret=", "sessiontoken", "token="}) {
    if (folded.contains(name)) return "; its message is not shown, because it may contain a secret";
  }
  return text.empty() ? "" : ": " + text;
}

}  // namespace

CredentialFetcher::CredentialFetcher(Environment& environment, Exchange exchange,
                                     std::function<void()> while_waiting)
    : environment_(environment),
      exchange_(std::move(exchange)),
      while_waiting_(std::move(while_waiting)) {}

Grant CredentialFetcher::fetch(const CredentialSource& source, Duration time_max) {
  Grant grant = std::visit(
      Overload{[](const Credentials& keys) { return Grant{keys}; },
               [&](const WebIdentity& identity) { return ask_sts(identity, time_max); },
               [&](const CredentialProcess& process) { return run_process(process, time_max); },
               [&](const ContainerAgent& agent) { return ask_container(agent, time_max); }},
      source);
  has_succeeded_ = true;
  return grant;
}

Grant CredentialFetcher::ask_sts(const WebIdentity& identity, Duration time_max) {
  token_ = read_token(identity.token_file, "web identity token");
  Request form{.method = "POST",
               .query = {{"Action", "AssumeRoleWithWebIdentity"},
                         {"RoleSessionName", identity.session_name},
                         {"Version", "2011-06-15"},
                         {"WebIdentityToken", token_}}};
  if (!identity.role.empty()) form.query["RoleArn"] = identity.role;
  const std::string body = form.query_text();
  const Request request{.method = "POST",
                        .path = identity.sts.path + "/",
                        .headers = {{"content-type", "application/x-www-form-urlencoded"},
                                    {"host", identity.sts.host_header()}},
                        .body = body};
  const Answer answer = exchange_(identity.sts, request, time_max);
  if (answer.is_foreign || !answer.error.empty()) {
    throw NoCredentials(fmt::format("{} answers {}{}", identity.sts.url(), answer.description(),
                                    answer.advice(request, {})),
                        answer.is_outage(has_succeeded_));
  }
  const Credentials given{answer.xml.text_of("AccessKeyId"), answer.xml.text_of("SecretAccessKey"),
                          answer.xml.text_of("SessionToken")};
  const auto lifetime = lifetime_until(answer.xml.text_of("Expiration"), environment_.unix_ms());
  if (given.secret.empty() || !fits_header(given.key_id + given.token) || !lifetime)
    throw NoCredentials(identity.sts.url() + " gives no credentials for the web identity", true);
  return {given, lifetime};
}

// Messages leave out the URL's path, because in ECS the path alone gives access to the credentials.
Grant CredentialFetcher::ask_container(const ContainerAgent& agent, Duration time_max) {
  const std::string subject = "the container's credentials endpoint ";
  token_ = agent.token_file.empty()
               ? agent.token
               : read_token(agent.token_file, "container's authorization token");
  if (!fits_header(token_))
    fail("the container's authorization token contains a line break or another control character");
  Request request{
      .method = "GET",
      .path = agent.target,
      .headers = {{"accept", "application/json"}, {"host", agent.server.host_header()}}};
  if (!token_.empty()) request.headers["authorization"] = token_;
  Answer answer;
  try {
    answer = exchange_(agent.server, request, time_max);
  } catch (const Unanswered& lost) {
    throw Unanswered(subject + lost.what());
  }
  if (!answer.is_success()) {
    throw NoCredentials(
        fmt::format(
            "{}{} answers with status {}{}", subject, agent.server.url(), answer.status,
            answer.is_redirect() ? ". Redirects are not followed" : explanation_from(answer.body)),
        has_succeeded_ || answer.is_transient());
  }
  const auto grant = grant_in(answer.body, GrantFormat::kContainer, environment_.unix_ms());
  if (!grant) fail(subject + agent.server.url() + " gives " + grant.error());
  return *grant;
}

// Messages leave out the arguments, which may be secret. They are part of the first word if the
// whole command stands in quotes.
Grant CredentialFetcher::run_process(const CredentialProcess& process, Duration time_max) {
  const std::string& program = process.words.front();
  const std::size_t end = program.find_first_of(" =");
  const std::string subject = fmt::format("credential_process ({}{}) ", program.substr(0, end),
                                          end < program.size() ? "…" : "");
  const auto output = output_of_program(process.words, stretched(time_max), while_waiting_);
  if (!output) {
    const ProgramFailure& failure = output.error();
    const bool expects_shell = !failure.has_started && path_encoded(program) != program;
    const bool expects_home = !failure.has_started && program.starts_with('~');
    fail(subject + failure.cause +
         (expects_shell || expects_home
              ? ". No shell runs it: give the full path, with plain blanks between the words and "
                "plain quotes only around single words"
              : explanation_from(failure.error_output)));
  }
  const auto grant = grant_in(*output, GrantFormat::kProcess, environment_.unix_ms());
  if (!grant) fail(subject + "gives " + grant.error());
  return *grant;
}

std::string CredentialFetcher::read_token(const std::string& path, const std::string& kind) const {
  const auto text = read_small_file(path).and_then(plain_text);
  if (!text) fail(fmt::format("can't read the file of the {}: {}", kind, text.error()));
  std::string token(without_edge_blanks(*text));
  if (token.empty()) fail(fmt::format("the file of the {} is empty", kind));
  return token;
}

// A source that has never worked is probably set up wrongly. One that has worked may recover.
void CredentialFetcher::fail(const std::string& text) const {
  throw NoCredentials(text, has_succeeded_);
}

}  // namespace holdfast::tools::bucket
