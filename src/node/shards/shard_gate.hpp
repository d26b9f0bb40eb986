#pragma once

#include <deque>
#include <functional>

#include "node/clients/clients.hpp"
#include "node/shards/shard_judge.hpp"

namespace holdfast::node {

// Holds the requests of this node's clients while the shard starts, and sets
// Context::is_asking_shards meanwhile.
//
// The leader asks the other shards whether this shard has outdated data or has been replaced. In
// either case the shard stops serving (see ShardJudge), and the requests are refused. A follower
// releases its requests as soon as another member reports that it serves.
class ShardGate {
 public:
  using Submit = std::function<void(replica::RequestKey, const frontend::Request&)>;

  ShardGate(Context& node, Clients& clients, const ShardLinks& links);

  // Sets the function that submits the held requests when the gate opens.
  void release_to(Submit submit) { submit_ = std::move(submit); }
  // Returns true if the request is held or refused. Otherwise the caller submits it.
  bool take(replica::RequestKey key, const frontend::Request& request) {
    return (node_.is_asking_shards || node_.shard_refusal) && take_while_closed(key, request);
  }
  bool cancel_write(replica::RequestKey key);

  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  struct Held {
    replica::RequestKey key;
    Instant deadline;
    std::string command;
    bool is_write = false;
    bool is_for_login = false;
    Duration max_stale = {};
    replica::ReplyEncoder encode = nullptr;
  };

  bool take_while_closed(replica::RequestKey key, const frontend::Request& request);
  bool may_open(Instant now);
  bool have_all_answered() const;
  bool lacks_news() const;
  void release(const Held& held);
  const kv::ShardState& state() const { return node_.replica.machine().shards(); }

  Context& node_;
  Clients& clients_;
  const ShardLinks& links_;
  ShardJudge judge_{node_, links_};
  Submit submit_;
  bool must_ask_;
  // The timeouts for asking the other shards start when this node has caught up with its leader.
  // first_asked_ is set only once, while asked_ is reset whenever the gate closes again.
  std::optional<Instant> first_asked_;
  std::optional<Instant> asked_;
  std::deque<Held> held_;
  std::vector<replica::Completion> answers_;
};

}  // namespace holdfast::node
