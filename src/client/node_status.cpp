#include "client/node_status.hpp"

#include "base/patience.hpp"

namespace holdfast::client {

namespace {

using resp::Value;

std::expected<Value, std::string> call(Connection& connection, const std::vector<std::string>& args,
                                       std::chrono::milliseconds timeout) {
  auto reply = connection.call(args, stretched(timeout));
  if (!reply) return std::unexpected(reply.error());
  if (reply->is_error()) return std::unexpected(*error_in(*reply));
  return reply;
}

}  // namespace

std::expected<Connection, std::string> connect(const Address& address, const Access& access,
                                               std::chrono::milliseconds timeout) {
  auto connection =
      Connection::connect(address, Clock::now() + stretched(timeout), access.tls.get());
  const auto auth = access.auth_command();
  if (!connection || auth.empty()) return connection;
  if (const auto done = call(*connection, auth, timeout); !done) {
    return std::unexpected(done.error());
  }
  return connection;
}

std::expected<Value, std::string> ask_node(const Address& address, const Access& access,
                                           const std::vector<std::string>& args,
                                           std::chrono::milliseconds timeout) {
  auto connection = connect(address, access, timeout);
  if (!connection) return std::unexpected(connection.error());
  return call(*connection, args, timeout);
}

namespace {

std::expected<NodeStatus, std::string> as_status(std::expected<Value, std::string> reply) {
  if (!reply) return std::unexpected(reply.error());
  if (items_in(*reply).empty()) return std::unexpected("the reply to RAFT STATUS is not a list");
  return NodeStatus::of_pairs(*reply);
}

}  // namespace

std::expected<NodeStatus, std::string> ask_status(const Address& address, const Access& access,
                                                  std::chrono::milliseconds timeout) {
  return as_status(ask_node(address, access, {"RAFT", "STATUS"}, timeout));
}

std::expected<NodeStatus, std::string> ask_status(Connection& connection,
                                                  std::chrono::milliseconds timeout) {
  return as_status(call(connection, {"RAFT", "STATUS"}, timeout));
}

std::expected<NodeStatus, std::string> ask_status_and_digest(const Address& address,
                                                             const Access& access) {
  constexpr auto kTimeout = std::chrono::seconds(10);
  return as_status(ask_node(address, access, {"RAFT", "STATUS", "DIGEST"}, kTimeout));
}

std::expected<std::vector<NodeStatus>, std::string> ask_members(const Address& address,
                                                                const Access& access) {
  auto reply = ask_node(address, access, {"RAFT", "MEMBERS"});
  if (!reply) return std::unexpected(reply.error());
  return NodeStatus::of_rows(*reply);
}

}  // namespace holdfast::client
