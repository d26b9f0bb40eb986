#pragma once

#include "node/forwarding/shard_results.hpp"
#include "node/forwarding/upstream_requests.hpp"
#include "node/shards/shard_links.hpp"

namespace holdfast::node {

// This node's end of the stream over which it forwards requests to one other shard. The other end,
// the "host", is that shard's leader, or any of its nodes while no leader is reachable.
class Upstream {
 public:
  Upstream(Context& node, Channels& channels, ShardId shard)
      : node_(node), channels_(channels), shard_(shard), in_touch_at_(node.now()) {}

  // Whether forward() may be called now.
  bool is_ready(bool is_stale_read) const {
    return state_ == State::kOpen && (is_stale_read || requests_.may_send());
  }
  // The next five functions implement their namesakes in frontend::Router for this shard.
  bool is_in_doubt() const { return !requests_.has_epoch(); }
  bool had_outage_since(Instant since) const;
  std::uint64_t refusals() const { return refusals_; }
  std::uint64_t epochs_opened() const { return requests_.epochs_opened(); }
  void forward(replica::RequestKey key, const frontend::FarRequest& request, kv::Routing routing);
  void end_wait(std::uint64_t client);
  // Returns false, and drops the message, if there is no stream.
  bool send(const auto& message) {
    if (host_) channels_.send(host_, message);
    return static_cast<bool>(host_);
  }

  // Queues the results for delivery. Returns true if one is the reply to a successful write.
  bool receive(NodeId from, forwarded::Results&& results);
  void interrupted(NodeId from, forwarded::Interrupted message);
  // Notes that `from` has ended the given stream, or whichever is open if `stream` is nullopt.
  void dropped(NodeId from, std::optional<std::uint64_t> stream);

  // Detaches from a host that has failed or no longer leads. Returns the node to attach() to now,
  // or zero.
  NodeId choose_host(Instant now, const ShardLinks& links, bool is_wanted);
  void attach(NodeId host, forwarded::Attach message);
  bool has_left() const { return state_ == State::kLeaving && requests_.is_idle(); }
  void end_turn(Instant now, ShardResults& clients);
  bool has_results() const { return !results_.empty(); }

 private:
  enum class State : std::uint8_t { kClosed, kAttaching, kOpen, kSilent, kLeaving };

  NodeId self() const { return far_node(node_.replica.machine().shards().own, node_.options.id); }
  bool must_leave(Instant now, const ShardLinks& links, NodeId contact, bool is_wanted);
  void close();
  void watch_for_outage(Instant now);

  Context& node_;
  Channels& channels_;
  const ShardId shard_;
  // The last value of ShardLinks::history_of(), which changes when the shard loses log entries.
  std::uint64_t history_ = 0;
  NodeId host_;
  std::uint64_t stream_ = 0;
  State state_ = State::kClosed;
  // Without a host, this is the earliest time for the next attach. In kLeaving, it is the time by
  // which the host must know the new leader.
  Instant due_;
  Instant in_touch_at_;   // the last time at which a host was known to take requests
  Instant outage_until_;  // the latest time at which an outage was seen
  forwarded::Position received_;
  std::uint64_t refusals_ = 0;
  ShardResults::Queue results_;   // not yet delivered to the clients
  std::size_t untold_bytes_ = 0;  // bytes of results not yet acknowledged with ResultsTaken
  UpstreamRequests requests_{results_};
  std::set<std::uint64_t> waiting_;  // blocked clients that may be queued at the host
};

}  // namespace holdfast::node
