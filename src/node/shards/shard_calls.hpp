#pragma once

#include <functional>
#include <map>

#include "node/channel/questions.hpp"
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
  using Answer = std::function<void(const kv::Reply&)>;
  using Handler = std::function<void(kv::Args words, Answer)>;

  ShardCalls(Context& node, const ShardLinks& links, Questions& questions);

  // Calls `done` after this call, at the latest after `patience`.
  void call(NodeId peer, kv::Args words, Duration patience, Done done);
  // Writes with this name go to the handler instead of the log. It may answer in a later turn, but
  // the words are valid only during the call.
  void serve(std::string_view name, Handler handler) {
    handlers_.emplace(name, std::move(handler));
  }

 private:
  void execute(NodeId from, kv::Args words, const Questions::Respond& respond);
  kv::Reply missing_scripts(kv::Args words) const;

  Context& node_;
  const ShardLinks& links_;
  Questions& questions_;
  OwnWrites::TopicId topic_;
  std::map<std::string, Handler, std::less<>> handlers_;
};

}  // namespace holdfast::node
