#pragma once

#include "frontend/core/node_services.hpp"
#include "node/forwarding/hosted_listeners.hpp"

namespace holdfast::node {

// Queues far clients that block in commands such as BLPOP, in the same queues as this node's own
// blocked clients; see frontend::BlockedCommand.
//
// When an element arrives for a far client, this class does not pop it, because the client's node
// may hang and never deliver it. Instead, it asks that node to send the command again, as a
// non-blocking attempt (a "try"). If no try arrives in time, that node's clients are dequeued, and
// the node is told to queue them again.
class HostedWaits {
 public:
  // This bit is set in the number of each request that this class submits to the replica. It shows
  // which completions must be passed to complete().
  static constexpr std::uint64_t kRequestBit = std::uint64_t{1} << 63;

  HostedWaits(Context& node, Downstreams& streams, HostedListeners& listeners,
              frontend::NodeServices& services)
      : node_(node), streams_(streams), listeners_(listeners), services_(services) {}

  void receive(std::uint64_t client, const forwarded::Request& request, const kv::Call& call);
  void complete(replica::Completion&& completion);
  void wake(std::uint64_t client);
  // Dequeues the client, and tells its node to queue it again, perhaps at another shard.
  void send_back(std::uint64_t client);
  void end(std::uint64_t client);
  void detach(std::uint64_t stream);

  void end_turn(Instant now);
  Instant next_deadline() const {
    return called_.empty() ? Instant::max() : called_.begin()->first;
  }

 private:
  struct Wait {
    std::uint64_t number = 0;  // the client's own number for the blocking command
    std::string command;       // the last attempt, encoded with its kv::Routing
    frontend::FarRequest how;
    std::uint64_t request = 0;  // the request in flight at the replica; zero if there is none
    // The id for the forwarded::Answer to `request`, or zero if no Answer is owed. For example,
    // none is owed when this node retries a woken XREAD on its own.
    std::uint64_t answer_id = 0;
    bool is_reader = false;   // the command removes nothing, like XREAD
    bool is_looking = false;  // a read-only EXISTS is in flight in place of the command
    // Whether the command itself is submitted after the EXISTS, provided that it may find
    // something.
    bool may_try = false;
    bool is_ended = false;            // the wait was cancelled while a write was in flight
    std::optional<Instant> due = {};  // the deadline for the woken client's next attempt
  };

  frontend::Waiters& waiters() const { return services_.shared.waiters; }
  bool is_futile(const kv::Call& call, const std::optional<kv::Waiting>& how) const;
  void begin(std::uint64_t client, Wait& wait, const kv::Call& call);
  void submit(std::uint64_t client, Wait& wait, const kv::Call& call, Duration max_stale = {});
  void found_nothing(std::uint64_t client, Wait& wait, kv::Reply reply);
  void await_try(std::uint64_t client, Wait& wait);
  void tell(std::uint64_t client, const Wait& wait, frontend::WakeUp wake_up);
  void forget(std::uint64_t client);

  Context& node_;
  Downstreams& streams_;
  HostedListeners& listeners_;
  frontend::NodeServices& services_;
  std::map<std::uint64_t, Wait> waits_;                 // by client
  std::set<std::pair<Instant, std::uint64_t>> called_;  // (Wait::due, client)
  std::uint64_t last_request_ = kRequestBit;
};

}  // namespace holdfast::node
