#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast {

// A network address as users write it: HOST:PORT, with an IPv6 host in brackets ([::1]:7000).
struct Address {
  std::string host;
  std::uint16_t port = 0;

  bool operator==(const Address&) const = default;
  std::string to_string() const;
  // Whether the host is this machine itself: localhost, 127.0.0.1 or another loopback address.
  bool is_loopback() const;
  // Whether the host stands for all interfaces, so that others can't connect to it.
  bool is_wildcard() const { return host == "0.0.0.0" || host == "::"; }

  // Returns nothing if the text is not HOST:PORT with a port from 0 to 65535.
  static std::optional<Address> parse(std::string_view text);
};

}  // namespace holdfast
