#include "kv/index/queued_index.hpp"

#include <utility>

#include "base/check.hpp"

namespace holdfast::kv {

void QueuedIndex::add(std::string_view key, KeyVersion version, bool is_scanned) {
  const std::uint64_t weight = version.source.weight();
  const std::uint64_t work = is_scanned ? 0 : work_to_put(key, weight);
  weight_max_ = std::max(weight_max_, weight);
  Queued& queued = gathered_[std::string(key)];
  backlog_work_ = backlog_work_ - queued.work + work;
  queued = {std::move(version), work};
}

// A deleted document is only marked. But a short one that replaces a long one must remove its
// terms.
std::uint64_t QueuedIndex::work_to_put(std::string_view key, std::uint64_t weight) const {
  if (weight == 0) return 0;
  const std::uint64_t adding = work_of_bytes(weight);
  if (2 * adding > work_of_bytes(weight_max_)) return adding;
  return std::max(adding, postings_.work_to_replace(key).value_or(0) / 2);
}

void QueuedIndex::note_time(Instant now) {
  if (!gathered_.empty() && !gathered_since_) gathered_since_ = now;
}

Duration QueuedIndex::backlog_age(Instant now) const {
  return now - (is_in_batch() ? batch_since_ : gathered_since_).value_or(now);
}

void QueuedIndex::begin_batch(const IndexedMoment& moment) {
  CHECK(!is_in_batch());
  earlier_turn_ = moment_.turn;
  moment_ = moment;
  batch_.swap(gathered_);
  batch_since_ = std::exchange(gathered_since_, std::nullopt);
}

std::uint64_t QueuedIndex::read_batch(std::uint64_t work_max) {
  std::uint64_t work = postings_.is_busy() ? postings_.go_on(work_max) : 0;
  while (work < work_max && !postings_.is_busy() && !batch_.empty()) {
    const auto next = batch_.extract(batch_.begin());
    KeyVersion& version = next.mapped().version;
    backlog_work_ -= std::exchange(current_work_, next.mapped().work);
    work +=
        postings_.put(next.key(), std::move(version.source), version.expires_ms, work_max - work);
  }
  if (!postings_.is_busy()) backlog_work_ -= std::exchange(current_work_, 0);
  return work;
}

std::uint64_t QueuedIndex::bytes() const {
  constexpr std::uint64_t kBytesPerVersion = 160;
  return postings_.bytes() + kBytesPerVersion * (batch_.size() + gathered_.size());
}

bool QueuedIndex::destroy_part() {
  constexpr std::size_t kVersionsAtOnce = 256;
  Versions& versions = batch_.empty() ? gathered_ : batch_;
  if (versions.empty()) return postings_.destroy_part();
  for (std::size_t left = kVersionsAtOnce; left > 0 && !versions.empty(); --left)
    versions.erase(versions.begin());
  return true;
}

}  // namespace holdfast::kv
