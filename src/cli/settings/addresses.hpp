#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/address.hpp"
#include "base/ids.hpp"
#include "cli/settings/sources.hpp"

// Reads addresses and lists of them. Each function throws BadValue, whose text has no password.
namespace holdfast::cli {

// "HOST:PORT", or "[::1]:PORT".
Address read_address(std::string_view text);

// "1=HOST:PORT,2=HOST:PORT,…"
std::map<NodeId, Address> read_cluster(std::string_view text);

// The client addresses of nodes, with the login and TLS setting from any that were given as URLs.
struct ServerList {
  std::vector<Address> addresses;
  std::string user;
  std::string password;
  // The NAME of redis://NAME@HOST. Some clients take it for the password, others for the user.
  std::string name;
  bool uses_tls = false;
};
// A list of "HOST:PORT", ":PORT" for this machine, and
// redis[s]://[[USER]:PASSWORD@]HOST[:PORT][/0].
ServerList read_servers(std::string_view text);

// A user name or password that comes from its own setting rather than from a URL.
struct LoginPart {
  std::string& text;
  Source source;
};

// Overwrites `user` and `password` with the login in the URLs of `servers`, if the URLs' `source`
// takes precedence over theirs.
void take_login(const ServerList& servers, Source source, LoginPart user, LoginPart password);

}  // namespace holdfast::cli
