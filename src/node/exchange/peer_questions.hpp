#pragma once

#include <map>
#include <set>
#include <vector>

#include "node/clients/clients.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Lets a client's command run at other nodes, for example CLIENT LIST; see frontend::AskPeers. The
// client gets its reply when all of them have answered, are down, or have taken too long.
class PeerQuestions {
 public:
  // Questions of other nodes are answered with these settings and services.
  PeerQuestions(Context& node, const frontend::Settings& settings, frontend::NodeServices& services)
      : node_(node), settings_(settings), services_(services), last_number_(node.unix_ms() << 16) {}

  // REQUIRES: `clients` has the client that asks, and outlives this object.
  void ask(Clients& clients, replica::RequestKey key, const frontend::AskPeers& question);
  void receive(NodeId from, const wire::Question& question);
  void receive(NodeId from, const wire::Answer& answer);
  // Completes the requests that wait for no further answer.
  void end_turn(Instant now);

 private:
  struct Open {
    Clients* clients;
    replica::RequestKey key;
    std::set<NodeId> awaited;
    std::vector<kv::Reply> replies;
    kv::Reply (*combine)(std::vector<kv::Reply>);
    Instant deadline;
  };

  Context& node_;
  const frontend::Settings& settings_;
  frontend::NodeServices& services_;
  std::map<std::uint64_t, Open> open_;  // by number
  std::uint64_t last_number_;           // begins above the numbers of earlier processes
};

}  // namespace holdfast::node
