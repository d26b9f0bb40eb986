#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tools/import/servers.hpp"

namespace holdfast::tools::importing {

// Each pair maps the address that a source server announces to the address at which this machine
// reaches that server. If both ports are zero, the pair applies to all ports of the host.
using AddressMap = std::vector<std::pair<Address, Address>>;

// Connects to the servers that a sentinel or a node of a Redis Cluster has announced.
class SourceRoutes {
 public:
  SourceRoutes(Server named, AddressMap map) : named_(std::move(named)), map_(std::move(map)) {}

  const Server& named() const { return named_; }  // the server that the user has given
  // Translates an announced address through the AddressMap. An unlisted address stays unchanged.
  Address mapped(const Address& announced) const;
  // Connects and logs in, each within `time`. Servers announce IP addresses, but certificates are
  // issued for host names. So the server's certificate may also be for the host of named(), or for
  // a host in `names`.
  Link open(Environment& environment, const Server& server, Duration time, Words names = {});

 private:
  Link open_with_tls(Environment& environment, const Server& server, Duration time, Words names);

  Server named_;
  AddressMap map_;
  std::map<std::string, std::string> certified_;  // address -> last matching certificate name
};

}  // namespace holdfast::tools::importing
