#include "tools/bucket/session.hpp"

#include <absl/strings/str_replace.h>
#include <absl/time/time.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/patience.hpp"
#include "base/text_file.hpp"
#include "base/version.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools::bucket {
namespace {

using namespace std::chrono_literals;

constexpr Duration kBackoffMin = 25ms;
constexpr Duration kBackoffMax = 4s;
// An endpoint that has never answered is retried only this long, because it is probably wrong.
constexpr Duration kFirstAnswerTime = 10s;
constexpr Duration kFinishTime = 5s;
// How long a request that the server has refused may be retried. Retrying can help, because a
// starting S3 server may not have loaded its users and buckets yet.
constexpr Duration kRefusalTime = 30s;
constexpr Duration kQuietTime = 2s;  // shorter outages are not reported
constexpr Duration kRemindInterval = 1min;
constexpr Duration kRenewalInterval = 5min;
constexpr Duration kStsSilenceMax = 20s;

}  // namespace

Session::Session(Environment& environment)
    : environment_(environment),
      settings_(environment.variables),
      http_(environment, [this] { while_waiting(); }) {}

Answer Session::call(const Call& call) {
  effort_ = {.what = fmt::format("can't {} {}", call.action, call.path.url()),
             .begun_at = environment_.now(),
             .is_cleanup = call.is_cleanup};
  std::optional<Instant> mentioned_at;
  bool was_refused = false;
  for (Duration backoff{};; backoff = std::clamp(2 * backoff, kBackoffMin, kBackoffMax)) {
    Answer answer;
    const Verdict verdict = attempt(call, answer);
    if (verdict == Verdict::kDone) {
      if (mentioned_at) environment_.notice("the bucket answers again");
      has_written_ = has_written_ || (call.request.method == "PUT" && answer.error.empty());
      answer.was_repeated = backoff != Duration();
      return answer;
    }
    if (!is_worth_repeating(verdict, was_refused)) give_up();
    if (verdict == Verdict::kRefused) {
      was_refused = true;
      renewal_due_ = valid_until_ = {};  // reload the credentials, in case they were rotated
    }
    const Instant now = environment_.now();
    if (now >= (mentioned_at ? *mentioned_at + kRemindInterval : effort_.begun_at + kQuietTime)) {
      environment_.notice(fmt::format("{}: {}; trying again", effort_.what, effort_.trouble));
      mentioned_at = now;
    }
    const auto jitter = static_cast<std::int64_t>(environment_.random() % 1000);
    for (const Instant end = now + backoff / 2 + backoff * jitter / 2000; environment_.now() < end;
         check_patience())
      environment_.sleep(end - environment_.now());
  }
}

bool Session::is_worth_repeating(Verdict verdict, bool was_refused) const {
  const Duration waited = environment_.now() - effort_.begun_at;
  if (effort_.is_cleanup || verdict == Verdict::kHopeless) return false;
  if (verdict == Verdict::kRefused) {
    return (has_answered_ && !was_refused) ||
           (has_written_ && patience.is_stopping && waited < kRefusalTime);
  }
  if (patience.is_stopping) return true;
  return waited < (has_answered_ ? patience.limit : std::min(patience.limit, kFirstAnswerTime));
}

void Session::check_patience() {
  const Duration waited = environment_.now() - effort_.begun_at;
  bool is_ending = effort_.is_cleanup || (patience.is_stopping && patience.is_stopping());
  try {
    environment_.stop_if_interrupted();
  } catch (const Interrupted&) {
    if (!effort_.is_cleanup && !patience.is_stopping) throw;
    is_ending = true;
  }
  if (is_ending && !effort_.ending_since) effort_.ending_since = environment_.now();
  if (is_ending && environment_.now() - *effort_.ending_since > stretched(kFinishTime)) give_up();
  if (patience.is_stopping && waited > patience.limit) give_up();
}

// Called regularly during an HTTP exchange. An exiting tool has only a few seconds left for the
// request. So it abandons a hanging attempt early, while there is still time for a retry.
void Session::while_waiting() {
  check_patience();
  if (effort_.ending_since && environment_.now() - effort_.attempted_at > stretched(kFinishTime))
    throw Unanswered("no answer");
}

void Session::give_up() const {
  throw Trouble(effort_.what + ": " + effort_.trouble);
}

Session::Verdict Session::attempt(const Call& call, Answer& answer) {
  effort_.attempted_at = environment_.now();
  try {
    if (const Verdict verdict = keep_credentials_fresh(); verdict != Verdict::kDone) return verdict;
    const Endpoint endpoint = settings_.endpoint_of(call.path.bucket);
    Request request = call.request;
    request.path = endpoint.path;
    if (!request.query.contains("list-type")) request.path += "/" + uri_encoded(call.path.key, "/");
    if (request.path.empty()) request.path = "/";
    request.headers["host"] = endpoint.host_header();
    // Buckets with Object Lock require Content-MD5.
    if (request.method == "PUT") request.headers["content-md5"] = md5_in_base64(request.body);
    sign(request, credentials_, settings_.region, environment_.unix_ms());
    request.headers["user-agent"] = "holdfast/" + version_number();
    answer = exchange(endpoint, request, call.silence_max);
    const bool is_expected = std::ranges::count(call.expected, answer.error) > 0;
    const Verdict verdict = is_expected ? Verdict::kDone : judge(endpoint, request, answer);
    has_answered_ = has_answered_ || verdict == Verdict::kDone || answer.is_transient();
    if (verdict != Verdict::kDone || is_expected || !call.is_whole || call.is_whole(answer))
      return verdict;
    effort_.trouble = endpoint.url() + " gives an answer that is cut off, or is not of S3";
    return Verdict::kPassing;
  } catch (const Unanswered& lost) {
    effort_.trouble = lost.what();
    if (!effort_.trouble.contains("certificate")) return Verdict::kPassing;
    effort_.trouble += ". --s3-ca-file or AWS_CA_BUNDLE names the authorities to trust";
    return Verdict::kRefused;
  }
}

