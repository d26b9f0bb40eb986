#pragma once

#include <deque>
#include <map>

#include "frontend/relay_line.hpp"
#include "frontend/route.hpp"
#include "frontend/whole_store.hpp"

namespace holdfast::frontend {

// The part of a Connection that makes a store with several shards look like one Redis. It sends
// each request to the owner of its slot; see docs/internals/shards.md.
//
// A write is sent again only if its shard has refused it. Requests for one slot keep their order:
//   - All that are under way together were routed by the same map, so they take the same way.
//   - After a refusal, nothing is sent until all have come back. Then the refused ones go first.
class Relay {
 public:
  explicit Relay(ConnectionContext& context) : c_(context) {}
  ~Relay() { c_.services.shared.relayed_bytes -= bytes_; }
  Relay(const Relay&) = delete;
  Relay& operator=(const Relay&) = delete;
  // Returns null unless the client needs a relay, or has needed one.
  static Relay* of(ConnectionContext& c);

  // Whether the next request must wait until all earlier ones are answered. Otherwise it counts as
  // begun.
  bool must_wait(Route::Company company);
  // Returns false if the caller must submit the request at this node.
  bool take(std::uint64_t request, const kv::Call& call, const Route& route, bool may_write);
  // Gets the reply to each such request. Returns true if it is a refusal, and the relay goes on.
  bool take_back(replica::Completion& completion);

  // Afterwards, next_reply() must be called until it returns nothing.
  void handle(const TunnelEvent& event);
  std::optional<replica::Completion> next_reply();
  // Must be called when replies were completed or written.
  void go_on();

  // The client waits at another shard. For the other two, see BlockedCommand.
  bool is_blocked() const { return blocked_ != 0; }
  void end_wait(kv::Reply reply);
  void client_is_gone();

  // Keeps back the reply to the next command until the guests have its change, or for two seconds.
  void await_mirror(const kv::Command& row);
  // The client's own subscriptions or its tracking have changed, by this command.
  void mirror(const kv::Command& row, kv::Args words);

 private:
  Tunnels& tunnels() const { return *c_.services.tunnels; }
  RelayLine& line_to(ShardId shard) { return lines_.try_emplace(shard, c_, shard).first->second; }
  std::size_t unanswered() const;
  void refuse_if_partial(replica::Completion& completion) const;
  bool send(Errand& errand);
  bool send_to_all(Errand& errand);
  void put_off(Errand errand);
  void send_again();
  void note_answer(RelayLine::Answer answer);
  void note_refusal(Errand errand, const kv::Reply& refusal);
  void note_executed(std::uint64_t request, std::optional<std::uint16_t> slot, bool may_write);
  void finish(Errand errand, kv::Reply reply);
  void give_up(Errand errand, const std::string& reason);
  void set_blocked(std::uint64_t request);  // zero ends the waiting
  void open_mirrors(bool is_late);
  void wake_in(Duration time);

  ConnectionContext& c_;
  std::map<ShardId, RelayLine> lines_;
  RelayLine* reading_ = nullptr;  // has unread bytes
  std::deque<replica::Completion> finished_;
  std::map<std::uint64_t, Errand> put_off_;  // by request
  std::optional<WholeStoreRequest> whole_;
  std::size_t bytes_ = 0;      // of all errands
  std::uint64_t version_ = 0;  // of the owners, when the requests under way were routed
  bool is_alone_ = false;      // no further request may begin
  bool may_retry_ = false;
  bool is_half_done_ = false;   // some shards have executed the write for all of them
  Instant refused_since_;       // without a change of the owners
  std::uint64_t blocked_ = 0;   // that request
  std::uint64_t mirrored_ = 0;  // the silent request of await_mirror()
  Instant mirror_due_;
  Instant wakes_at_;
};

}  // namespace holdfast::frontend
