#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "resp/reply_parser.hpp"
#include "sim/cluster.hpp"

namespace holdfast::sim {

// One connection to one node, over which a client sends a pipeline and waits for its last reply.
class Conversation final : private StreamEnd {
 public:
  using Commands = std::vector<std::vector<std::string>>;
  // The callback receives the reply to the last command, or nullopt if the connection is broken.
  // The callback may destroy the Conversation.
  using Callback = std::function<void(std::optional<resp::Value>)>;

  Conversation(Cluster& cluster, std::uint64_t client, NodeId node);
  explicit Conversation(Endpoint to, std::uint64_t client = 0)
      : Conversation(*to.cluster, client, to.node) {}
  ~Conversation() override;
  Conversation(const Conversation&) = delete;
  Conversation& operator=(const Conversation&) = delete;

  // REQUIRES: the callback of the previous call has already run.
  void ask(const Commands& commands, Callback callback);
  // Like ask(), but sends nothing and waits for an unsolicited message, such as a Pub/Sub message.
  void await_message(Callback callback) {
    replies_awaited_ = 1;
    callback_ = std::move(callback);
  }
  bool is_open() const { return stream_ != 0; }
  // The first error among all replies so far; empty if there was none.
  const std::string& error() const { return error_; }

 private:
  void finish(std::optional<resp::Value> reply);
  void stream_connected(StreamId id) override;
  void stream_received(StreamId id, std::string_view bytes) override;
  void stream_closed(StreamId id) override;

  Cluster& cluster_;
  StreamId stream_ = 0;  // zero once it is closed
  bool is_connected_ = false;
  std::string unsent_;
  std::size_t replies_awaited_ = 0;
  std::string error_;
  Callback callback_;
  resp::ReplyParser parser_;
};

}  // namespace holdfast::sim
