#pragma once

#include <optional>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Prepares a connection's commands on search indexes. Two of them are held while the node sends
// requests of its own, whose replies the client does not get:
// - FT.CREATE of a known index is answered by a read, because libraries repeat it often.
// - FT.DROPINDEX with DD reads and deletes batches of keys, and drops the definition last.
class IndexRequests {
 public:
  explicit IndexRequests(ConnectionContext& context) : c_(context) {}

  // Returns nullopt if the call, which may have changed, must now run like any other. With
  // Hold::kNone it has got its reply. REQUIRES: the call is valid, and kv::is_of_indexes().
  std::optional<Hold> prepare(ClientCall& call);
  // Takes the reply to a request with the purpose ReplyQueue::IndexStep.
  void step_answered(kv::Reply reply);

 private:
  struct Step {
    std::uint64_t request = 0;
    kv::Reply reply = {};
    bool is_last = false;
  };

  std::optional<Hold> prepare_creation(const ClientCall& call);
  std::optional<Hold> delete_documents(ClientCall& call);
  Hold send(const ClientCall& held, kv::Args words, bool is_last = false);
  Hold finish(const ClientCall& held, kv::Reply reply);

  ConnectionContext& c_;
  std::unique_ptr<Step> step_;  // the last one for the held command; null before the first
};

}  // namespace holdfast::frontend
