#pragma once

#include <optional>

#include "frontend/core/local_command.hpp"
#include "frontend/requests/verdict.hpp"

namespace holdfast::frontend {

struct ConnectionContext;

// Decides where the checked requests of a connection are executed. This class itself leaves them
// all to the node's replica, as a store without shards does; see ShardedExecutor for the others.
class Executor : public HoldReason {
 public:
  explicit Executor(ConnectionContext& context) : c_(context) {}
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;

  // A request passes through these functions, in this order.
  virtual bool reads_through_log() const { return false; }
  // If this returns false, the command is held until is_released(), and is then offered again.
  virtual bool admits(const ClientCall& /*call*/) { return true; }
  bool is_released() const override { return true; }
  virtual std::optional<kv::Reply> refuse(const ClientCall& call) const;  // a command on data
  // Returns false if the caller must submit the call, which may have changed, to the replica.
  virtual bool take(std::uint64_t /*request*/, kv::Call& /*call*/, bool /*may_write*/) {
    return false;
  }
  // Gets each completion of the replica. Returns false if it is the client's reply.
  virtual bool take_back(replica::Completion& /*completion*/) { return false; }
  // The replies to requests that were taken, or taken back, come from here.
  virtual std::optional<replica::Completion> next_reply() { return std::nullopt; }

  virtual void go_on() {}     // is called when replies were completed or written
  virtual void end_turn() {}  // is called before the output is taken

  // This command has changed the client's subscriptions to these names, or its tracking.
  virtual void listening_changed(const LocalCommand& /*command*/, kv::Args /*names*/) {}
  // Returns false if the client must not get a message of this shard, or of its own for zero.
  virtual bool admits_message(ShardId /*from*/) { return true; }
  // Returns true if the invalidation must also come before the output that has not been sent yet.
  virtual bool note_invalidation(ShardId /*from*/) { return false; }

 protected:
  ConnectionContext& c_;
};

// Lets a BlockedCommand try at another shard. The reply to a try is MOVED if the slot has come to
// this node's shard.
class FarTries {
 public:
  virtual ~FarTries() = default;

  virtual bool is_far(const kv::Call& call) const = 0;
  virtual void forward_try(std::uint64_t request, const kv::Call& call, FarRequest::Kind kind,
                           std::uint64_t place) = 0;
  // Returns false if a try may have taken something, so that its reply will still come.
  virtual bool withdraw(std::uint64_t request) = 0;
};

}  // namespace holdfast::frontend
