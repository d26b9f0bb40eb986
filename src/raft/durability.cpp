#include "raft/durability.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"

namespace holdfast::raft {

namespace {
constexpr std::size_t kHeldMax = 1024;  // messages; a disk that hangs must not fill the memory
}  // namespace

void Durability::hard_state_changed(const HardState& hard_state) {
  next_.hard_state = hard_state;
  hard_state_ticket_ = next_.ticket;
}

void Durability::entry_appended(Index index, std::size_t bytes) {
  next_bytes_ += bytes;
  unwritten_bytes_ += bytes;
  next_.first = next_.first ? std::min(next_.first, index) : index;
  log_ticket_ = next_.ticket;
}

void Durability::log_truncated(Index first) {
  durable_index_ = std::min(durable_index_, first.prev());
  for (Write& write : writing_) write.last = std::min(write.last, first.prev());
}

void Durability::log_reset(Position base) {
  next_.reset = base;
  next_.first = Index();
  next_.first_needed = base.index.next();
  log_ticket_ = next_.ticket;
  // The snapshot is durable, and nothing after it.
  durable_index_ = base.index;
  for (Write& write : writing_) write.last = Index();
}

void Durability::log_compacted(Index first) {
  next_.first_needed = first;
}

std::optional<Persist> Durability::take_batch(const Log& log, Instant now) {
  if (!next_.hard_state && !next_.reset && !next_.first && !next_.first_needed) return std::nullopt;
  if (next_.first) {
    const auto entries = log.from(next_.first);
    next_.entries.assign(entries.begin(), entries.end());
  }
  if (writing_.empty()) since_ = now;
  writing_.push_back({next_.ticket, log.last_index(), std::exchange(next_bytes_, 0)});
  Persist batch = std::exchange(next_, {});
  next_.ticket = batch.ticket.next();
  return batch;
}

void Durability::hold(Envelope message, Ticket needs) {
  CHECK(!is_durable(needs));
  if (held_.size() >= kHeldMax) held_.erase(held_.begin());
  held_.emplace(needs, std::move(message));
}

std::vector<Envelope> Durability::persisted(Ticket ticket, Instant now) {
  CHECK(ticket < next_.ticket);
  write_time_ = (write_time_ + stalled_for(now)) / 2;
  since_ = now;
  durable_ticket_ = std::max(durable_ticket_, ticket);
  for (; !writing_.empty() && is_durable(writing_.front().ticket); writing_.pop_front()) {
    durable_index_ = std::max(durable_index_, writing_.front().last);
    unwritten_bytes_ -= writing_.front().bytes;
  }
  std::vector<Envelope> released;
  const auto end = held_.upper_bound(durable_ticket_);
  for (auto it = held_.begin(); it != end; ++it) released.push_back(std::move(it->second));
  held_.erase(held_.begin(), end);
  return released;
}

void Durability::check_invariants(const Log& log) const {
  CHECK(durable_index_ <= log.last_index());
  CHECK(held_.empty() || !is_durable(held_.begin()->first));
}

}  // namespace holdfast::raft
