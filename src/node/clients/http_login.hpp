#pragma once

#include <optional>
#include <string>
#include <utility>

#include "frontend/core/node_services.hpp"
#include "frontend/core/settings.hpp"

namespace holdfast::node {

// A client of the HTTP port.
struct HttpUser {
  std::string address;                                                  // HOST:PORT
  std::optional<std::pair<std::string, std::string>> credentials = {};  // user and password
  // The common name in the client's TLS certificate, if it has shown one.
  std::optional<std::string> certificate_name = {};
  // Whether to refuse ACL users that need no password (`nopass`).
  bool needs_password = false;
};

struct HttpLogin {
  std::optional<kv::User> user = {};  // nullopt: the login has failed
  // The response must be delayed by this long, to slow down password guessing; see LoginDelays.
  Duration delay = {};
};

// Authenticates an HTTP client by the same rules as a client of the Redis port.
HttpLogin log_in_by_http(Instant now, const HttpUser& visitor, const frontend::Settings& settings,
                         frontend::NodeServices& services);

}  // namespace holdfast::node
