#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "frontend/node_services.hpp"
#include "frontend/settings.hpp"

namespace holdfast::node {

// A client of the HTTP port.
struct HttpUser {
  std::string address;                                                  // HOST:PORT
  std::optional<std::pair<std::string, std::string>> credentials = {};  // user and password
  std::optional<std::string> certificate_name = {};                     // see Node::accept()
  bool needs_password = false;  // may not be a user that has none
};

struct SlowlogView {
  enum class Verdict : std::uint8_t { kAllowed, kNeedsLogin, kForbidden };

  Verdict verdict = Verdict::kNeedsLogin;
  Duration delay = {};  // the visitor must not learn the verdict earlier; see LoginDelays
  std::vector<frontend::SlowLog::Entry> entries = {};  // the newest ones
};

// Shows the slow log to a visitor who could log in on the port for clients and run SLOWLOG GET.
SlowlogView show_slow_commands(Instant now, const HttpUser& visitor,
                               const frontend::Settings& settings,
                               frontend::NodeServices& services);

}  // namespace holdfast::node
