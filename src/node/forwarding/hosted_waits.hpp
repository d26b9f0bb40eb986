#pragma once

#include "frontend/core/node_services.hpp"
#include "node/forwarding/hosted_listeners.hpp"

namespace holdfast::node {

// Keeps the places of the far clients that wait in commands such as BLPOP, among those of this
// node's own clients; see frontend::BlockedCommand.
//
// When it is a client's turn, its node is only told so. A node that stalls therefore takes nothing,
// and all its clients lose their places until it asks for them again.
class HostedWaits {
 public:
  // The completions for this class have this bit in the number of their request.
  static constexpr std::uint64_t kRequestBit = std::uint64_t{1} << 63;

  HostedWaits(Context& node, Downstreams& streams, HostedListeners& listeners,
              frontend::NodeServices& services)
      : node_(node), streams_(streams), listeners_(listeners), services_(services) {}

  void receive(std::uint64_t client, const forwarded::Request& request, const kv::Call& call);
  void complete(replica::Completion&& completion);
  void wake(std::uint64_t client);
  void send_back(std::uint64_t client);  // its node must ask for a place again, perhaps elsewhere
  void end(std::uint64_t client);
  void detach(std::uint64_t stream);

  void end_turn(Instant now);
  Instant next_deadline() const {
    return called_.empty() ? Instant::max() : called_.begin()->first;
  }

 private:
  struct Wait {
    std::uint64_t number = 0;  // see forwarded::Request
    std::string command;       // of the last try, with its routing
    frontend::FarRequest how;
    std::uint64_t request = 0;    // that is under way at the replica; zero if there is none
    std::uint64_t answer_id = 0;  // zero if that request is the read of a woken XREAD
    bool is_reader = false;       // as in XREAD, it takes nothing
    bool is_looking = false;
    bool may_try = false;             // after the look
    bool is_ended = false;            // by its node, while it is in the log
    std::optional<Instant> due = {};  // for the try to which it was called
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
  std::set<std::pair<Instant, std::uint64_t>> called_;  // Wait::due, with the client
  std::uint64_t last_request_ = kRequestBit;
};

}  // namespace holdfast::node
