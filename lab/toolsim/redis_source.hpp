#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/address.hpp"
#include "resp/request_parser.hpp"
#include "sim/streams.hpp"
#include "toolsim/source_documents.hpp"

namespace holdfast::sim {

// Models the parts of a Redis 7 master that `holdfast import --follow` uses. A built-in client
// appends "s1,", "s2," and so on to the keys round-robin, whenever Redis would accept writes.
class RedisSource final : private Streams::NodeSide {
 public:
  static constexpr const char* kKey = "numbers";
  // A row of CLUSTER SLOTS.
  struct Range {
    std::size_t first;
    std::size_t last;
    Address master;
  };

  // If `ranges` is not empty, the server acts as a master of a Redis Cluster.
  RedisSource(Events& events, Rng rng, std::vector<std::string> keys = {kKey},
              std::vector<Range> ranges = {});

  Streams& streams() { return streams_; }
  const std::vector<std::string>& keys() const { return keys_; }
  // Returns the key's string. It contains all appends that were acknowledged since the last
  // restart, except those lost in a failover.
  std::string value(const std::string& key = kKey) const;
  // Enables the JSON module. From now on, each write is a transaction that also changes a document.
  void load_json_module() { has_json_module_ = true; }
  SourceDocuments documents() const {
    return data_.empty() ? SourceDocuments() : data_.back().documents;
  }
  bool refuses_writes() const;
  bool has_saved_settings() const { return saved_settings_ == settings_; }

  // The server executes nothing for this time.
  void hang(Duration time);
  void close_connections();
  // The server comes back empty, with a new replication id and the settings that it last saved.
  void restart();
  // A replica takes over at the same address. It may lack the writes from `kept_offset` on.
  void fail_over(std::uint64_t kept_offset);
  // Simulates a slot migration to a new master. That master owns no slots yet, so CLUSTER SLOTS
  // does not list it.
  void set_moving(bool is_moving) { is_moving_ = is_moving; }
  bool is_of_cluster() const { return !ranges_.empty(); }
  std::uint64_t offset() const { return offset_; }
  bool has_failed_over() const { return fork_offset_.has_value(); }

 private:
  using Words = std::vector<std::string>;
  using Settings = std::map<std::string, std::string>;
  struct Write {
    std::string key;
    std::string part;
    std::uint64_t offset;       // the replication offset at which the write begins
    SourceDocuments documents;  // the documents after the write
  };
  struct Peer {
    resp::RequestParser parser;
    std::string name;
    bool is_replica = false;
    bool is_closed = false;  // commands received before the close are still executed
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
  std::string describe_cluster(const std::string& subcommand) const;
  std::string snapshot() const;
  std::string info() const;
  std::uint64_t count_replicas() const;
  bool is_paused() const { return events_.now() < paused_until_; }

  Events& events_;
  Rng rng_;
  Streams streams_;
  Words keys_;
  std::vector<Range> ranges_;
  std::map<StreamId, Peer> peers_;
  Settings settings_;
  Settings saved_settings_;
  std::vector<Write> data_;
  std::uint64_t writes_ = 0;
  std::string history_;  // the replication id
  std::string earlier_history_;
  std::optional<std::uint64_t> fork_offset_;  // the offset at which a failover changed history_
  std::uint64_t offset_ = 0;
  std::string backlog_;  // the last bytes before offset_
  Instant paused_until_;
  Instant hangs_until_;
  bool is_moving_ = false;
  bool has_json_module_ = false;
};

}  // namespace holdfast::sim
