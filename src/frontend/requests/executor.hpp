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

  // A request passes through the functions from here to next_reply(), in this order.
  virtual bool reads_through_log() const { return false; }
  // If this returns false, the command is held until is_released(), and is then offered again.
  virtual bool admits(const ClientCall& /*call*/) { return true; }
  bool is_released() const override { return true; }
  // Returns an error if this command on data must not be executed.
  virtual std::optional<kv::Reply> refuse(const ClientCall& call) const;
  // Returns true if this executor takes over the request, for example to forward it to another
  // shard. Otherwise the caller must submit `call` to the replica. take() may modify `call`.
  virtual bool take(std::uint64_t /*request*/, kv::Call& /*call*/, bool /*may_write*/) {
    return false;
  }
  // Called for each request that the replica has completed. Returns true if this executor takes
  // over the reply. If it returns false, the caller must pass the reply on to the client.
  virtual bool take_back(replica::Completion& /*completion*/) { return false; }
  // Returns the next reply to a request for which take() or take_back() has returned true.
  virtual std::optional<replica::Completion> next_reply() { return std::nullopt; }

  // Called whenever the connection has moved its completed replies to the output buffer.
  virtual void go_on() {}
  // Called at the end of a turn, before the node takes the connection's output for sending.
  virtual void end_turn() {}

  // Called after `command` has subscribed to `names`, unsubscribed from them, or changed the
  // client's CLIENT TRACKING mode.
  virtual void listening_changed(const LocalCommand& /*command*/, kv::Args /*names*/) {}
  // Whether the client may get a pub/sub message from the shard `from` (zero: this node's shard).
  virtual bool admits_message(ShardId /*from*/) { return true; }
  // Called before the client is sent a cache invalidation from the shard `from`. Returns true if
  // the invalidation must be sent twice:
  // - before the unsent replies, which may depend on the change, and
  // - after them, because they may contain the key's old value.
  virtual bool note_invalidation(ShardId /*from*/) { return false; }

 protected:
  ConnectionContext& c_;
};

// Lets a blocking command (BlockedCommand) try to get an element from a key at another shard. The
// reply to such an attempt is MOVED if the slot has meanwhile moved to this node's shard.
class FarTries {
 public:
  virtual ~FarTries() = default;

  virtual bool is_far(const kv::Call& call) const = 0;
  virtual void forward_try(std::uint64_t request, const kv::Call& call, FarRequest::Kind kind,
                           std::uint64_t place) = 0;
  // Cancels the blocked request at the other shard. Returns false if an attempt is in flight that
  // may have popped an element. The reply to that attempt will still arrive.
  virtual bool withdraw(std::uint64_t request) = 0;
};

}  // namespace holdfast::frontend
