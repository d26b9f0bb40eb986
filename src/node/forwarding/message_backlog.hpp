#pragma once

#include <deque>

#include "node/forwarding/messages.hpp"
#include "replica/output.hpp"

namespace holdfast::node {

// The last messages of this shard. Each of its nodes keeps them, so a node of another shard can go
// on without a gap when its host fails.
class MessageBacklog {
 public:
  struct Kept {
    forwarded::Published message;
    Instant added_at;
  };

  // The messages up to this entry are not known.
  void begin_after(Index index);
  const forwarded::Published& add(Instant now, const replica::Notice::Published& message);
  // Forgets old messages, and those beyond `bytes_max` except the last.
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
