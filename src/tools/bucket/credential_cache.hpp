#pragma once

#include <string>

#include "tools/bucket/credential_fetcher.hpp"

namespace holdfast::tools::bucket {

// Holds the credentials of a Session, and decides when to renew them.
class CredentialCache {
 public:
  // `settings` are those from the start of the session, and must outlive the cache.
  CredentialCache(Environment& environment, const Settings& settings, CredentialFetcher fetcher);

  const Credentials& current() const { return current_; }
  // Renews the credentials if that is due. While the old ones are valid, a failure is only
  // reported, and the attempt takes only a part of `patience`. Otherwise this works like renew().
  void keep_fresh(Duration patience);
  // Gets new credentials. Throws NoCredentials, Unanswered, or Failure for a wrong setting.
  void renew();

  // Shortens a text from a server or a program, and redacts the secrets that it may quote.
  std::string redacted(std::string text) const;

 private:
  void renew_within(Duration time_max);
  void schedule_renewal(Duration pause_max);

  Environment& environment_;
  const Settings& settings_;
  CredentialFetcher fetcher_;
  Credentials current_;
  Instant renewal_due_;
  Instant valid_until_;
};

}  // namespace holdfast::tools::bucket
