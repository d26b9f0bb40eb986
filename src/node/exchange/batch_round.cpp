#include "node/exchange/batch_round.hpp"

#include <utility>

namespace holdfast::node {

bool BatchRound::note_message(Instant now) {
  if (now - std::exchange(heard_at_, now) <= allowed_pause()) return false;
  moved_at_ = now;
  end_round();
  return true;
}

bool BatchRound::note_bytes(Instant now) {
  if (note_message(now)) return true;
  const Duration pause = now - std::exchange(moved_at_, now);
  if (sent_ <= received_ || pause <= allowed_pause()) return false;
  end_round();
  return true;
}

void BatchRound::note_sent(Instant now, std::uint64_t serial) {
  if (sent_ <= received_) moved_at_ = now;
  sent_ = serial;
}

bool BatchRound::admits(std::uint64_t round, std::uint64_t serial) {
  received_ = serial;
  has_refused_ = round != number_;
  if (!has_refused_) failed_rounds_ = 0;
  return !has_refused_;
}

// On a link that falters all the time, a large batch would never arrive within one round. So the
// allowed pause doubles with each round in which no batch has got through.
void BatchRound::end_round() {
  constexpr int kDoublingsMax = 4;
  ++number_;
  if (has_refused_ && failed_rounds_ < kDoublingsMax) ++failed_rounds_;
}

}  // namespace holdfast::node
