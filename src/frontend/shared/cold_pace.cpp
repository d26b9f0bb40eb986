#include "frontend/shared/cold_pace.hpp"

namespace holdfast::frontend {
namespace {

// A window that stays closed must not stop the writers for good.
constexpr Duration kTricklePause = std::chrono::milliseconds(500);

}  // namespace

bool ColdPace::admits(std::uint64_t client, const kv::ColdDemand& demand) {
  if (chosen_ == client) {
    chosen_.reset();
    return true;
  }
  const bool is_free = work_of(demand) == 0 && !(demand.adds_data && window_.is_closed);
  if (is_free || (queue_.empty() && has_room())) return true;
  if (waiting_.insert(client).second) queue_.push_back(client);
  return false;
}

void ColdPace::charge(const kv::ColdDemand& demand) {
  const std::uint64_t work = work_of(demand);
  if (work == 0) return;
  if (charges_.empty() || charges_.back().last_write) charges_.emplace_back();
  charges_.back().work += work;
  work_ += work;
}

void ColdPace::settle(Instant now, const replica::ColdWindow& window,
                      const WriteProgress& progress) {
  if (!window_.is_closed) trickles_at_ = now + kTricklePause;
  window_ = window;
  is_cut_off_ = progress.is_cut_off;
  if (!charges_.empty() && !charges_.back().last_write)
    charges_.back().last_write = progress.submitted;
  for (; !charges_.empty() && charges_.front().last_write <= progress.finished;
       charges_.pop_front())
    work_ -= charges_.front().work;
}

std::optional<std::uint64_t> ColdPace::take_next(Instant now) {
  chosen_.reset();
  if (queue_.empty()) return std::nullopt;
  if (!has_room()) {
    if (work_ > 0 || now < trickles_at_) return std::nullopt;
    trickles_at_ = now + kTricklePause;
  }
  chosen_ = queue_.front();
  queue_.pop_front();
  waiting_.erase(*chosen_);
  return chosen_;
}

Instant ColdPace::next_deadline() const {
  if (queue_.empty()) return Instant::max();
  if (charges_.empty()) return has_room() ? Instant() : trickles_at_;
  return charges_.back().last_write ? Instant::max() : Instant();
}

}  // namespace holdfast::frontend
