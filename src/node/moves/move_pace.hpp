#pragma once

#include <algorithm>
#include <cstddef>

#include "base/time.hpp"

namespace holdfast::node {

// Decides when a move may send its next chunk. The requests of clients wait behind chunks, so while
// either shard has clients, the move rests three times as long as it keeps the shards busy.
class MovePace {
 public:
  static constexpr std::size_t kChunksMax = 8;  // in flight at once

  struct Chunk {
    Instant sent_at;
    Duration round_trip;
    Duration cost;     // how long the chunk kept the shards busy, without network latency
    bool met_clients;  // either shard has served clients since the previous chunk
  };

  bool allows(Instant now, std::size_t under_way) const {
    return now >= rest_until_ && under_way < (wary_chunks_ > 0 ? chunks_ : kChunksMax);
  }
  Instant rest_until() const { return rest_until_; }

  void confirmed(const Chunk& chunk) {
    wary_chunks_ = chunk.met_clients ? kWaryChunks : std::max(wary_chunks_ - 1, 0);
    if (wary_chunks_ == 0) return;
    const Duration period = kPeriodPerCost * std::max(chunk.cost, Duration(1));
    rest_until_ = std::min(std::max(rest_until_, chunk.sent_at) + period,
                           chunk.sent_at + chunk.round_trip + kRestMax);
    // With a long round trip, allow more chunks in flight: the target is idle while they travel.
    chunks_ = std::min(static_cast<std::size_t>(chunk.round_trip / period) + 1, kChunksMax);
  }

 private:
  static constexpr int kPeriodPerCost = 4;
  // Throttling ends after this many consecutive chunks without any client request.
  static constexpr int kWaryChunks = 4;
  static constexpr Duration kRestMax = std::chrono::seconds(1);

  Instant rest_until_;
  std::size_t chunks_ = 1;
  int wary_chunks_ = kWaryChunks;
};

}  // namespace holdfast::node
