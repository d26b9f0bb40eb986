#pragma once

#include "frontend/connection_context.hpp"
#include "frontend/relay_protocol.hpp"

namespace holdfast::frontend {

// The part of a Connection that stands for a client of another node, at the far end of a tunnel.
// That node has checked the login, the rights and the limits. The state machine checks the slot,
// and the rights of a write once more.
class Guest {
 public:
  explicit Guest(ConnectionContext& context);

  // Returns the call that the parser has found last, and takes on its client's settings.
  ClientCall parsed_call();
  // Returns the reply if that call must not be submitted.
  std::optional<kv::Reply> refuse(const kv::Call& call) const;
  // Makes a RelayedReply of the reply.
  void pack(replica::Completion& completion) const;

 private:
  std::optional<RelayedReply> refuse_for_slots() const;

  ConnectionContext& c_;
  std::vector<std::string_view> words_;
  std::uint64_t slots_ = 0;  // see RelayedRequest; such a request has no other beside it
};

}  // namespace holdfast::frontend
