#pragma once

#include "frontend/compat/relay_protocol.hpp"
#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// The Executor that stands for a client of another node, at the far end of a tunnel.
// That node has checked the login, the rights and the limits. The state machine checks the slot,
// and the rights of a write once more.
class Guest final : public Executor {
 public:
  explicit Guest(ConnectionContext& context);

  ClientCall parsed_call() override;  // also takes on the settings of the call's client
  std::optional<kv::Reply> refuse(const ClientCall& call) const override;
  replica::ReplyEncoder long_read_encoder() const override { return RelayedReply::encode_long; }
  void wrap(replica::Completion& completion) const override;  // makes a RelayedReply of the reply

 private:
  std::optional<RelayedReply> refuse_for_slots() const;

  std::vector<std::string_view> words_;
  std::uint64_t slots_ = 0;  // see RelayedRequest; such a request has no other beside it
};

}  // namespace holdfast::frontend
