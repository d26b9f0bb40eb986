#pragma once

#include <deque>

#include "node/forwarding/messages.hpp"
#include "replica/core/output.hpp"

namespace holdfast::node {

// This shard's recent pub/sub messages. Every node of the shard keeps them, so that a node of
// another shard can resume its stream without a gap when the node that served it fails.
class MessageBacklog {
 public:
  struct Kept {
    forwarded::Published message;
    Instant added_at;
  };

  // Empties the backlog, and marks the messages up to the log entry `index` as unavailable.
  void begin_after(Index index);
  const forwarded::Published& add(Instant now, const replica::Notice::Published& message);
  // Drops the messages that are too old. Also drops the oldest messages while the total size
  // exceeds `bytes_max` and more than one message is left.
  void trim(Instant now, std::size_t bytes_max);

  bool has_all_after(forwarded::Position position) const { return position >= forgotten_; }
  const std::deque<Kept>& all() const { return kept_; }
  forwarded::Position last() const { return last_; }

 private:
  std::deque<Kept> kept_;
  std::size_t bytes_ = 0;
  forwarded::Position forgotten_;
  forwarded::Position last_;
};

}  // namespace holdfast::node
