#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "client/replies.hpp"
#include "resp/reply_parser.hpp"
#include "sim/cluster.hpp"

namespace holdfast::sim {

// A blocking connection from a workload to a node. Event callbacks must not block, so they use
// Conversation instead.
class Talk final : private StreamEnd {
 public:
  using Commands = std::vector<client::Words>;
  static constexpr Duration kTimeout = std::chrono::seconds(3);

  // `client` identifies the caller in Streams::cut(). Client 0 is never cut off.
  explicit Talk(Endpoint to, std::uint64_t client = 0);
  ~Talk() override { close(); }
  Talk(const Talk&) = delete;
  Talk& operator=(const Talk&) = delete;

  void send(const Commands& commands);  // does not wait
  // Returns the next reply or push, or nothing after the timeout or the end of the connection.
  std::optional<resp::Value> receive(Duration timeout = kTimeout);
  // Sends the commands, and returns the last reply. Returns nothing, and closes the connection, if
  // any reply is missing or is an error.
  std::optional<resp::Value> ask(const Commands& commands, Duration timeout = kTimeout);
  void close();
  void stall(Duration time) {  // see Streams::stall()
    if (is_open()) to_.streams().stall(stream_, time);
  }

  bool is_open() const { return stream_ != 0; }
  bool is_orphaned() const { return to_.streams().is_orphaned(stream_); }
  bool has_news() const { return !arrived_.empty() || !is_open(); }  // receive() would not wait
  const std::string& error() const { return error_; }  // the error that made ask() fail
  const Endpoint& endpoint() const { return to_; }

 private:
  void stream_connected(StreamId id) override;
  void stream_received(StreamId id, std::string_view bytes) override;
  void stream_closed(StreamId /*id*/) override { stream_ = 0; }

  Endpoint to_;
  StreamId stream_;
  bool is_connected_ = false;
  std::string unsent_;
  resp::ReplyParser parser_;
  std::deque<resp::Value> arrived_;
  std::string error_;
};

}  // namespace holdfast::sim
