#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/address.hpp"
#include "base/ids.hpp"
#include "cli/settings/sources.hpp"

// Parses addresses and lists of them. Bad input throws BadValue, whose text never shows a password.
namespace holdfast::cli {

// "HOST:PORT", or "[::1]:PORT".
Address read_address(std::string_view text);

// "1=HOST:PORT,2=HOST:PORT,…"
std::map<NodeId, Address> read_cluster(std::string_view text);

// The client addresses of some nodes. If addresses were given as URLs, the other fields hold the
// login and the TLS choice from those URLs.
struct ServerList {
  std::vector<Address> addresses;
  std::string user;
  std::string password;
  // The NAME of redis://NAME@HOST. Some clients take it for the password, others for the user.
  std::string name;
  bool uses_tls = false;
};
// Parses a comma-separated list. Each item is "HOST:PORT", ":PORT" (on this machine), or
// redis[s]://[[USER]:PASSWORD@]HOST[:PORT][/0].
ServerList read_servers(std::string_view text);

// A user name or password that comes from its own setting rather than from a URL.
struct LoginPart {
  std::string& text;
  Source source;
};

// Copies the login from the URLs in `servers` into `user` and `password`. `source` is where the
// URLs were given, such as a flag. `user` is overwritten only if `source` has a higher precedence
// than `user.source`, and likewise for `password`.
void take_login(const ServerList& servers, Source source, LoginPart user, LoginPart password);

}  // namespace holdfast::cli
