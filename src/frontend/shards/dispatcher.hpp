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
  ShardId shard = {};   // where it was last sent; never changes if how.slots is set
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
//   - After a refusal, nothing is sent until all requests are answered. The refused ones go first.
//   - A kAfterWrites request waits for the writes in flight at other shards. Writes to its own
//     target shard need no wait: a shard that refuses an earlier write refuses this request too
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
  // Whether another request may be forwarded to `shard`. Once max-pending-bytes is reached, that is
  // allowed only for shards that use less than an equal share of this limit.
  bool has_room(ShardId shard) const;

  // Tracks a request that the caller submits to this node's replica itself. Returns the value for
  // kv::Call::routing.
  std::string add_submitted(Dispatch dispatch);
  // Queues the request, which a later send_due() sends.
  void add(Dispatch dispatch);
  void send_due();
  void wake() { retry_at_ = {}; }
  // Backs off: sends nothing for a delay that grows with the time elapsed after `since`.
  void pause(Instant since);
  // Tries to cancel the request. Returns false if it is a write that is already in flight.
  bool withdraw(Dispatch::Id id);

  // Takes a shard's answer. Returns false, leaving `completion` intact, if the request is unknown.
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
    // The shard's count of refusals when the first of these requests was sent. Later requests that
    // must keep their order carry it as kv::Routing::refusals_max.
    std::uint64_t refusals = 0;
    bool is_ordered = false;  // later requests must not overtake the ones in flight
    std::optional<Instant> down_since;
  };

  Router& router() const { return *c_.services.router; }
  bool is_own(ShardId shard) const { return shard == c_.services.machine.shards().own; }
  bool must_follow(const Route& route) const;
  bool try_send(Dispatch& dispatch);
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
