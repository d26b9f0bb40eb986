#pragma once

#include <bitset>
#include <optional>
#include <string>
#include <vector>

#include "frontend/shared/subscriptions.hpp"
#include "kv/shards/routing.hpp"
#include "kv/shards/slot_map.hpp"
#include "replica/core/types.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::frontend {

using ShardSet = std::bitset<kShardsMax + 1>;  // indexed by ShardId::value()

// A validated request that is forwarded to the shard that owns its slot.
struct FarRequest {
  enum class Kind : std::uint8_t {
    kRead,
    kLog,
    // The remaining kinds are for commands such as BLPOP. After a null reply, the owner keeps the
    // client in its queue of waiters, and sends a WakeUp when an element is available.
    kTry,      // executes the command unless another client is ahead in the queue
    kLastTry,  // executes the command in any case, because its timeout has expired
    kWait,     // only joins the queue
  };

  Kind kind = Kind::kRead;
  std::string_view command = {};  // kv::LoggedWords, encoded by kv::put_command()
  bool may_write = false;
  Duration max_stale = {};
  // If not zero, a checksum of the slots that the sender expects the shard to own, from
  // kv::SlotMap::digest_of(). The shard refuses the request if its slots differ.
  std::uint64_t slots = 0;
  // The client's position in the queue of Waiters, or zero if it has none yet.
  std::uint64_t place = 0;
  // If set, the request may run as a LongRead, which encodes its reply in this protocol.
  std::optional<resp::Protocol> long_read_protocol = {};
  bool is_no_touch = false;
  bool is_cached = false;  // the client caches the reply; see CLIENT TRACKING

  static auto fields(auto& m) {
    return std::tie(m.kind, m.command, m.may_write, m.max_stale, m.slots, m.place,
                    m.long_read_protocol, m.is_no_touch, m.is_cached);
  }
};

// The owner of a slot sends this when it has added a forwarded client to its queue of waiters.
struct FarWait {
  std::vector<std::string> words;  // the command to send for retries; see kv::waiting_of()
  std::uint64_t place = 0;
  // True if the owner is sure that the keys had no element for the command. Otherwise they may have
  // elements that are reserved for clients ahead in the queue.
  bool has_found_nothing = false;

  static auto fields(auto& m) { return std::tie(m.words, m.place, m.has_found_nothing); }
};

struct WakeUp {
  enum class Kind : std::uint8_t {
    kTry,
    kTryEarly,   // a pending write is expected to add an element
    kWaitAgain,  // the owner has removed the client from its queue
    // The owner has retried the command itself, and `reply` is the result. It does so for commands
    // that remove nothing, such as XREAD.
    kReply,
  };

  Kind kind = Kind::kTry;
  kv::Reply reply = {};

  static auto fields(auto& m) { return std::tie(m.kind, m.reply); }
};

// The Router reports these events to a connection.
class ShardEvents {
 public:
  virtual ~ShardEvents() = default;

  virtual void wake() = 0;
  virtual void answered(replica::Completion&& completion, std::optional<FarWait>&& wait) = 0;
  virtual void woken(std::uint64_t request, WakeUp&& wake_up) = 0;
  // Any key of the shard may have changed, or moved to another shard.
  virtual void keys_dropped(ShardId shard) = 0;
  // From shard_lost() until shard_is_back(), the shard's cache invalidations may be lost, and its
  // Pub/Sub messages may be late.
  virtual void shard_lost(ShardId shard) = 0;
  virtual void shard_is_back(ShardId shard) = 0;
};

// The interface through which a connection reaches the other shards; see
// docs/internals/forwarding.md. Results are delivered to the connection's ShardEvents, but never
// from within a call to the Router.
class Router {
 public:
  virtual ~Router() = default;

  // The newest slot map that this node knows, and a number that changes whenever the map does.
  virtual const kv::SlotMap& owners() const = 0;
  virtual std::uint64_t owners_version() const = 0;
  // The number of requests that reached the shard's log but were refused when applied, as far as
  // this node knows. The true count, kv::Forwarders::refusals(), may be higher.
  virtual std::uint64_t refusals(ShardId shard) const = 0;
  // Rises whenever this node opens an epoch for its writes at the shard; see kv::Forwarders.
  virtual std::uint64_t epochs_opened(ShardId shard) const = 0;
  // Whether a write that got UNKNOWN at this node may still be executed by the shard.
  virtual bool is_in_doubt(ShardId shard) const = 0;
  // Whether this other shard was out of reach, or has had an outage, at some time after `since`.
  virtual bool had_outage_since(ShardId /*shard*/, Instant /*since*/) const { return false; }
  // Whether reads at this node's own shard must go through the log. That is the case while a write
  // at this shard is in doubt (see above), and a later write has succeeded at another shard. In the
  // log, the read runs only after the outcome of the doubtful write is settled.
  virtual bool must_read_through_log() const = 0;

  // Whether forward() may be called now. If not, the client is woken when that changes.
  virtual bool prepare(std::uint64_t client, ShardId shard, bool is_stale_read) = 0;
  // Sends the request, which gets one answer. If that answer is a kv::Refusal, the request may be
  // sent again.
  virtual void forward(ShardId shard, replica::RequestKey key, const FarRequest& request,
                       kv::Routing routing) = 0;
  // Removes a blocked client from the owner's queue, and cancels its pending attempt unless that
  // attempt is already in the log.
  virtual void end_wait(std::uint64_t client) = 0;

  // Call announce() before the client subscribes to `names`, so that the other shards start to send
  // those messages. Call settle_subscriptions() afterwards, to withdraw any names to which the
  // client did not subscribe after all.
  virtual void announce(std::uint64_t client, Subscriptions::Kind kind, kv::Args names) = 0;
  virtual void settle_subscriptions(std::uint64_t client) = 0;
  virtual void subscriptions_changed(std::uint64_t client, Subscriptions::Kind kind,
                                     kv::Args names) = 0;
  virtual void tracking_changed() = 0;

  // Begins a barrier, and returns its number. The barrier covers all writes that `shards` have
  // acknowledged by now. It passes, and wakes the client, once this node has delivered the messages
  // and invalidations of these writes. It does not wait for a shard that is reported as lost.
  virtual std::uint64_t begin_barrier(std::uint64_t client, ShardSet shards) = 0;
  virtual bool has_passed(std::uint64_t barrier, ShardSet shards) const = 0;

  virtual void wake_at(std::uint64_t client, Instant time) = 0;
  // Sends an invalidation to the client or its REDIRECT target. Empty `keys` means all keys.
  virtual void invalidate(std::uint64_t client, ShardId from, kv::Args keys) = 0;
};

}  // namespace holdfast::frontend