Answer Session::exchange(const Endpoint& endpoint, const Request& request, Duration silence_max) {
  if (endpoint.has_tls && !tls_) {
    auto context = tls::Context::from_files({.authorities = settings_.authorities_file},
                                            tls::Demand::kRequired);
    if (!context) throw Trouble(context.error());
    tls_ = std::move(*context);
  }
  try {
    return Answer::to(request, http_.exchange(endpoint, endpoint.has_tls ? &*tls_ : nullptr,
                                              request, stretched(silence_max)));
  } catch (const Unanswered& lost) {
    throw Unanswered(fmt::format("{}: {}", endpoint.url(), lost.what()));
  }
}

Session::Verdict Session::judge(const Endpoint& endpoint, const Request& request,
                                const Answer& answer) {
  constexpr std::size_t kShownBytesMax = 600;
  if (answer.error.empty() && !answer.is_foreign) return Verdict::kDone;
  const auto shortened = [this](const std::string& text) {
    return without_secrets(text).substr(0, kShownBytesMax);
  };
  effort_.trouble = fmt::format("{} answers {}{}", endpoint.url(), shortened(answer.description()),
                                shortened(answer.advice(request, settings_.region)));
  if (answer.status == status::kTooLarge) return Verdict::kHopeless;
  // A redirect at the start means a wrong endpoint. Later, it may lead to a maintenance page.
  if (answer.is_redirect() && !has_answered_) return Verdict::kRefused;
  return answer.is_foreign || answer.is_transient() ? Verdict::kPassing : Verdict::kRefused;
}

// Renews the credentials when that is due. A failure is tolerated while the old ones are valid,
// because AWS's token service (STS) may be down briefly, or a credentials file may be half written.
Session::Verdict Session::keep_credentials_fresh() {
  if (environment_.now() < renewal_due_) return Verdict::kDone;
  if (environment_.now() >= valid_until_) return renew_credentials();
  try {
    if (renew_credentials() == Verdict::kDone) return Verdict::kDone;
  } catch (const Interrupted&) {
    throw;
  } catch (const Failure& failure) {
    effort_.trouble = failure.what();
  }
  environment_.notice("can't renew the credentials for the bucket yet: " + effort_.trouble);
  renewal_due_ = std::min(environment_.now() + kRemindInterval, valid_until_);
  return Verdict::kDone;
}

// Gets new credentials. Rereads the credentials and token files, because Kubernetes and other
// programs rotate them.
Session::Verdict Session::renew_credentials() {
  const Settings fresh(environment_.variables);
  if (!fresh.web_identity) {
    credentials_ = fresh.keys;
    valid_until_ = Instant::max();
    renewal_due_ = environment_.now() + kRenewalInterval;
    return Verdict::kDone;
  }
  const WebIdentity& identity = *fresh.web_identity;
  const auto token = read_small_file(identity.token_file);
  if (!token) throw Trouble("can't read the file of the web identity token: " + token.error());
  web_token_ = without_edge_blanks(*token);
  Request form{.method = "POST",
               .query = {{"Action", "AssumeRoleWithWebIdentity"},
                         {"RoleSessionName", identity.session_name},
                         {"Version", "2011-06-15"},
                         {"WebIdentityToken", web_token_}}};
  if (!identity.role.empty()) form.query["RoleArn"] = identity.role;
  const std::string body = form.query_text();
  const Answer answer = exchange(identity.sts,
                                 {.method = "POST",
                                  .path = identity.sts.path + "/",
                                  .headers = {{"content-type", "application/x-www-form-urlencoded"},
                                              {"host", identity.sts.host_header()}},
                                  .body = body},
                                 kStsSilenceMax);
  if (const Verdict verdict = judge(identity.sts, form, answer); verdict != Verdict::kDone)
    return verdict;
  const Credentials given{answer.xml.text_of("AccessKeyId"), answer.xml.text_of("SecretAccessKey"),
                          answer.xml.text_of("SessionToken")};
  absl::Time expiry;
  if (given.secret.empty() ||
      (given.key_id + given.token).find_first_of("\r\n") != std::string::npos ||
      !absl::ParseTime(absl::RFC3339_full, answer.xml.text_of("Expiration"), &expiry, nullptr)) {
    effort_.trouble = identity.sts.url() + " gives no credentials for the web identity";
    return Verdict::kPassing;
  }
  credentials_ = given;
  const absl::Duration left =
      expiry - absl::UnixEpoch() - absl::Milliseconds(environment_.unix_ms());
  const Duration life = absl::ToChronoMicroseconds(std::min(left, absl::Hours(12)));
  valid_until_ = environment_.now() + life;
  renewal_due_ = environment_.now() + life / 2;
  return Verdict::kDone;
}

// Redacts the secrets in `text`. They can appear there if a server's error quotes the request.
std::string Session::without_secrets(std::string text) const {
  const auto key = settings_.customer_key.find("x-amz-server-side-encryption-customer-key");
  for (const std::string& secret : {credentials_.secret, credentials_.token, web_token_,
                                    key == settings_.customer_key.end() ? "" : key->second}) {
    if (secret.empty()) continue;
    absl::StrReplaceAll({{secret, "…"}, {uri_encoded(secret), "…"}}, &text);
  }
  return text;
}

}  // namespace holdfast::tools::bucket
