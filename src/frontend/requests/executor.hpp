#pragma once

#include <optional>

#include "frontend/core/local_command.hpp"
#include "frontend/requests/verdict.hpp"

namespace holdfast::frontend {

struct ConnectionContext;

// Decides where a connection's validated requests are executed. This base class serves a store
// without shards, and leaves all requests to the node's replica; see also ShardedExecutor.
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
  // Returns an error if this command on data must not be executed.
  virtual std::optional<kv::Reply> refuse(const ClientCall& call) const;
  // Returns false if the caller must submit the call, which may have changed, to the replica.
  virtual bool take(std::uint64_t /*request*/, kv::Call& /*call*/, bool /*may_write*/) {
    return false;
  }
  // Is offered each completion of the replica. Returns false if the caller must pass the completion
  // on to the client.
  virtual bool take_back(replica::Completion& /*completion*/) { return false; }
  // Returns the next reply to a request for which take() or take_back() has returned true.
  virtual std::optional<replica::Completion> next_reply() { return std::nullopt; }

  virtual void go_on() {}     // is called when replies were completed or written
  virtual void end_turn() {}  // is called before the output is taken

  // Reports that the command has changed the client's subscriptions to `names`, or CLIENT TRACKING.
  virtual void listening_changed(const LocalCommand& /*command*/, kv::Args /*names*/) {}
  // Returns false if the client must not get a message from this shard. Zero is the node's shard.
  virtual bool admits_message(ShardId /*from*/) { return true; }
  // Returns true if the invalidation must also come before the output that has not been sent yet.
  virtual bool note_invalidation(ShardId /*from*/) { return false; }

 protected:
  ConnectionContext& c_;
};

// Lets a BlockedCommand send its attempts to another shard. The reply to an attempt is MOVED if the
// slot has moved to this node's shard.
class FarTries {
 public:
  virtual ~FarTries() = default;

  virtual bool is_far(const kv::Call& call) const = 0;
  virtual void forward_try(std::uint64_t request, const kv::Call& call, FarRequest::Kind kind,
                           std::uint64_t place) = 0;
  // Cancels the wait. Returns false if an attempt may already have removed an element, in which
  // case its reply will still arrive.
  virtual bool withdraw(std::uint64_t request) = 0;
};

}  // namespace holdfast::frontend
