#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "sim/events.hpp"
#include "sim/rng.hpp"

namespace holdfast::sim {

using StreamId = std::uint64_t;

// The client's side of a connection to a node.
class StreamEnd {
 public:
  virtual ~StreamEnd() = default;
  virtual void stream_connected(StreamId id) = 0;
  virtual void stream_received(StreamId id, std::string_view bytes) = 0;
  // The connection could not be opened, or it was closed. Nothing more will arrive on it.
  virtual void stream_closed(StreamId id) = 0;
};

// The delays and faults of connections. Bytes travel in chunks; each probability is for one chunk.
struct StreamConditions {
  Duration delay_min = std::chrono::microseconds(50);
  Duration delay_max = std::chrono::milliseconds(1);
  double split = 0.1;  // the chunk arrives in two parts
  double tear = 0;     // the connection breaks in the middle of the chunk
};

// Connections between clients and nodes. They carry bytes in order, split into chunks at any place,
// until one side closes the connection, the node dies or the network breaks it. When the network
// between a client and a node is cut, nothing arrives and nobody is notified, so the client needs a
// timeout.
class Streams {
 public:
  // The nodes' side of the connections.
  class NodeSide {
   public:
    virtual ~NodeSide() = default;
    // Returns false if the node does not accept connections.
    virtual bool stream_accepted(NodeId node, StreamId id) = 0;
    virtual void stream_received(NodeId node, StreamId id, std::string_view bytes) = 0;
    virtual void stream_closed(NodeId node, StreamId id) = 0;
  };

  Streams(Events& events, Rng rng, NodeSide& node_side)
      : events_(events), rng_(rng), node_side_(node_side) {}

  Instant now() const { return events_.now(); }  // the true time, not that of a node's clock

  using Log = std::function<void(NodeId, const std::string&)>;
  void set_log(Log log) { log_ = std::move(log); }  // gets all that is sent
  // The watcher gets the bytes that a node hands to a socket that it believes to be open.
  using Watcher = std::function<void(std::string_view bytes)>;
  void watch(Watcher watcher) { watcher_ = std::move(watcher); }
  void set_conditions(const StreamConditions& conditions) { conditions_ = conditions; }
  const StreamConditions& conditions() const { return conditions_; }

  // For the client. REQUIRES: `end` lives until it has closed the stream or has received
  // stream_closed().
  StreamId connect(StreamEnd& end, std::uint64_t client, NodeId node, bool is_shard_port = false);
  void send_to_node(StreamId id, std::string_view bytes);
  void close_by_client(StreamId id);
  // The client reads nothing for this long, and its socket is full.
  void stall(StreamId id, Duration time) { streams_.at(id).full_until = now() + time; }
  // Whether the node's process is gone, and nothing further will arrive from it.
  bool is_orphaned(StreamId id) const;
  // For the node.
  bool is_full(StreamId id) const {
    return streams_.contains(id) && now() < streams_.at(id).full_until;
  }
  void note_handed_over(std::string_view bytes) const {
    if (watcher_) watcher_(bytes);
  }
  bool is_at_shard_port(StreamId id) const { return streams_.at(id).is_shard_port; }
  void send_to_client(StreamId id, std::string_view bytes);
  void close_by_node(StreamId id);
  // The process of the node is gone. If `system_survives`, the operating system is still running
  // and closes the connections. Otherwise the clients are not notified.
  void node_died(NodeId node, bool system_survives);

  void cut(std::uint64_t client, NodeId node) { cut_.insert({client, node}); }
  void heal() { cut_.clear(); }
  bool is_cut(std::uint64_t client, NodeId node) const { return cut_.contains({client, node}); }
  // Whether the node's machine would answer a keep-alive probe on this connection.
  bool is_answered(StreamId id) const;
  // Breaks a random open connection, if there is one.
  void break_one();
  std::uint64_t broken() const { return broken_; }

 private:
  struct Stream {
    StreamEnd* end = nullptr;
    std::uint64_t client = 0;
    NodeId node;
    bool is_shard_port = false;
    bool accepted = false;
    bool node_closed = false;    // the node has closed its side; bytes under way still arrive
    bool silent = false;         // bytes were lost in a cut; nothing arrives, even after heal()
    Instant to_node, to_client;  // when the last bytes in this direction arrive
    Instant full_until;
  };
  using Map = std::map<StreamId, Stream>;

  void log(StreamId id, char direction, std::string_view bytes) const;
  Instant next_arrival(Instant& last);
  // Returns the stream, or null if nothing gets through on it.
  Stream* passable(StreamId id);
  void carry_to_node(StreamId id, std::string bytes);
  void carry_to_client(StreamId id, std::string bytes);
  void notify_client_closed(StreamId id);
  void break_stream(StreamId id);
  template <class Carry>
  void in_chunks(StreamId id, std::string_view bytes, Carry carry);

  Events& events_;
  Rng rng_;
  NodeSide& node_side_;
  StreamConditions conditions_;
  Log log_;
  Watcher watcher_;
  Map streams_;
  std::set<std::pair<std::uint64_t, NodeId>> cut_;
  StreamId last_id_ = 0;
  std::uint64_t broken_ = 0;
};

}  // namespace holdfast::sim
