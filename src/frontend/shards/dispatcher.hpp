#pragma once

#include <deque>
#include <map>
#include <set>

#include "frontend/shards/route.hpp"

namespace holdfast::frontend {

// A request, or a part of one, that a single shard executes.
struct Dispatch {
  struct Id {
    std::uint64_t request = 0;  // its number in the ReplyQueue
    std::uint64_t part = 0;     // counts from 1; zero for a whole request

    // Both numbers are packed into one integer, to fit into a replica::RequestKey.
    static constexpr int kPartShift = 48;
    std::uint64_t packed() const { return part << kPartShift | request; }
    static Id unpack(std::uint64_t id) {
      return {id % (std::uint64_t{1} << kPartShift), id >> kPartShift};
    }
    auto operator<=>(const Id&) const = default;
  };

  Id id;
  Route route = {};
  FarRequest how = {};       // how.command is unused; see `command`
  std::string command = {};  // empty if the request went straight to this node's replica
  Instant since = {};
  ShardId shard = {};   // where the request was last sent; fixed if how.slots is set
  ShardSet needs = {};  // shards that must also be up before the request is sent
  std::uint64_t flush_id = 0;
  // The request names scripts by hash. A shard refuses it if any of these scripts is missing there.
  bool has_scripts = false;
  bool brings_scripts = false;
  // A later request for the same slot was executed, so this request must not be retried.
  bool is_overtaken = false;
  bool awaits_client = false;  // held back until the client has read its earlier replies
  int refusals = 0;
  std::size_t bytes = 0;  // this request's share of SharedState::forwarded_bytes
};

// Sends one connection's requests to the shards that own their slots, and retries refused ones.
// These rules keep the order that Route::Ordering demands:
//   - All requests in flight were routed by the same slot map, so those for a slot share one path.
//   - The requests in flight to a shard share one epoch. The shard refuses those of an older epoch,
//     so a request of a newer one would overtake them.
//   - After a refusal, nothing is sent until all requests are answered. The refused ones go first.
//   - A kAfterWrites request waits for the writes in flight at other shards. It need not wait for
//     writes to the same shard. If that shard refuses such a write, it refuses this request too
//     (kv::Routing::refusals_max), so both are retried in order.
class Dispatcher {
 public:
  struct Done {
    Dispatch dispatch;
    replica::Completion completion;
  };

  explicit Dispatcher(ConnectionContext& context) : c_(context) {}
  ~Dispatcher();
  Dispatcher(const Dispatcher&) = delete;
  Dispatcher& operator=(const Dispatcher&) = delete;

  bool empty() const { return open_.empty(); }
  bool may_add(const Route& route) const;
  // Whether the request could overtake an earlier write that it must follow: the write went to
  // another shard and got UNKNOWN, and that shard may still execute it.
  bool follows_doubt(const Route& route) const;
  // Whether another request may be forwarded to `shard`. Once max-pending-bytes is reached, a shard
  // gets more requests only while it uses less than an equal share of that limit.
  bool has_room(ShardId shard) const;

  // Tracks a request without sending it, because the caller submits it to this node's replica.
  // Returns the value for kv::Call::routing.
  std::string add_submitted(Dispatch dispatch);
  // Queues the request, which a later send_due() sends.
  void add(Dispatch dispatch);
  void send_due();
  void wake() { retry_at_ = {}; }
  // Backs off: sends nothing for a while. The longer ago `since` is, the longer the pause.
  void pause(Instant since);
  // Cancels the request. Returns false for a write in flight, which can't be cancelled.
  bool withdraw(Dispatch::Id id);

  // Takes a shard's answer. If this Dispatcher has no such request in flight, returns false and
  // leaves `completion` intact.
  bool receive(replica::Completion& completion);
  // Notes that `request` was executed. An earlier, refused request for the same slot must no longer
  // be retried, unless both are reads.
  void note_overtaking(std::uint64_t request, std::uint16_t slot, bool may_write);
  bool has_done() const { return !done_.empty(); }
  std::optional<Done> take_done();
  // To be called when the client has all its replies. Forgets past failures, so that they don't
  // make later requests fail.
  void end_pipeline();

 private:
  // The state of the requests that are in flight to one shard.
  struct Line {
    std::size_t requests = 0;
    std::size_t writes = 0;
    // The shard's count of refusals when the first of these requests was sent. A later request that
    // must stay in order carries this count (kv::Routing::refusals_max). If the shard's count has
    // risen since, the shard refuses that request too, so it can't overtake a retry.
    std::uint64_t refusals = 0;
    std::uint64_t epochs_opened = 0;  // Router::epochs_opened() when these requests were sent
    bool is_ordered = false;          // later requests must not overtake the ones in flight
    std::optional<Instant> down_since;
  };

  Router& router() const { return *c_.services.router; }
  bool is_own(ShardId shard) const { return shard == c_.services.machine.shards().own; }
  bool must_follow(const Route& route) const;
  bool try_send(Dispatch& dispatch);
  void withdraw_after_outage(const Dispatch& dispatch);
  ShardId find_unready(const Dispatch& dispatch);
  kv::Routing note_sent(Dispatch& dispatch);
  void note_back(const Dispatch& dispatch);
  void submit(const Dispatch& dispatch, const kv::Routing& routing);
  bool is_early_read(const Dispatch& dispatch) const;
  void note_refusal(Dispatch& dispatch, replica::Completion& completion);
  void note_executed(const Dispatch& dispatch, const kv::Reply& reply);
  void count_bytes(Dispatch& dispatch, std::size_t bytes);
  void finish(Dispatch::Id id, replica::Completion completion);
  void give_up(std::uint64_t request, const std::string& reason);

  ConnectionContext& c_;
  std::map<Dispatch::Id, Dispatch> open_;
  std::set<Dispatch::Id> unsent_;  // the requests in open_ that wait to be sent or resent
  std::deque<Done> done_;
  std::map<ShardId, Line> lines_;
  std::size_t under_way_ = 0;
  std::size_t writes_ = 0;     // the number of writes in flight
  std::uint64_t version_ = 0;  // Router::owners_version() when the requests in flight were routed
  bool has_refusal_ = false;   // a request was refused since under_way_ was last zero
  Instant retry_at_;
  std::set<ShardId> unknown_at_;  // shards that answered a write of this pipeline with UNKNOWN
  SlotSet doubtful_;              // slots for which a write got UNKNOWN at this node's shard
};

// Returns the source of a script that a client of this node has sent, or null.
const std::string* find_script(const ConnectionContext& c, std::string_view hash);

}  // namespace holdfast::frontend
