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
  std::optional<std::string> certificate_name = {};                     // see Node::accept()
  bool needs_password = false;  // may not be a user that has none
};

struct HttpLogin {
  std::optional<kv::User> user = {};  // nullopt: the login has failed
  Duration delay = {};                // the visitor must not learn that earlier; see LoginDelays
};

// Finds the user that the visitor would be on the port for clients.
HttpLogin log_in_by_http(Instant now, const HttpUser& visitor, const frontend::Settings& settings,
                         frontend::NodeServices& services);

}  // namespace holdfast::node
