#pragma once

#include <functional>
#include <optional>
#include <string>

#include "tools/bucket/answer.hpp"
#include "tools/bucket/settings.hpp"

namespace holdfast::tools::bucket {

// A source has given no credentials. The message may quote secrets that were known before.
struct NoCredentials : Trouble {
  NoCredentials(const std::string& text, bool may_pass) : Trouble(text), is_transient(may_pass) {}
  bool is_transient;
};

struct Grant {
  Credentials credentials;
  std::optional<Duration> lifetime = {};  // counts from now; empty if they don't expire
};

// Gets credentials from each kind of CredentialSource.
class CredentialFetcher {
 public:
  using Exchange = std::function<Answer(const Endpoint&, const Request&, Duration silence_max)>;

  // `while_waiting` is called several times a second while a program runs, and may throw.
  CredentialFetcher(Environment& environment, Exchange exchange,
                    std::function<void()> while_waiting);

  // Makes one attempt. Throws NoCredentials or Unanswered.
  Grant fetch(const CredentialSource& source, Duration time_max);
  // Returns the secret token that the last attempt has presented to a server.
  const std::string& token() const { return token_; }

 private:
  Grant ask_sts(const WebIdentity& identity, Duration time_max);
  Grant ask_container(const ContainerAgent& agent, Duration time_max);
  Grant run_process(const CredentialProcess& process, Duration time_max);
  std::string read_token(const std::string& path, const std::string& kind) const;
  [[noreturn]] void fail(const std::string& text) const;

  Environment& environment_;
  Exchange exchange_;
  std::function<void()> while_waiting_;
  std::string token_;
  bool has_succeeded_ = false;
};

}  // namespace holdfast::tools::bucket
