#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tls/context.hpp"

namespace holdfast::client {

// How a client proves who it is, and how it checks the servers.
struct Access {
  std::string user = {};                              // empty: the user `default`
  std::string password = {};                          // empty: the servers ask for none
  std::shared_ptr<const tls::Context> tls = nullptr;  // null: connect without TLS

  // The command that sends the password. Empty if there is none.
  std::vector<std::string> auth_command() const {
    if (password.empty()) return {};
    if (user.empty()) return {"AUTH", password};
    return {"AUTH", user, password};
  }
};

}  // namespace holdfast::client
