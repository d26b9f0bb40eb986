#pragma once

#include <cstdint>
#include <vector>

#include "frontend/core/client_state.hpp"
#include "frontend/core/node_services.hpp"
#include "frontend/replies/reply_queue.hpp"

namespace holdfast::frontend {

// Follows one connection's pops from their submission until their replies leave, and reports their
// fates to the PopLedger.
class ClientPops {
 public:
  ClientPops(const NodeServices& services, const ClientState& client, const ReplyQueue& replies,
             const Instant& now)
      : services_(services), client_(client), replies_(replies), now_(now) {}
  ~ClientPops();
  ClientPops(const ClientPops&) = delete;
  ClientPops& operator=(const ClientPops&) = delete;

  // Makes the shard hold what the call takes, if the call is a pop whose client expects a reply.
  // The call must be submitted at once. Each try of a blocking command needs this again.
  void mark(std::uint64_t request, kv::Call& call) {
    if (call.row != nullptr && call.row->is_pop) mark_pop(request, call);
  }
  // Must be called with each reply. Returns false if the client is probably gone; the reply's
  // elements then go back, and must not be sent.
  bool admits(std::uint64_t request, const kv::Reply& reply) {
    return unanswered_ == 0 || note_result(request, reply);
  }
  // Gives back whatever the request has taken or may still take. Returns false if it is no pop, or
  // has no try under way.
  bool give_back(std::uint64_t request);
  // Must be called just before the replies to all requests before this one go to the socket.
  void send_before(std::uint64_t request) {
    if (!pops_.empty()) note_sending(request);
  }
  // The node itself is closing the connection.
  void note_dismissal() { is_dismissed_ |= !client_.has_hung_up; }
  // The client has closed its side.
  void note_hang_up() {
    is_after_trouble_ =
        services_.shared.abandoned_writes.had_trouble_since(client_.waits_since, now_);
  }
  // The client may be gone without a close, so its present requests must get no elements.
  void give_up_client() { first_trusted_ = replies_.next_number(); }
  bool awaits_result() const { return unanswered_ > 0; }

 private:
  struct Open {
    std::uint64_t request = 0;
    std::uint64_t number = 0;
    bool is_blocking = false;
    bool has_elements = false;
  };

  void mark_pop(std::uint64_t request, kv::Call& call);
  bool note_result(std::uint64_t request, const kv::Reply& reply);
  std::vector<Open>::iterator find_unanswered(std::uint64_t request);
  void note_sending(std::uint64_t end_request);
  bool may_stand_unread(const Open& pop) const;

  const NodeServices& services_;  // A node builds its first context before these are set.
  const ClientState& client_;
  const ReplyQueue& replies_;
  const Instant& now_;
  std::vector<Open> pops_;  // sorted by request
  std::size_t unanswered_ = 0;
  std::uint64_t first_trusted_ = 0;  // a request's number; see give_up_client()
  kv::Pop::Bytes marker_{};
  bool is_dismissed_ = false;
  bool is_after_trouble_ = false;  // the client has hung up after a stall or an outage of the node
};

}  // namespace holdfast::frontend
