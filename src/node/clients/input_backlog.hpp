#pragma once

#include <cstddef>
#include <list>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.hpp"

namespace holdfast::node {

// Buffers the bytes that were read from a client, but that its connection can't process yet.
//
// A connection is "stalled" while it waits for something that may never happen, usually for the
// client to read its replies. Many clients read nothing until they have sent their whole pipeline.
// So the node must keep reading during a stall, or node and client would deadlock.
//
// A client that reads while it writes causes short stalls too, and may have more to send than the
// node can hold. So the backlog may exceed kEagerBytes only after a stall has lasted for kPatience.
class InputBacklog {
 public:
  static constexpr std::size_t kEagerBytes = 8 << 20;
  static constexpr Duration kPatience = std::chrono::milliseconds(500);

  bool empty() const { return chunks_.empty(); }
  std::size_t bytes() const { return bytes_; }
  const std::list<std::string>& chunks() const { return chunks_; }
  void push(std::string_view bytes);
  // Removes and returns the oldest bytes: about as many as one read from a socket brings.
  // REQUIRES: the backlog is not empty.
  std::string pop();
  void clear();

  // Records whether the connection is stalled. A stall is timed from the first call with true.
  void set_stalled(Instant now, bool is_stalled);
  // When the current stall will have lasted for kPatience; Instant::max() if there is none.
  Instant patience_ends_at() const {
    return stalled_since_ ? *stalled_since_ + kPatience : Instant::max();
  }
  // Whether the connection is stalled, and the node must read more input into this backlog.
  bool wants_more(Instant now) const {
    return stalled_since_ && (bytes_ < kEagerBytes || now >= patience_ends_at());
  }

 private:
  std::list<std::string> chunks_;  // an empty std::deque would take memory for each client
  std::size_t bytes_ = 0;
  std::optional<Instant> stalled_since_;
};

}  // namespace holdfast::node
