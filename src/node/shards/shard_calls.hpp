#pragma once

#include <functional>
#include <map>

#include "node/channel/questions.hpp"
#include "node/shards/shard_links.hpp"

namespace holdfast::node {

// Returns the bytes of a bulk string, or an empty string for any other reply.
inline std::string bytes_in(const kv::Reply& reply) {
  const auto* bulk = std::get_if<kv::Reply::Bulk>(&reply.value);
  return bulk == nullptr ? "" : std::string(bulk->bytes.view());
}

// Asks a node of another shard to execute a command at most once, and executes such commands for
// other shards. A command is either a write for the receiver's log, or one of these queries:
//
//   catalog                    replies with the kv::Catalog
//   scripts FLUSHES [HASH …]   replies with the sources of loaded scripts other than those listed
//
// FLUSHES is the caller's count of SCRIPT FLUSH commands. If the receiver's count differs, it sends
// no scripts.
class ShardCalls {
 public:
  static constexpr std::string_view kCatalog = "catalog";
  static constexpr std::string_view kScripts = "scripts";

  struct Result {
    kv::Reply reply;                    // UNKNOWN if no answer arrived
    std::uint64_t catalog_version = 0;  // the called shard's version after the command
  };
  using Done = std::function<void(Result)>;
  using Answer = std::function<void(const kv::Reply&)>;
  using Handler = std::function<void(kv::Args words, Answer)>;

  ShardCalls(Context& node, Questions& questions);

  // Sends the command. `done` is called within the timeout `patience`, but never from this call.
  void call(NodeId peer, kv::Args words, Duration patience, Done done);
  // Makes `handler` execute incoming commands with this name, which would otherwise go to the log.
  // The handler may answer in a later turn, but its `words` are valid only until it returns.
  void serve(std::string_view name, Handler handler) {
    handlers_.emplace(name, std::move(handler));
  }

 private:
  void execute(NodeId from, kv::Args words, const Questions::Respond& respond);
  kv::Reply missing_scripts(kv::Args words) const;

  Context& node_;
  Questions& questions_;
  OwnWrites::TopicId topic_;
  std::map<std::string, Handler, std::less<>> handlers_;
};

}  // namespace holdfast::node
