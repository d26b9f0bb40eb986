#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>

#include "kv/core/call.hpp"
#include "kv/store/notifier.hpp"

namespace holdfast::kv {

// A message that was published to a channel.
struct Message {
  std::string_view channel;
  std::string_view text;
  bool is_sharded = false;   // by SPUBLISH
  std::size_t position = 0;  // see Notifier::position
  // If the other shards must get it, too: its number among such messages of this shard, from one.
  // It is then reported even without Interest::messages.
  std::uint64_t number = 0;
};

struct ColdValue;

// Receives the results of applied batches, in the order of the commands.
class ApplyEvents {
 public:
  virtual ~ApplyEvents() = default;
  // The requests of a batch from this node follow, or the rest of them after a pause.
  virtual void batch_begins(NodeId /*source*/) {}
  // Asked before each request. If it is true, StateMachine::apply() pauses.
  virtual bool wants_pause_before(const Call& /*request*/) { return false; }
  // A transaction or script is about to wait for these records. If the result is true, it is undone
  // instead, and StateMachine::apply() pauses before it.
  virtual bool postpones_for(std::span<const ColdValue> /*records*/) { return false; }
  // A request is about to be executed. Its result is reported next.
  virtual void executing() {}
  virtual void applied(NodeId source, Index epoch, std::uint64_t seq, Reply reply) = 0;
  // A batch was not applied because earlier commands are missing. `expected` is the sequence number
  // that must come next from this source node.
  virtual void gap(NodeId source, Index epoch, std::uint64_t expected) = 0;
  // The entry's Allowance has ended a batch before the command with this sequence number.
  virtual void cut_short(NodeId /*source*/, Index /*epoch*/, std::uint64_t /*next_seq*/) {}
  // `nonce` is that of the OpenEpoch batch.
  virtual void opened(NodeId source, std::uint64_t nonce, Index epoch) = 0;

  // A script has called redis.log().
  virtual void logged(const Origin& /*origin*/, script::LogLevel /*level*/,
                      std::string_view /*text*/) {}

  // A script calls a command. `name` is that in the command table.
  virtual void called(const Origin& /*origin*/, std::uint32_t /*database*/,
                      std::string_view /*name*/, Args /*args*/) {}
  // Such a command has replied with an error. Unless it was executed, called() was left out.
  virtual void call_failed(const Origin& /*origin*/, std::string_view /*name*/,
                           const Reply& /*error*/, bool /*was_executed*/) {}
  // The scripts of a request have called audited commands. The request's result is reported next.
  virtual void audited(const Origin& /*origin*/, std::string_view /*user*/,
                       std::string_view /*address*/, const AuditedCalls& /*calls*/) {}

  using KeyTest = std::function<bool(std::optional<std::string_view> key)>;
  // Clients may also want to know about published messages and about changes of keys. Each is
  // reported before the result of the command that caused it.
  struct Interest {
    bool messages = false;
    bool changes = false;
    bool calls = false;  // the arguments of commands that scripts call
    bool expiries =
        false;  // with `changes`: also of keys that have expired but are not removed yet
    // With `changes`: tells whether a client must read the changed key before the next request.
    const KeyTest* wakes_reader = nullptr;
  };
  Interest interest;  // nothing else is reported
  // Gets the keys that the scripts of a command have read, before its result is reported. See
  // ReadContext.
  KeyNames* keys_read = nullptr;
  virtual void published(const Origin& /*origin*/, const Message& /*message*/) {}
  // nullopt: all keys may have changed.
  virtual void changed(const Origin& /*origin*/, std::optional<std::string_view> /*key*/) {}
};

}  // namespace holdfast::kv
