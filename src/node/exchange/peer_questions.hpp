#pragma once

#include <list>
#include <vector>

#include "node/channel/questions.hpp"
#include "node/clients/clients.hpp"

namespace holdfast::node {

// Runs a client's command, such as CLIENT LIST, at other nodes of any shard (frontend::AskPeers).
// The client gets its reply once each of those nodes has answered, is down, or has timed out.
class PeerQuestions {
 public:
  // `settings` and `services` are used to answer the questions that other nodes ask.
  PeerQuestions(Context& node, Questions& questions, const frontend::Settings& settings,
                frontend::NodeServices& services);

  // REQUIRES: `clients` has the client that asks, and outlives this object.
  void ask(Clients& clients, replica::RequestKey key, const frontend::AskPeers& question);
  // Completes the requests that wait for no further answer.
  void end_turn(Instant now);

 private:
  struct Open {
    Clients* clients;
    replica::RequestKey key;
    std::size_t awaited;
    std::vector<kv::Reply> replies;
    decltype(frontend::AskPeers::combine) combine;
    std::optional<kv::Reply> if_unanswered;
    bool lacks_answer = false;
  };

  Context& node_;
  Questions& questions_;
  std::list<Open> open_;
};

}  // namespace holdfast::node
