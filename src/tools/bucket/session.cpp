#include "tools/bucket/session.hpp"

#include <absl/cleanup/cleanup.h>
#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/patience.hpp"
#include "base/version.hpp"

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

// Points out characters that were probably copied along with the keys that a server has rejected.
std::string remark_on_keys(const Answer& answer, const Credentials& keys) {
  const bool rejects_keys =
      answer.error == "InvalidAccessKeyId" || answer.error == "InvalidToken" ||
      answer.error == "SignatureDoesNotMatch" || answer.error == "AuthorizationHeaderMalformed";
  const auto is_odd = [](char c) { return !absl::ascii_isgraph(c) || c == '"' || c == '\''; };
  if (!rejects_keys || std::ranges::none_of(keys.key_id + keys.secret + keys.token, is_odd))
    return {};
  return ". The credentials contain a quote, a blank or a character that is not ASCII";
}

}  // namespace

Session::Session(Environment& environment)
    : environment_(environment),
      settings_(environment.variables),
      http_(environment, [this] { while_waiting(); }),
      credentials_(environment, settings_,
                   CredentialFetcher(environment, std::bind_front(&Session::exchange, this),
                                     [this] { while_waiting(); })) {}

Answer Session::call(const Call& call) {
  effort_ = {.what = fmt::format("can't {} {}", call.action, call.path.url()),
             .begun_at = environment_.now(),
             .is_cleanup = call.is_cleanup,
             .work_time = call.silence_max - Call::kUsualSilenceMax};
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
    if (!patience.waits_for_room && call.request.method != "GET" && answer.is_full())
      throw Full(effort_.what + ": " + effort_.trouble);
    if (!is_worth_repeating(verdict, was_refused)) give_up();
    if (verdict == Verdict::kRefused) {
      was_refused = true;
      effort_.needs_new_credentials = true;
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
  // A request that is sent again and again moves bytes, but makes no progress.
  if (http_.take_moved() && effort_.attempts <= 2) environment_.note_progress(effort_.work_time);
  check_patience();
  if (effort_.ending_since && environment_.now() - effort_.attempted_at > stretched(kFinishTime))
    throw Unanswered("no answer");
}

void Session::give_up() const {
  throw Trouble(effort_.what + ": " + effort_.trouble +
                (effort_.is_awaiting_credentials ? " (while waiting for credentials)" : ""));
}

Session::Verdict Session::attempt(const Call& call, Answer& answer) {
  effort_.attempted_at = environment_.now();
  ++effort_.attempts;
  try {
    prepare_credentials();
    const Endpoint endpoint = settings_.endpoint_of(call.path.bucket);
    answer = sign_and_send(endpoint, call);
    const bool is_expected = std::ranges::count(call.expected, answer.error) > 0;
    const Verdict verdict = is_expected ? Verdict::kDone : judge(endpoint, call.request, answer);
    has_answered_ = has_answered_ || verdict == Verdict::kDone || answer.is_transient();
    if (verdict != Verdict::kDone || is_expected || !call.is_whole || call.is_whole(answer))
      return verdict;
    effort_.trouble = endpoint.url() + " gives an answer that is cut off, or is not of S3";
    return Verdict::kPassing;
  } catch (const NoCredentials& failure) {
    effort_.trouble = credentials_.redacted(failure.what());
    return failure.is_transient ? Verdict::kPassing : Verdict::kRefused;
  } catch (const Unanswered& lost) {
    effort_.trouble = lost.what();
    if (!effort_.trouble.contains("certificate")) return Verdict::kPassing;
    effort_.trouble += ". --s3-ca-file or AWS_CA_BUNDLE names the authorities to trust";
    return Verdict::kRefused;
  }
}

void Session::prepare_credentials() {
  effort_.is_awaiting_credentials = true;
  const absl::Cleanup at_end = [this] { effort_.is_awaiting_credentials = false; };
  if (effort_.needs_new_credentials) {
    credentials_.renew();
    effort_.needs_new_credentials = false;
  } else {
    credentials_.keep_fresh(patience.limit);
  }
}

Answer Session::sign_and_send(const Endpoint& endpoint, const Call& call) {
  Request request = call.request;
  request.path = endpoint.path;
  if (!request.query.contains("list-type")) request.path += "/" + path_encoded(call.path.key);
  if (request.path.empty()) request.path = "/";
  request.headers["host"] = endpoint.host_header();
  // Buckets with Object Lock require Content-MD5.
  if (request.method == "PUT") request.headers["content-md5"] = md5_in_base64(request.body);
  sign(request, credentials_.current(), settings_.region, environment_.unix_ms());
  request.headers["user-agent"] = "holdfast/" + version_number();
  return exchange(endpoint, request, call.silence_max);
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
  if (answer.error.empty() && !answer.is_foreign) return Verdict::kDone;
  effort_.trouble = fmt::format(
      "{} answers {}{}", endpoint.url(),
      credentials_.redacted(answer.description() + answer.advice(request, settings_.region)),
      remark_on_keys(answer, credentials_.current()));
  if (answer.status == status::kTooLarge) return Verdict::kHopeless;
  return answer.is_outage(has_answered_) ? Verdict::kPassing : Verdict::kRefused;
}

}  // namespace holdfast::tools::bucket
