#pragma once

#include <cstdint>
#include <deque>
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
  // The status page sends the same random text with all requests of one login. Other clients don't.
  std::string visit = {};
};

struct HttpLogin {
  // Why a client has not become a user.
  enum class Obstacle : std::uint8_t {
    kPassword,       // its password is missing or wrong
    kHostName,       // `default` has no password, and HttpUser::needs_password is set
    kProtectedMode,  // `default` has no password, and the client is on another machine
  };

  std::optional<kv::User> user = {};  // nullopt: the login has failed
  std::string name = {};              // the name of `user`
  bool is_certified = false;          // the client's certificate has made it this user
  Obstacle obstacle = Obstacle::kPassword;
  bool has_passwords = false;  // some enabled user has a password
  // The response must be delayed by this long, to slow down password guessing; see LoginDelays.
  Duration delay = {};
};

// Authenticates HTTP clients by the same rules as the clients of the Redis port.
//
// Each request carries its credentials, and each is checked, so a change of a user takes effect at
// once. But the audit log gets only one line for all requests of a visit, as for a connection.
class HttpLogins {
 public:
  // The arguments must outlive this object.
  HttpLogins(const frontend::Settings& settings, frontend::NodeServices& services)
      : settings_(settings), services_(services) {}

  HttpLogin log_in(Instant now, const HttpUser& visitor);

 private:
  // A request continues a visit only if all of these are the same.
  struct Visit {
    std::string id;
    std::string host;
    std::string user;
    bool has_password = false;

    bool operator==(const Visit&) const = default;
  };

  void check_password(Instant now, const HttpUser& visitor, frontend::ClientState& client);
  void audit(const HttpUser& visitor, const frontend::ClientState& client, bool is_admitted);
  bool continues_visit(const HttpUser& visitor, const std::string& user);
  bool has_passwords() const;

  const frontend::Settings& settings_;
  frontend::NodeServices& services_;
  std::deque<Visit> visits_;  // the least recently used first
};

}  // namespace holdfast::node
