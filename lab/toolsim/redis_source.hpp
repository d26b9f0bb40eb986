#pragma once

#include <map>
#include <string>
#include <vector>

#include "resp/request_parser.hpp"
#include "sim/streams.hpp"

namespace holdfast::sim {

// A model of a Redis 7 master, as far as `holdfast import --follow` uses it. Its only key is
// kKey, to which a client of its own appends "s1,", "s2," and so on, whenever Redis would let it.
class RedisSource final : private Streams::NodeSide {
 public:
  static constexpr const char* kKey = "numbers";

  RedisSource(Events& events, Rng rng);

  Streams& streams() { return streams_; }
  // The value of the key, which has all writes that were acknowledged since the last restart.
  const std::string& value() const { return value_; }
  bool refuses_writes() const;
  bool has_saved_settings() const { return saved_settings_ == settings_; }

  // The server executes nothing for this time.
  void hang(Duration time);
  void close_connections();
  // The server comes back empty, with another history and the settings that it has saved.
  void restart();

 private:
  using Words = std::vector<std::string>;
  using Settings = std::map<std::string, std::string>;
  struct Peer {
    resp::RequestParser parser;
    std::string name;
    bool is_replica = false;
    bool is_closed = false;  // the commands that have arrived before are still executed
    std::uint64_t acknowledged = 0;
  };

  bool stream_accepted(NodeId node, StreamId id) override;
  void stream_received(NodeId node, StreamId id, std::string_view bytes) override;
  void stream_closed(NodeId node, StreamId id) override;

  void tick();
  void try_write();
  void propagate(const Words& words);
  void serve();
  std::string execute(StreamId id, const Words& words);
  std::string execute_client(StreamId id, const Words& words);
  std::string synchronize(Peer& peer, const Words& words);
  std::string configure(const Words& words);
  std::string info() const;
  std::uint64_t count_replicas() const;
  bool is_paused() const { return events_.now() < paused_until_; }

  Events& events_;
  Rng rng_;
  Streams streams_;
  std::map<StreamId, Peer> peers_;
  Settings settings_;
  Settings saved_settings_;
  std::string value_;
  std::uint64_t writes_ = 0;
  std::string history_;  // the replication id
  std::uint64_t offset_ = 0;
  std::string backlog_;  // the last bytes before offset_
  Instant paused_until_;
  Instant hangs_until_;
};

}  // namespace holdfast::sim
