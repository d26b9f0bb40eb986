#pragma once

#include <string>
#include <utility>

#include "node/clients/clients.hpp"
#include "sim/streams.hpp"

namespace holdfast::sim {

// The node's end of a simulated client connection.
class NodeStream final : public node::ClientStream {
 public:
  NodeStream(Streams& streams, StreamId id, const node::Environment& environment)
      : streams_(streams), id_(id), environment_(environment) {}

  // `client` is null if the node has refused the connection.
  void start(node::Client* client) { client_ = is_open_ ? client : nullptr; }
  void received(std::string_view bytes) { unread_ += bytes; }
  void closed_by_client() {
    is_open_ = false;
    if (client_ != nullptr) std::exchange(client_, nullptr)->closed();
  }
  bool is_open() const { return is_open_; }
  // Gives the bytes that have arrived to the node, unless it has stopped reading.
  void deliver() {
    if (is_reading_) read_arrived();
  }

  bool send(std::string bytes) override {
    streams_.send_to_client(id_, bytes);
    return true;
  }
  void set_reading(bool reads) override { is_reading_ = reads; }
  void read_arrived() override {
    if (client_ == nullptr || unread_.empty()) return;
    client_->received(environment_.now(), std::exchange(unread_, {}));
  }
  void end() override { abort(); }
  void abort() override {
    client_ = nullptr;
    if (std::exchange(is_open_, false)) streams_.close_by_node(id_);
  }

 private:
  Streams& streams_;
  StreamId id_;
  const node::Environment& environment_;
  node::Client* client_ = nullptr;
  bool is_open_ = true;
  bool is_reading_ = true;
  std::string unread_;
};

}  // namespace holdfast::sim
