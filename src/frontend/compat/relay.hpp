#pragma once

#include <deque>
#include <map>

#include "frontend/compat/relay_line.hpp"
#include "frontend/shards/route.hpp"
#include "frontend/shards/whole_store.hpp"

namespace holdfast::frontend {

// The Executor of release 0.4.0, for a store in which some shard still has its rules. It sends each
// request through a tunnel to a Guest at the owner of its slot. Nothing is added to this room.
//
// A write is sent again only if its shard has refused it. Requests for one slot keep their order:
//   - All that are under way together were routed by the same map, so they take the same way.
//   - After a refusal, nothing is sent until all have come back. Then the refused ones go first.
class Relay final : public Executor {
 public:
  explicit Relay(ConnectionContext& context) : Executor(context, Kind::kCompatible) {}
  ~Relay() override { c_.services.shared.forwarded_bytes -= bytes_; }

  void retire() override;
  bool admits(const ClientCall& call) override;
  void rewrite(kv::Call& call, std::vector<std::string_view>& words) override;
  bool take(std::uint64_t request, kv::Call& call, bool may_write) override;
  bool take_back(replica::Completion& completion) override;
  std::optional<replica::Completion> next_reply() override;
  void go_on() override;
  void end_wait(const kv::Reply& reply) override;
  void client_is_gone() override;
  void listening_changed(const LocalCommand& command, kv::Args words, kv::Args names) override;
  void wake() override;

  void handle(const TunnelEvent& event);

 private:
  Router& router() const { return *c_.services.router; }
  // Whether the next request must wait until all earlier ones are answered. Otherwise it counts as
  // begun.
  bool must_wait(const Route& route);
  Tunnels& tunnels() const { return *c_.services.tunnels; }
  RelayLine& line_to(ShardId shard) { return lines_.try_emplace(shard, c_, shard).first->second; }
  std::size_t unanswered() const { return c_.out.replies.unanswered(); }
  bool send(ForwardedRequest& forwarded);
  bool send_to_all(ForwardedRequest& forwarded);
  void put_off(ForwardedRequest forwarded);
  void send_again();
  void note_answer(RelayLine::Answer answer);
  void note_refusal(ForwardedRequest forwarded, const kv::Reply& refusal);
  void note_executed(std::uint64_t request, std::optional<std::uint16_t> slot, bool may_write);
  void finish(ForwardedRequest forwarded, kv::Reply reply);
  void give_up(ForwardedRequest forwarded, const std::string& reason);
  void set_blocked(std::uint64_t request);  // zero ends the waiting
  void open_mirrors(bool is_late);
  void wake_in(Duration time);

  std::vector<std::string_view> with_script_;  // the words of the last request
  std::map<ShardId, RelayLine> lines_;
  RelayLine* reading_ = nullptr;  // has unread bytes
  std::deque<replica::Completion> finished_;
  std::map<std::uint64_t, ForwardedRequest> put_off_;  // by request
  std::optional<WholeStoreRequest> whole_;
  std::size_t bytes_ = 0;      // of all requests
  std::uint64_t version_ = 0;  // of the owners, when the requests under way were routed
  bool is_alone_ = false;      // no further request may begin
  bool may_retry_ = false;
  bool is_half_done_ = false;  // some shards have executed the write for all of them
  Instant refused_since_;      // without a change of the owners
  std::uint64_t blocked_ = 0;  // that request
  std::uint64_t mirrored_ =
      0;  // a silent request that waits for the guests, at most for two seconds
  Instant mirror_due_;
  Instant wakes_at_;
};

}  // namespace holdfast::frontend
