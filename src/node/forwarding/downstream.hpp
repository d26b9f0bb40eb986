#pragma once

#include <deque>
#include <map>

#include "node/channel/channels.hpp"
#include "node/forwarding/messages.hpp"

namespace holdfast::node {

// A stream that sends results to one peer: a node of another shard that forwards requests here.
//
// On this node, the id of a peer's client is the stream's id plus the client's number at the peer.
// A new stream gets a new id, so late results for an ended stream match no client and are dropped.
class Downstream {
 public:
  static constexpr std::uint64_t kClientsMax = std::uint64_t{1} << 40;
  static constexpr std::uint64_t id_of(std::uint64_t client) { return client - number_of(client); }
  static constexpr std::uint64_t number_of(std::uint64_t client) { return client % kClientsMax; }

  Downstream(NodeId peer, const forwarded::Attach& attach)
      : peer_(peer), stream_(attach.stream), told_{attach.received} {}

  void add(forwarded::Result result);
  void add_if_new(forwarded::Published message);
  void note_barrier(std::uint64_t number) { barrier_ = std::max(barrier_, number); }
  // Called once all pub/sub messages up to `at` were added. Queues a forwarded::Progress if:
  //  - a new barrier has completed (note_barrier()), for which the peer is waiting, or
  //  - the periodic report `is_due`, and `at` has advanced.
  void note_progress(forwarded::Position at, bool is_due);

  void flush(Instant now, Channels& channels, const kv::Forwarders& forwarders);
  void note_taken(std::uint64_t bytes) { untaken_bytes_ -= std::min(bytes, untaken_bytes_); }

  // While this is set, the peer's requests for the log may be old; see forwarded::Interrupted.
  bool is_interrupted() const { return is_interrupted_; }
  void set_interrupted(bool is_interrupted) { is_interrupted_ = is_interrupted; }

  NodeId peer() const { return peer_; }
  std::uint64_t stream() const { return stream_; }
  std::size_t unsent_bytes() const { return unsent_bytes_; }
  Duration stuck_for(Instant now) const { return unsent_.empty() ? Duration() : now - moved_at_; }

 private:
  NodeId peer_;
  std::uint64_t stream_;
  forwarded::Progress told_;
  std::uint64_t barrier_ = 0;
  std::deque<std::pair<forwarded::Result, std::size_t>> unsent_;  // (result, size in bytes)
  std::size_t unsent_bytes_ = 0;
  std::uint64_t untaken_bytes_ = 0;
  Instant moved_at_;
  bool is_interrupted_ = false;
};

using Downstreams = std::map<std::uint64_t, Downstream>;  // by id

// Does nothing if the client's stream has ended.
void send_to(Downstreams& streams, std::uint64_t client, forwarded::Result result);

// Returns the clients in `by_client`, a map keyed by client id, that belong to `stream`.
std::vector<std::uint64_t> clients_of(std::uint64_t stream, const auto& by_client) {
  std::vector<std::uint64_t> clients;
  for (auto at = by_client.lower_bound(stream);
       at != by_client.end() && Downstream::id_of(at->first) == stream; ++at)
    clients.push_back(at->first);
  return clients;
}

}  // namespace holdfast::node
