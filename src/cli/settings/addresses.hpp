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

// The addresses at which nodes serve clients, and what URLs among them say about logging in.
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

// A user or a password that a setting of its own has given.
struct LoginPart {
  std::string& text;
  Source source;
};

// Replaces the user and the password by those of the URLs in `servers`, if `source`, from which the
// URLs come, takes precedence.
void take_login(const ServerList& servers, Source source, LoginPart user, LoginPart password);

}  // namespace holdfast::cli
