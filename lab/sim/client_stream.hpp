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
  // Like a server, the node learns of a close before it gets the input that has waited with it.
  void note_hang_up() { has_hung_up_ = true; }
  // As with TCP, half of the closes look like the end of the input at first. The node learns that
  // nobody reads only after it has sent something.
  void closed_by_client() {
    read_arrived();
    if (id_ % 2 == 0 || !unsent_.empty() || std::exchange(has_ended_, true)) return reset();
    if (client_ != nullptr) client_->ended();
  }
  bool is_open() const { return is_open_; }
  // Gives the bytes that have arrived to the node, unless it has stopped reading.
  void deliver() {
    if (is_reading_) read_arrived();
    if (is_reset_due_) reset();
    if (client_ == nullptr || unsent_.empty() || has_hung_up_ || streams_.is_full(id_)) return;
    streams_.send_to_client(id_, std::exchange(unsent_, {}));
    client_->sent(environment_.now());
  }

  bool send(std::string bytes) override {
    if (!has_ended_) streams_.note_handed_over(bytes);
    if (streams_.is_full(id_)) {
      unsent_ = std::move(bytes);
      return false;
    }
    streams_.send_to_client(id_, bytes);
    is_reset_due_ = has_ended_;
    return true;
  }
  void set_reading(bool reads) override { is_reading_ = reads; }
  void read_arrived() override {
    if (client_ == nullptr || unread_.empty()) return;
    if (has_hung_up_) client_->hung_up(environment_.now());
    client_->received(environment_.now(), std::exchange(unread_, {}));
  }
  void end() override { abort(); }
  void abort() override {
    client_ = nullptr;
    if (std::exchange(is_open_, false)) streams_.close_by_node(id_);
  }

 private:
  void reset() {
    is_open_ = false;
    if (client_ != nullptr) std::exchange(client_, nullptr)->closed();
  }

  Streams& streams_;
  StreamId id_;
  const node::Environment& environment_;
  node::Client* client_ = nullptr;
  bool is_open_ = true;
  bool is_reading_ = true;
  bool has_hung_up_ = false;
  bool has_ended_ = false;
  bool is_reset_due_ = false;
  std::string unread_;
  std::string unsent_;  // while the socket is full
};

}  // namespace holdfast::sim
