#pragma once

#include <functional>
#include <map>

#include "node/shards/shard_links.hpp"

namespace holdfast::node {

// Empty unless the reply is a string.
inline std::string bytes_in(const kv::Reply& reply) {
  const auto* bulk = std::get_if<kv::Reply::Bulk>(&reply.value);
  return bulk == nullptr ? "" : std::string(bulk->bytes.view());
}

// Has a node of another shard execute a command, at most once, and executes such commands for
// others. A command is a write for that shard's log, or one of these questions:
//
//   catalog                    replies with the kv::Catalog
//   scripts flushes [hash …]   replies with sources of loaded scripts that have none of these
//   hashes
class ShardCalls {
 public:
  static constexpr std::string_view kCatalog = "catalog";
  static constexpr std::string_view kScripts = "scripts";

  struct Result {
    kv::Reply reply;                    // UNKNOWN if none has come
    std::uint64_t catalog_version = 0;  // of that shard, after the command
  };
  using Done = std::function<void(Result)>;

  ShardCalls(Context& node, const ShardLinks& links);

  // Calls `done` in a later turn, at the latest after `patience`.
  void call(NodeId peer, kv::Args words, Duration patience, Done done);
  void receive(NodeId from, const wire::Question& question);
  void receive(NodeId from, const wire::Answer& answer);
  // The peer may be a new process, whose clock was set back.
  void introduced(NodeId peer) { last_questions_.erase(peer); }
  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  struct Open {
    NodeId peer;
    Instant deadline;
    Done done;
  };

  kv::Reply missing_scripts(kv::Args words) const;
  void answer(NodeId to, std::uint64_t number, const kv::Reply& reply);

  Context& node_;
  const ShardLinks& links_;
  OwnWrites::TopicId topic_;
  std::map<std::uint64_t, Open> open_;  // by number
  std::uint64_t last_number_;           // begins above the numbers of earlier processes
  std::map<NodeId, std::uint64_t> last_questions_;
};

}  // namespace holdfast::node
