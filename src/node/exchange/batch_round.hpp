#pragma once

#include <cstdint>

#include "base/time.hpp"

namespace holdfast::node {

// Tells a leader whether a follower's batch of writes may have been long on its way. The follower
// dates each batch by the last *round* that the leader has told it. A round ends whenever the link
// from the follower has stood still, and the leader takes only batches of the present round.
//
// So no two clocks are compared, and a batch may be as slow as it likes while its bytes keep
// arriving.
class BatchRound {
 public:
  // The link may stand still for `patience`.
  BatchRound(Instant now, Duration patience) : patience_(patience), heard_at_(now) {}

  // Any message of the follower has arrived. Returns true if this ends a round.
  bool note_message(Instant now);
  // The same for a batch, or a part of a large message.
  bool note_bytes(Instant now);
  // The follower has sent the batches up to this serial number. It says so on the connection for
  // heartbeats, which may work while the one for batches does not.
  void note_sent(Instant now, std::uint64_t serial);
  // Whether this batch may be proposed. REQUIRES: note_bytes() was called for it.
  bool admits(std::uint64_t round, std::uint64_t serial);
  void end_round();
  std::uint64_t number() const { return number_; }

 private:
  Duration allowed_pause() const { return patience_ * (1 << failed_rounds_); }

  Duration patience_;
  std::uint64_t number_ = 0;
  Instant heard_at_;
  Instant moved_at_;  // when the batches that are under way have last made progress
  std::uint64_t sent_ = 0;
  std::uint64_t received_ = 0;
  bool has_refused_ = false;  // a batch was refused, and none was admitted since
  int failed_rounds_ = 0;     // this many rounds have ended while `has_refused_` was set
};

}  // namespace holdfast::node
