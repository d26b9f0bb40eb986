#pragma once

#include "node/exchange/peer_questions.hpp"
#include "node/exchange/subscriber_log.hpp"
#include "node/exchange/waiter_exchange.hpp"

namespace holdfast::node {

// The components that let clients of different nodes interact as if they used one server.
struct CrossNodeClients {
  CrossNodeClients(Context& node, Questions& to_peers, frontend::SharedState& shared,
                   const frontend::Settings& settings, frontend::NodeServices& services)
      : subscribers(node, shared.subscriptions),
        waiters(node, shared.waiters),
        questions(node, to_peers, settings, services) {}

  SubscriberLog subscribers;
  WaiterExchange waiters;
  PeerQuestions questions;
};

}  // namespace holdfast::node
