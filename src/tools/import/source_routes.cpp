#include "tools/import/source_routes.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace holdfast::tools::importing {

Address SourceRoutes::mapped(const Address& announced) const {
  Address reached = announced;
  for (const auto& [from, to] : map_) {
    if (from == announced) return to;
    if (from.port == 0 && from.host == announced.host) reached.host = to.host;
  }
  return reached;
}

Link SourceRoutes::open(Environment& environment, const Server& server, Duration time,
                        Words names) {
  Link link = server.access.tls ? open_with_tls(environment, server, time, std::move(names))
                                : Link(environment, {server.address}, time);
  if (const Words login = server.access.auth_command(); !login.empty()) link.demand(login, time);
  return link;
}

Link SourceRoutes::open_with_tls(Environment& environment, const Server& server, Duration time,
                                 Words names) {
  const tls::Context& context = *server.access.tls;
  std::string& certified = certified_[server.address.to_string()];
  if (context.server_name().empty()) {
    names.insert(names.begin(), {certified, server.address.host, named_.address.host});
  } else {
    names.insert(names.begin(), {certified, context.server_name()});
  }
  Words tried;
  for (const std::string& name : names) {
    if (name.empty() || std::ranges::count(tried, name) > 0) continue;
    try {
      const auto for_name = std::make_shared<const tls::Context>(context.for_server_name(name));
      Link link(environment, {server.address, {.tls = for_name}}, time);
      certified = name;
      return link;
    } catch (const LinkLost& lost) {
      // Try the next name only if the certificate does not match this one, which OpenSSL reports as
      // "hostname mismatch" or "IP address mismatch".
      if (!std::string_view(lost.what()).ends_with(" mismatch")) throw;
      tried.push_back(name);
    }
  }
  throw LinkLost(fmt::format(
      "{}: TLS: its certificate is not valid for {}. --source-tls-name gives the name to verify",
      server.address.to_string(), fmt::join(tried, " or ")));
}

}  // namespace holdfast::tools::importing
