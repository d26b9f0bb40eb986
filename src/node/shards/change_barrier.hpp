#pragma once

#include <functional>
#include <map>
#include <set>
#include <span>

#include "node/channel/questions.hpp"
#include "node/clients/clients.hpp"
#include "node/shards/shard_links.hpp"

namespace holdfast::node {

// Holds the reply to a change of users or of replicated settings until all nodes obey the change,
// in this shard and in all others. That is needed because a node checks and routes a request by the
// state that it has applied, before it asks any leader.
//
// 1. The change is committed in all shards; see ShardRequests.
// 2. The client's node asks each peer to catch up.
// 3. A peer answers after a linearizable read, because it has applied the change by then.
// 4. A leader also asks its followers first, in case that one has no link to the client's node.
//
// A node that is down, silent or far behind is not waited for, and never makes the command fail.
class ChangeBarrier {
 public:
  ChangeBarrier(Context& node, Clients& clients, Questions& questions, const ShardLinks& links);

  // The internal commands that change the catalog are those behind ACL and CONFIG SET.
  void note_write(replica::RequestKey key, const kv::Call& call) {
    if (call.row != nullptr && call.row->reach == kv::Reach::kCatalog && call.row->is_internal())
      changes_.insert(key);
  }
  // Moves the completions that must wait out of `completions`, and leaves cleared elements in their
  // place. It must also see the replica's completions, because they end this class's reads.
  void take_completions(std::span<replica::Completion> completions);
  void forget_client(std::uint64_t client);
  void end_turn();

 private:
  struct Round {
    std::function<void()> finish;
    std::size_t awaited = 0;  // the answers of peers, and this node's own read
  };

  void hold(replica::Completion& completion);
  void catch_up(kv::Args question, const Questions::Respond& respond);
  std::vector<NodeId> other_members() const;
  void ask(const std::vector<NodeId>& peers, kv::Args question, Round& round);

  Context& node_;
  Clients& clients_;
  Questions& questions_;
  const ShardLinks& links_;
  std::set<replica::RequestKey> changes_;  // these have no reply yet
  std::map<std::uint64_t, Round> rounds_;  // by number
  std::uint64_t last_round_ = 0;
};

}  // namespace holdfast::node
