#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/import/terminal.hpp"
#include "client/access.hpp"
#include "client/connection.hpp"
#include "client/node_status.hpp"

// Connections to the source and to the cluster.
namespace holdfast::cli::importing {

// A server can't be reached or can't serve at the moment. Trying again may help.
struct LinkLost : Failure {
  using Failure::Failure;
};

struct Server {
  Address address;
  client::Access access;

  std::string url() const { return (access.tls ? "rediss://" : "redis://") + address.to_string(); }
};

// These return nothing, or an empty result, if the reply has another type.
const std::string* error_in(const resp::Value& reply);
std::string text_in(const resp::Value& reply);  // also of a number
const std::vector<resp::Value>& items_in(const resp::Value& reply);
// Whether the error says that the server can't execute commands at the moment.
bool is_passing(const std::string& error);

// Named values, as INFO has them.
struct Fields {
  std::map<std::string, std::string, std::less<>> texts;

  static Fields of_info(const resp::Value& reply);
  static Fields of_pairs(const resp::Value& reply);
  std::string text(std::string_view name) const;      // empty if it is missing
  std::uint64_t number(std::string_view name) const;  // its first digits; zero if it is missing
};

// A connection that has logged in. Its functions throw LinkLost.
class Link {
 public:
  using Words = std::vector<std::string>;

  explicit Link(const Server& server);  // throws Failure if the login is refused

  void send(std::string_view requests);
  void send_command(const Words& words);
  resp::Value receive();
  void receive_bytes(std::string& out);  // see client::Connection
  // Returns false if nothing has arrived within this time.
  bool wait_for_bytes(std::chrono::milliseconds time) const;
  resp::Value call(const Words& words);
  // Like call(), but throws an error reply as Failure, or as LinkLost if it is passing.
  resp::Value demand(const Words& words);
  Fields info(const std::string& section) { return Fields::of_info(demand({"INFO", section})); }
  // Returns nullopt if the server does not show the setting.
  std::optional<std::string> setting(const std::string& name);

  std::vector<std::uint32_t> databases();  // those that have keys
  // Selects the database, and passes all its keys in groups. Some may come twice.
  void scan(std::uint32_t database, const std::function<void(const Words& keys)>& take);

  const std::string& name() const { return name_; }
  client::Connection take_connection() && { return std::move(connection_); }

 private:
  template <class T>
  T checked(client::Connection::Result<T> result) const;

  std::string name_;
  client::Connection connection_;
};

// Adds the client addresses of the members, as the node `asked` has named them, to `known`.
void add_addresses(const std::vector<client::NodeStatus>& members, const Address& asked,
                   std::vector<Address>& known);

// Finds a node that serves. It learns the addresses of all members, so that it can go on when the
// nodes that the user has named are down.
class Cluster {
 public:
  Cluster(std::vector<Address> addresses, client::Access access)
      : addresses_(std::move(addresses)), access_(std::move(access)) {}

  // Prefers the leader, which need not forward commands. Throws LinkLost if no node answers.
  Link connect();
  // Repeats a command, which must be harmless, until a node answers it or `patience` has passed.
  resp::Value call(const Link::Words& words, Clock::duration patience = std::chrono::minutes(1));
  Fields import_status();                                    // see IMPORT STATUS
  Cluster another() const { return {addresses_, access_}; }  // for another thread

 private:
  void learn_members(const Address& address);

  std::vector<Address> addresses_;
  client::Access access_;
  std::optional<Link> link_;  // for call()
};

// Asks a node for its limits. It needs no leader for that.
Target examine_target(Link& node);
// Throws Failure if the input has something above the node's limits.
struct Extremes;
void check_limits(Link& node, const Target& target, const Extremes& extremes);

}  // namespace holdfast::cli::importing
