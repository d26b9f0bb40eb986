#pragma once

#include <chrono>
#include <expected>
#include <string>
#include <vector>

#include "base/address.hpp"
#include "client/access.hpp"
#include "client/connection.hpp"
#include "client/replies.hpp"

namespace holdfast::client {

// Connects to a node and sends the password. An error reply is returned as an error. The timeout
// holds for each of the two steps.
std::expected<Connection, std::string> connect(const Address& address, const Access& access,
                                               std::chrono::milliseconds timeout);

// Sends one command to one node over a new connection and returns the reply. An error reply is
// returned as an error. The timeout holds for each step: connecting, AUTH and the command.
std::expected<resp::Value, std::string> ask_node(
    const Address& address, const Access& access, const std::vector<std::string>& args,
    std::chrono::milliseconds timeout = std::chrono::seconds(2));

// Returns the fields of RAFT STATUS.
std::expected<NodeStatus, std::string> ask_status(
    const Address& address, const Access& access = {},
    std::chrono::milliseconds timeout = std::chrono::seconds(2));
std::expected<NodeStatus, std::string> ask_status(Connection& connection,
                                                  std::chrono::milliseconds timeout);

// Returns the fields of RAFT STATUS and the digest of the data. The timeout is 10 s, because the
// node must read all data that changed since it last computed the digest.
std::expected<NodeStatus, std::string> ask_status_and_digest(const Address& address,
                                                             const Access& access = {});

// Returns the fields of each member in RAFT MEMBERS.
std::expected<std::vector<NodeStatus>, std::string> ask_members(const Address& address,
                                                                const Access& access = {});

// These overloads take only a password.
std::expected<resp::Value, std::string> ask_node(
    const Address& address, const Password auto& password, const std::vector<std::string>& args,
    std::chrono::milliseconds timeout = std::chrono::seconds(2)) {
  return ask_node(address, Access{.password = password}, args, timeout);
}
std::expected<NodeStatus, std::string> ask_status(
    const Address& address, const Password auto& password,
    std::chrono::milliseconds timeout = std::chrono::seconds(2)) {
  return ask_status(address, Access{.password = password}, timeout);
}
std::expected<NodeStatus, std::string> ask_status_and_digest(const Address& address,
                                                             const Password auto& password) {
  return ask_status_and_digest(address, Access{.password = password});
}
std::expected<std::vector<NodeStatus>, std::string> ask_members(const Address& address,
                                                                const Password auto& password) {
  return ask_members(address, Access{.password = password});
}

}  // namespace holdfast::client
