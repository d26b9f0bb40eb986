#pragma once

#include <optional>
#include <vector>

#include "frontend/core/local_command.hpp"

namespace holdfast::frontend {

struct ConnectionContext;

// Decides where the checked requests of a connection are executed. This class itself leaves them
// all to the node's replica, as a store without shards does; see ShardedExecutor for the others.
class Executor {
 public:
  enum class Kind : std::uint8_t { kLocal, kSharded, kCompatible, kFixed };

  Executor(ConnectionContext& context, Kind kind) : c_(context), kind_(kind) {}
  virtual ~Executor() = default;
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;

  Kind kind() const { return kind_; }
  // Whether the requests come from a client. Otherwise another node has checked and shown them.
  bool has_client() const { return kind_ != Kind::kFixed; }
  // Another executor takes over. REQUIRES: no request is under way.
  virtual void retire() {}

  // A request passes through these functions, in this order.
  virtual ClientCall parsed_call();
  virtual bool reads_through_log() const { return false; }
  // If this returns false, the command is held until is_released(), and is then offered again.
  virtual bool admits(const ClientCall& /*call*/) { return true; }
  virtual bool is_released() const;
  virtual std::optional<kv::Reply> refuse(const ClientCall& call) const;  // a command on data
  // May replace the words of a command in a transaction.
  virtual void rewrite(kv::Call& /*part*/, std::vector<std::string_view>& /*words*/) {}
  virtual replica::ReplyEncoder long_read_encoder() const;
  // Returns false if the caller must submit the call, which may have changed, to the replica.
  virtual bool take(std::uint64_t /*request*/, kv::Call& /*call*/, bool /*may_write*/) {
    return false;
  }
  // Gets each completion of the replica. Returns false if it is the client's reply.
  virtual bool take_back(replica::Completion& /*completion*/) { return false; }
  // The replies to requests that were taken, or taken back, come from here.
  virtual std::optional<replica::Completion> next_reply() { return std::nullopt; }
  virtual void wrap(replica::Completion& /*completion*/) const {}

  virtual void go_on() {}     // is called when replies were completed or written
  virtual void end_turn() {}  // is called before the output is taken

  // These four are for BlockedCommand. The reply to a forwarded try is MOVED if the slot has come
  // to this node's shard.
  virtual bool forwards_tries() const { return false; }
  virtual bool is_far(const kv::Call& /*call*/) const { return false; }
  virtual void forward_try(std::uint64_t /*request*/, const kv::Call& /*call*/,
                           FarRequest::Kind /*kind*/, std::uint64_t /*place*/) {}
  // Returns false if a try may have taken something, so that its reply will still come.
  virtual bool withdraw(std::uint64_t /*request*/) { return true; }
  // These two concern a blocking command that take() has taken as a whole.
  virtual void end_wait(const kv::Reply& /*reply*/) {}
  virtual void client_is_gone() {}

  // This command has changed the client's subscriptions to these names, or its tracking.
  virtual void listening_changed(const LocalCommand& /*command*/, kv::Args /*args*/,
                                 kv::Args /*names*/) {}
  // Returns false if the client must not get a message of this shard, or of its own for zero.
  virtual bool admits_message(ShardId /*from*/) { return true; }
  // Returns true if the invalidation must also come before the output that has not been sent yet.
  virtual bool note_invalidation(ShardId /*from*/) { return false; }

  // The Router reports these events.
  virtual void wake() {}
  virtual void answered(replica::Completion&& /*completion*/, std::optional<FarWait>&& /*wait*/) {}
  virtual void woken(std::uint64_t /*request*/, WakeUp&& /*wake_up*/) {}
  virtual void keys_dropped(ShardId /*shard*/) {}  // any of its keys may have changed or left
  // Between these two, the shard's invalidations may be lost, and its messages may be late.
  virtual void shard_lost(ShardId /*shard*/) {}
  virtual void shard_is_back(ShardId /*shard*/) {}

 protected:
  ConnectionContext& c_;

 private:
  Kind kind_;
};

}  // namespace holdfast::frontend
