#pragma once

#include <deque>

#include "frontend/compat/mirror.hpp"
#include "frontend/compat/relay_protocol.hpp"
#include "frontend/compat/tunnels.hpp"
#include "resp/reply_parser.hpp"

namespace holdfast::frontend {

// A client's request that its Relay has taken on.
struct ForwardedRequest {
  std::uint64_t request = 0;  // its number in the ReplyQueue; zero for a command of the mirror
  std::string command = {};   // see RelayedRequest
  std::optional<std::uint16_t> slot = {};  // may be kHomeSlot; none: it concerns all shards
  Instant since = {};
  std::size_t bytes = 0;  // that count for SharedState::forwarded_bytes
  bool may_write = false;
  bool is_slot_guessed = false;  // a script has declared no key
  // It must not be sent again, because a later request for its slot was executed.
  bool is_overtaken = false;
};

// One client's way to one shard: a tunnel, which is opened again when it is needed, and the
// requests that are under way in it. Their replies come in order.
class RelayLine {
 public:
  struct Answer {
    ForwardedRequest forwarded;
    RelayedReply outcome;
  };

  RelayLine(ConnectionContext& context, ShardId shard) : c_(context), shard_(shard) {}

  // Returns false if nothing can be sent now.
  bool prepare();
  // For how long prepare() has been failing.
  Duration down_time() const { return down_since_ ? c_.now - *down_since_ : Duration(); }
  // REQUIRES: prepare() has succeeded in this turn. For `slots`, see RelayedRequest.
  void send(ForwardedRequest forwarded, std::uint64_t slots = 0);
  // Does nothing without a tunnel, because the next one begins with the whole mirror.
  void send_mirror(const mirror::Commands& commands);
  // The client may miss something from now until the mirror is complete.
  void begin_gap() { has_gap_ = true; }

  void receive(std::string_view bytes);
  // Returns the next reply that has arrived, after passing on the pushes before it.
  std::optional<Answer> next_answer();
  // The tunnel is gone. Returns the outcomes of all requests.
  std::vector<Answer> end(TunnelEvent::Kind how);
  // Lets the guest send more, unless the replies pile up here. `is_urgent`: even then.
  void confirm(bool is_urgent);

  TunnelId tunnel() const { return tunnel_; }
  bool is_idle() const { return under_way_.empty(); }
  bool ends_with(std::uint64_t request) const {
    return !is_idle() && under_way_.back().request == request;
  }

 private:
  Tunnels& tunnels() const { return *c_.services.tunnels; }
  void forget_tunnel();

  ConnectionContext& c_;
  ShardId shard_;
  TunnelId tunnel_ = 0;
  resp::ReplyParser parser_;
  std::deque<ForwardedRequest> under_way_;
  std::size_t unconfirmed_bytes_ = 0;
  std::size_t mirror_commands_ = 0;  // under way
  std::optional<Instant> down_since_;
  bool has_gap_ = false;
};

}  // namespace holdfast::frontend
