#pragma once

#include <expected>
#include <optional>
#include <string>

#include "client/access.hpp"
#include "node/core/options.hpp"
#include "server/net/transport.hpp"

namespace holdfast::server {

// How the options secure a node's ports, and how the node connects to its cluster as a client when
// it joins. Absent: without TLS. Errors are one line for the operator.
[[nodiscard]] std::expected<std::optional<Security>, std::string> client_security(
    const node::Options& options);
[[nodiscard]] std::expected<std::optional<Security>, std::string> peer_security(
    const node::Options& options);
[[nodiscard]] std::expected<client::Access, std::string> own_access(const node::Options& options);

}  // namespace holdfast::server
