#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "frontend/core/client_state.hpp"
#include "frontend/core/node_services.hpp"
#include "frontend/core/settings.hpp"
#include "kv/acl/users.hpp"

// Which user a client is, and by which password it becomes one.

namespace holdfast::frontend {

// The SHA-256 hash of a password, in lower-case hexadecimal digits.
std::string password_hash(std::string_view password);

// The rule that gives `default` its password until ACL SETUSER has changed this user: "nopass", or
// "#hash" if the node has a setting for it.
std::string password_rule(std::string_view password);
// The same for this node. In a shard, a node without that setting keeps the last common password.
std::string default_password_rule(const Settings& settings, const NodeServices& services);

// Returns the user as this node knows it, or nullopt if there is none. The user `default` always
// exists; see kv::Users.
std::optional<kv::User> find_user(std::string_view name, const Settings& settings,
                                  const NodeServices& services);

struct Credentials {
  std::string_view user;
  std::string_view password;
};
// Returns those in AUTH or HELLO, or nullopt if there are none or the command is malformed.
std::optional<Credentials> credentials_in(kv::Args args);

// Whether the client may be this user with this password. Another node may have changed the user a
// moment ago.
bool is_right_password(const ClientState& client, const Credentials& credentials,
                       const Settings& settings, const NodeServices& services);

// Makes the client this user. `hash` is that of the password that it has sent, empty if it has sent
// none, and nullopt if it has shown a certificate. REQUIRES: the user exists.
void log_in(ClientState& client, std::string_view user, std::optional<std::string> hash,
            const NodeServices& services);
// Whether the client's login would succeed with the users that the node knows now.
bool would_log_in_again(const ClientState& client, const Settings& settings,
                        const NodeServices& services);
// Makes the client the user that each new connection is: that of its certificate, or else
// `default`. It must authenticate first if `default` needs a password or is off, or if protected
// mode is on.
void log_in_at_first(ClientState& client, const Settings& settings, const NodeServices& services);
// Whether protected mode keeps the client from being `default`: it is on another machine, and that
// user needs no password.
bool is_kept_out(const ClientState& client, const Settings& settings, const NodeServices& services);

// The user that a client of the sentinel port would be at the port for data: by the password that
// it has sent, or else without one. Returns nullopt if it would have to authenticate there.
std::optional<kv::User> user_of_data(const ClientState& client, const DataPort& data);
// Returns the user name that a client of the sentinel port would have at the data port. It does not
// check the password.
std::optional<std::string> name_at_sentinel(const ClientState& client, const DataPort& data);

// Returns the name if the data port has such a user. Any other name may be a password in the wrong
// place, and must not be logged.
std::optional<std::string> name_if_known(std::string_view name, const NodeServices& services);
// Whether the word is a valid rule of ACL SETUSER with a password or its hash. No new user may have
// such a name, so the logs can hide these words and still show all names.
bool looks_like_password(std::string_view word);
// If the client has shown a certificate, records whether its user may log in. The line for a node's
// certificate has the node's name as its argument.
void audit_certificate(const ClientState& client, const Settings& settings,
                       const NodeServices& services);

}  // namespace holdfast::frontend
