#include "replica/snapshots/cold_file_receiver.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::replica {

void ColdFileReceiver::begin(result::ReceivedIsWhole snapshot) {
  constexpr std::uint32_t kRateDoublingsMax = 3;
  earlier_rounds_ = files_.empty() ? 0 : std::min(earlier_rounds_ + 1, kRateDoublingsMax);
  files_.clear();
  finished_bytes_ = total_bytes_ = 0;
  for (const MissingColdFile& missing : snapshot.missing_files) {
    files_.push_back(missing.file);
    total_bytes_ += missing.file.bytes;
  }
  begin_file(snapshot.missing_files.front().received);
  snapshot_ = std::move(snapshot);
}

void ColdFileReceiver::begin_file(std::uint64_t offset) {
  on_disk_ = arrived_ = asked_ = offset;
  early_.clear();
  stale_jobs_ = jobs_under_way_;
}

std::uint64_t ColdFileReceiver::window_end() const {
  return std::min(files_.front().bytes, on_disk_ + config_.snapshot_send_window_bytes);
}

void ColdFileReceiver::step(Instant now, NodeId leader) {
  if (!snapshot_) return;
  if (now >= repeat_at_) asked_ = arrived_;
  if (!leader) rate_.set_next_at(now + config_.resend_interval);
  while (may_ask() && now >= rate_.next_at()) {
    const kv::ListedFile& file = files_.front();
    const std::uint64_t size =
        std::min<std::uint64_t>(config_.snapshot_send_chunk_bytes, file.bytes - asked_);
    output_.messages.push_back({leader, wire::ColdFileRequest{file.id, asked_, size}});
    if (asked_ == arrived_) repeat_at_ = now + config_.resend_interval + raft::travel_time(size);
    asked_ += size;
    rate_.count(now, size, config_.snapshot_bytes_per_second << earlier_rounds_);
  }
}

void ColdFileReceiver::on(Instant now, const wire::ColdFileChunk& chunk) {
  if (!snapshot_ || chunk.file != files_.front().id) return;
  const std::uint64_t size = chunk.bytes.size();
  if (chunk.offset < arrived_ || chunk.offset >= window_end()) return;
  if (size == 0 || size > files_.front().bytes - chunk.offset) return;
  early_.emplace(chunk.offset, chunk.bytes);
  while (auto next = early_.extract(arrived_)) {
    output_.snapshot_jobs.emplace_back(
        job::ReceiveColdBytes{files_.front(), arrived_, next.mapped()});
    ++jobs_under_way_;
    arrived_ += next.mapped().size();
    repeat_at_ = now + config_.resend_interval + raft::travel_time(size);
  }
  asked_ = std::max(asked_, arrived_);
}

std::optional<result::ReceivedIsWhole> ColdFileReceiver::on(Instant now,
                                                            result::ColdBytesReceived& received) {
  std::ranges::move(received.warnings, std::back_inserter(output_.warnings));
  --jobs_under_way_;
  const bool is_stale = stale_jobs_ > 0;
  if (is_stale) --stale_jobs_;
  if (is_stale || !snapshot_) return std::nullopt;
  if (received.failure) {
    std::string trouble = "a cold file could not be received: " + *received.failure;
    if (trouble != trouble_) output_.warnings.push_back(trouble);
    trouble_ = std::move(trouble);
    rate_.set_next_at(now + config_.snapshot_retry_min);
    begin_file(0);
    return std::nullopt;
  }
  on_disk_ = received.bytes;
  if (on_disk_ < files_.front().bytes) return std::nullopt;
  trouble_.clear();
  finished_bytes_ += on_disk_;
  files_.pop_front();
  begin_file(0);
  return files_.empty() ? std::exchange(snapshot_, {}) : std::nullopt;
}

Instant ColdFileReceiver::next_deadline() const {
  if (!snapshot_) return Instant::max();
  return std::min(may_ask() ? rate_.next_at() : Instant::max(),
                  asked_ > arrived_ ? repeat_at_ : Instant::max());
}

}  // namespace holdfast::replica
