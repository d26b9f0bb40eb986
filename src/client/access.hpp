#pragma once

#include <concepts>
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

// The first release took a password where functions now take an Access. The overloads for it are
// templates, so that the argument `{}` stays unambiguous.
template <class T>
concept Password = std::convertible_to<const T&, std::string>;

}  // namespace holdfast::client
