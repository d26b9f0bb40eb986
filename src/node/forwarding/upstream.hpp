#pragma once

#include "node/forwarding/shard_results.hpp"
#include "node/forwarding/upstream_requests.hpp"
#include "node/shards/shard_links.hpp"

namespace holdfast::node {

// This node's end of its stream with one other shard. The host is that shard's leader, or any of
// its nodes while no leader is in reach.
class Upstream {
 public:
  Upstream(Context& node, Channels& channels, ShardId shard)
      : node_(node), channels_(channels), shard_(shard) {}

  // See frontend::Router.
  bool is_ready(bool is_stale_read) const {
    return state_ == State::kOpen && (is_stale_read || requests_.may_send());
  }
  bool is_in_doubt() const { return !requests_.has_epoch(); }
  std::uint64_t refusals() const { return refusals_; }
  void forward(replica::RequestKey key, const frontend::FarRequest& request, kv::Routing routing);
  void end_wait(std::uint64_t client);
  // Returns false, and drops the message, if there is no stream.
  bool send(const auto& message) {
    if (host_) channels_.send(host_, message);
    return static_cast<bool>(host_);
  }

  // Returns true if one of the results is the success of a write.
  bool receive(NodeId from, forwarded::Results&& results);
  // The host has ended this stream, or with nullopt any.
  void dropped(NodeId from, std::optional<std::uint64_t> stream);

  // Leaves a host that has failed, or no longer leads. Returns the next one if it is time to
  // attach.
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

  Context& node_;
  Channels& channels_;
  const ShardId shard_;
  std::uint64_t history_ = 0;  // see ShardLinks::history_of()
  NodeId host_;
  std::uint64_t stream_ = 0;
  State state_ = State::kClosed;
  Instant due_;  // of the next attach, or of the end of kLeaving
  forwarded::Position received_;
  std::uint64_t refusals_ = 0;
  ShardResults::Queue results_;   // that the clients have not got yet
  std::size_t untold_bytes_ = 0;  // see forwarded::ResultsTaken
  UpstreamRequests requests_{results_};
  std::set<std::uint64_t> waiting_;  // clients for which the host may keep a place
};

}  // namespace holdfast::node
