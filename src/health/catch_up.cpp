#include "health/catch_up.hpp"

#include "health/checks.hpp"

namespace holdfast::health {

void CatchUp::update(Instant now, Index committed, Index applied) {
  constexpr std::size_t kGoalsMax = 128;
  while (!goals_.empty() && goals_.front().index <= applied) goals_.pop_front();
  if (committed > (goals_.empty() ? applied : goals_.back().index)) {
    // If the queue is full, raise the index of its last element and keep that element's time. This
    // can only overstate how long the node has been behind, which is the safe error.
    if (goals_.size() < kGoalsMax) goals_.push_back({committed, now});
    goals_.back().index = committed;
  }
  if (behind(now) >= std::chrono::milliseconds(kBehindMsMax)) return reset();
  if (!proof_) proof_ = committed;
  is_caught_up_ = applied >= *proof_;
}

void CatchUp::reset() {
  proof_.reset();
  is_caught_up_ = false;
}

}  // namespace holdfast::health
