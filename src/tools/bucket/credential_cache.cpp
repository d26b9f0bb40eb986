#include "tools/bucket/credential_cache.hpp"

#include <absl/strings/str_replace.h>

#include <algorithm>
#include <utility>

namespace holdfast::tools::bucket {
namespace {

using namespace std::chrono_literals;

constexpr Duration kRenewalTime = 30s;
constexpr Duration kEarlyRenewalTime = 10s;
constexpr Duration kRenewalPauseMin = 1s;
constexpr Duration kFailedRenewalPause = 1min;
constexpr Duration kKeyFilesInterval = 5min;

}  // namespace

CredentialCache::CredentialCache(Environment& environment, const Settings& settings,
                                 CredentialFetcher fetcher)
    : environment_(environment), settings_(settings), fetcher_(std::move(fetcher)) {}

void CredentialCache::keep_fresh(Duration patience) {
  const Instant now = environment_.now();
  if (now < renewal_due_) return;
  if (now >= valid_until_) return renew();
  try {
    const Duration spare =
        std::chrono::ceil<std::chrono::seconds>(std::min(patience, valid_until_ - now) / 3);
    renew_within(std::min(spare, kEarlyRenewalTime));
  } catch (const Interrupted&) {
    throw;
  } catch (const Failure& failure) {
    if (environment_.now() >= valid_until_) throw;
    environment_.notice("can't renew the credentials for the bucket yet: " +
                        redacted(failure.what()));
    schedule_renewal(kFailedRenewalPause);
  }
}

void CredentialCache::renew() {
  renew_within(kRenewalTime);
}

// The settings are read again, because Kubernetes and other programs rotate the keys in the files.
void CredentialCache::renew_within(Duration time_max) {
  const CredentialSource source = Settings(environment_.variables).credentials;
  const bool is_keys = std::holds_alternative<Credentials>(source);
  // A half-written file must not make the session fall back to another identity.
  const bool is_fallback = !is_keys && !std::holds_alternative<WebIdentity>(source);
  if (is_fallback && source.index() != settings_.credentials.index())
    throw NoCredentials(
        "the profile no longer has the kind of credentials that it had at the start", false);
  Grant grant = fetcher_.fetch(source, time_max);
  current_ = std::move(grant.credentials);
  valid_until_ = grant.lifetime ? environment_.now() + *grant.lifetime : Instant::max();
  schedule_renewal(is_keys ? kKeyFilesInterval : Duration::max());
}

// The next attempt comes when half of the remaining lifetime has passed. The pause has a minimum,
// because a source with a cache returns the same credentials until they are about to expire.
void CredentialCache::schedule_renewal(Duration pause_max) {
  const Instant now = environment_.now();
  const Duration pause = std::clamp((valid_until_ - now) / 2, kRenewalPauseMin, pause_max);
  renewal_due_ = std::min(now + pause, valid_until_);
}

std::string CredentialCache::redacted(std::string text) const {
  constexpr std::size_t kShownBytesMax = 800;
  const auto key = settings_.customer_key.find("x-amz-server-side-encryption-customer-key");
  for (const std::string& secret : {current_.secret, current_.token, fetcher_.token(),
                                    key == settings_.customer_key.end() ? "" : key->second}) {
    if (secret.empty()) continue;
    absl::StrReplaceAll({{secret, "…"}, {uri_encoded(secret), "…"}}, &text);
  }
  // The end is kept, because it has our advice or the last line of a stack trace.
  if (text.size() > kShownBytesMax)
    text.replace(kShownBytesMax / 2, text.size() - kShownBytesMax, "…");
  return text;
}

}  // namespace holdfast::tools::bucket
