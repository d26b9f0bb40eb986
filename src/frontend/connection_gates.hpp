#pragma once

#include <utility>

#include "frontend/requests/close_order.hpp"
#include "frontend/requests/gates.hpp"
#include "frontend/requests/index_requests.hpp"
#include "frontend/requests/paced_writes.hpp"
#include "frontend/requests/producer.hpp"

namespace holdfast::frontend {

// The parts of a connection that make_gates() needs to construct the gates.
struct GateParts {
  ConnectionContext& context;
  Subscriber& subscriber;
  LoginGuard& login;
  IndexRequests& indexes;
  CloseOrder& close_order;
  Producer& producer;
};

// Lists the gates in the order in which a command passes them. A new gate is one more line here.
inline auto make_gates(const GateParts& parts) {
  ConnectionContext& c = parts.context;
  const NodeServices& node = c.services;
  return GateChain{
      OverlapGate(node.machine, c.client.transaction, c.earlier, parts.subscriber),
      OperatorGate(Refusals(c)),
      PauseGate(node, c.client, c.parser, c.now),
      parts.login,
      ValidityGate(c),
      LocalOrderGate(c.earlier, c.executor),
      LoginDelayGate(node.shared.login_delays, c.client, c.now),
      NewestUsersGate(parts.login),
      ElectionGate(node.cluster),
      PopGate(node.shared.pops, Refusals(c)),
      parts.close_order,
      parts.indexes,
      IndexedWrites(node.machine, node.shared.index_pace, c.client),
      ColdWrites(node.machine, node.shared.cold_pace, c.client, c.out.replies),
      parts.producer,
  };
}

using ConnectionGates = decltype(make_gates(std::declval<GateParts>()));

}  // namespace holdfast::frontend
