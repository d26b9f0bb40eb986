#include "cli/settings/addresses.hpp"

#include <algorithm>
#include <boost/url/pct_string_view.hpp>
#include <optional>

#include "base/integer.hpp"
#include "base/text_file.hpp"
#include "cli/settings/values.hpp"
#include "kv/core/text.hpp"

namespace holdfast::cli {

namespace {

constexpr auto kNowhere = std::string_view::npos;
constexpr std::string_view kSchemeEnd = "://";

// Splits at commas, except those in the password of a URL. Empty items are left out.
std::vector<std::string_view> list_items(std::string_view text) {
  std::vector<std::string_view> items;
  while (!text.empty()) {
    std::size_t end = text.find(',');
    if (const std::size_t scheme = text.find(kSchemeEnd); scheme < end) {
      const std::size_t at = text.substr(0, text.find(kSchemeEnd, scheme + 1)).rfind('@');
      if (at != kNowhere) end = text.find(',', at);
    }
    const std::string_view item = without_edge_blanks(text.substr(0, end));
    if (!item.empty()) items.push_back(item);
    text = end == kNowhere ? "" : text.substr(end + 1);
  }
  return items;
}

std::optional<Address> plain_address(std::string_view text) {
  return text.find_first_of(" \t\n/@;=\"'") == kNowhere ? Address::parse(text) : std::nullopt;
}

// The port of ":PORT" or "PORT".
std::optional<std::uint16_t> lone_port(std::string_view text) {
  return parse_unsigned<std::uint16_t>(text.substr(text.starts_with(':') ? 1 : 0));
}

std::string address_hint(std::string_view text) {
  if (const auto port = lone_port(text)) {
    return ": write 127.0.0.1:" + std::to_string(*port) +
           " for this machine only, or one of its addresses, or 0.0.0.0 to listen on all";
  }
  if (text.contains(kSchemeEnd)) return ": a URL is not possible here";
  if (text.find_first_of(" \t\n;") != kNowhere) return ": it contains a blank or a semicolon";
  if (std::ranges::count(text, ':') > 1 && !text.starts_with('[')) {
    return ": an IPv6 address needs brackets, as in [::1]:6379";
  }
  if (!text.contains(':') || text.ends_with(']')) return ": the port is missing";
  return ", as in 10.0.0.1:6379, with a port up to 65535";
}

// A text in which some % lacks its two digits is not percent-encoded, so it stands for itself.
std::string percent_decoded(std::string_view text) {
  const auto encoded = boost::urls::make_pct_string_view(text);
  return encoded ? encoded->decode() : std::string(text);
}

// Parses a URL such as redis://USER:PASSWORD@HOST:PORT. Error messages never quote the URL, because
// any part of a malformed URL may belong to the password.
//
// The parser of Boost.URL 1.81 does not serve here: it ends the host 10.0.0.1.nip.io after the
// fourth number, and reads the port 99999 as 34463.
ServerList read_url(std::string_view text) {
  const std::string scheme = kv::lower_case(text.substr(0, text.find(kSchemeEnd)));
  ServerList url;
  url.uses_tls = scheme == "rediss" || scheme == "valkeys";
  if (!url.uses_tls && scheme != "redis" && scheme != "valkey") {
    throw BadValue("a URL must begin with redis:// or, for TLS, with rediss://");
  }
  text.remove_prefix(scheme.size() + kSchemeEnd.size());
  if (const std::size_t at = text.rfind('@'); at != kNowhere) {
    const std::string_view login = text.substr(0, at);
    const std::size_t colon = login.find(':');
    (colon == kNowhere ? url.name : url.user) = percent_decoded(login.substr(0, colon));
    if (colon != kNowhere) url.password = percent_decoded(login.substr(colon + 1));
    text.remove_prefix(at + 1);
  }
  if (text.contains('?')) throw BadValue("a URL can't have options after a '?'; use flags instead");
  const std::size_t slash = std::min(text.find('/'), text.size());
  if (const auto path = text.substr(slash); !path.empty() && path != "/" && path != "/0") {
    throw BadValue("a URL can't choose a database here; end it with the port or with /0");
  }
  std::string place(text.substr(0, slash));
  if (place.empty() || place.starts_with(':')) place.insert(0, "127.0.0.1");
  if (!place.contains(':') || place.ends_with(']')) place += ":6379";
  const auto address = plain_address(place);
  if (!address) throw BadValue("a URL must have the form redis://USER:PASSWORD@HOST:PORT");
  url.addresses.push_back(*address);
  return url;
}

void merge_login(std::string& known, const std::string& next) {
  if (!known.empty() && !next.empty() && known != next) {
    throw BadValue("all URLs must have the same user and password");
  }
  if (known.empty()) known = next;
}

}  // namespace

Address read_address(std::string_view text) {
  text = without_edge_blanks(text);
  const auto address = plain_address(text);
  if (!address) throw BadValue(shown(text) + " is not HOST:PORT" + address_hint(text));
  return *address;
}

std::map<NodeId, Address> read_cluster(std::string_view text) {
  const auto malformed = [](std::string_view item) {
    return BadValue(shown(item) + " is not ID=HOST:PORT, as in 1=10.0.0.1:16379,2=10.0.0.2:16379");
  };
  std::map<NodeId, Address> cluster;
  for (const std::string_view item : list_items(text)) {
    const std::size_t equals = item.find('=');
    const auto id = parse_unsigned<std::uint64_t>(without_edge_blanks(item.substr(0, equals)));
    const auto address = plain_address(without_edge_blanks(item.substr(equals + 1)));
    if (equals == kNowhere || id.value_or(0) == 0 || !address) throw malformed(item);
    if (!cluster.emplace(NodeId(*id), *address).second) {
      throw BadValue("node " + std::to_string(*id) + " is listed twice");
    }
  }
  if (cluster.empty()) throw malformed(text);
  return cluster;
}

ServerList read_servers(std::string_view text) {
  ServerList list;
  std::optional<bool> uses_tls;
  for (const std::string_view item : list_items(text)) {
    if (!item.contains(kSchemeEnd)) {
      const auto port = lone_port(item);
      if (!port && !plain_address(item) && text.contains('@')) {
        throw BadValue("an item is neither HOST:PORT nor redis://USER:PASSWORD@HOST:PORT");
      }
      list.addresses.push_back(port ? Address{"127.0.0.1", *port} : read_address(item));
      continue;
    }
    const ServerList url = read_url(item);
    if (uses_tls.value_or(url.uses_tls) != url.uses_tls) {
      throw BadValue("redis:// and rediss:// can't be mixed");
    }
    uses_tls = list.uses_tls = url.uses_tls;
    list.addresses.push_back(url.addresses.front());
    merge_login(list.user, url.user);
    merge_login(list.password, url.password);
    merge_login(list.name, url.name);
  }
  if (list.addresses.empty()) throw BadValue("it is empty; write HOST:PORT, as in 10.0.0.1:6379");
  return list;
}

void take_login(const ServerList& servers, Source source, LoginPart user, LoginPart password) {
  const bool names_user = password.source != Source::kDefault;
  const std::string& url_user = servers.user.empty() && names_user ? servers.name : servers.user;
  const std::string& url_password =
      servers.password.empty() && !names_user ? servers.name : servers.password;
  if (!url_user.empty() && source > user.source) user.text = url_user;
  if (!url_password.empty() && source > password.source) password.text = url_password;
}

}  // namespace holdfast::cli
