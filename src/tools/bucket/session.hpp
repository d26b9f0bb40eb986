#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tools/bucket/answer.hpp"
#include "tools/bucket/credential_cache.hpp"
#include "tools/bucket/settings.hpp"

namespace holdfast::tools::bucket {

struct Call {
  static constexpr Duration kUsualSilenceMax = std::chrono::seconds(20);

  std::string action;  // a verb for error messages, such as "write"
  Path path;
  Request request;  // Session fills in request.path
  // Error codes that are returned to the caller. Other errors are retried or thrown.
  std::vector<std::string_view> expected = {};
  // Checks that a successful response is complete. If it returns false, the request is retried.
  std::function<bool(const Answer&)> is_whole = {};
  Duration silence_max = kUsualSilenceMax;
  // A cleanup call is attempted exactly once, even after an interruption.
  bool is_cleanup = false;
};

// Limits the time for which a failing request is retried.
struct Patience {
  Duration limit = std::chrono::minutes(2);
  // An optional callback that says whether the tool is shutting down. Setting it has two effects:
  // - When it returns true or the tool is interrupted, a request gets a few seconds to finish.
  // - Even an endpoint that has never answered is retried for the full `limit`.
  std::function<bool()> is_stopping = {};
  // If this is false, a write to a full bucket throws Full at once, so the caller can make room.
  bool waits_for_room = true;
};

// Signs requests with fresh credentials, and retries after transient failures. It may be used by
// only one task. Errors are thrown as Trouble, and contain no secrets.
class Session {
 public:
  // Throws Failure if a setting is wrong or missing.
  explicit Session(Environment& environment);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  Environment& environment() { return environment_; }
  const Settings& settings() const { return settings_; }
  Answer call(const Call& call);

  Patience patience;

 private:
  // The state of the current call, across its retries.
  struct Effort {
    std::string what;  // the start of error messages, such as "can't write s3://…"
    Instant begun_at;
    std::string trouble = "no answer";  // why the last attempt failed
    bool is_cleanup = false;
    Duration work_time = {};  // how much longer than usual the server may need to answer
    int attempts = 0;
    Instant attempted_at = {};
    std::optional<Instant> ending_since = {};  // set once the tool is about to exit
    // A refusal sets this, in case the credentials were rotated or revoked.
    bool needs_new_credentials = false;
    bool is_awaiting_credentials = false;
  };
  enum class Verdict : std::uint8_t { kDone, kPassing, kRefused, kHopeless };

  void while_waiting();
  Verdict attempt(const Call& call, Answer& answer);
  void prepare_credentials();
  Answer sign_and_send(const Endpoint& endpoint, const Call& call);
  Answer exchange(const Endpoint& endpoint, const Request& request, Duration silence_max);
  Verdict judge(const Endpoint& endpoint, const Request& request, const Answer& answer);
  bool is_worth_repeating(Verdict verdict, bool was_refused) const;
  void check_patience();
  [[noreturn]] void give_up() const;

  Environment& environment_;
  Settings settings_;
  std::optional<tls::Context> tls_;
  HttpClient http_;
  CredentialCache credentials_;
  Effort effort_;
  bool has_answered_ = false;
  bool has_written_ = false;
};

}  // namespace holdfast::tools::bucket
