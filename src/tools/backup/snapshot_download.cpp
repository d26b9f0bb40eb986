#include "tools/backup/snapshot_download.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::tools {

namespace {

constexpr std::uint64_t kPartBytesMin = 16 << 10;
constexpr std::uint64_t kPartBytesMax = 1 << 20;
constexpr std::size_t kPartsAhead = 4;  // requested before earlier ones have arrived
constexpr auto kPartSilenceMax = std::chrono::seconds(30);
constexpr Duration kReconnectTimeMax = std::chrono::minutes(1);  // the node's lease ends then
constexpr auto kReconnectPause = std::chrono::milliseconds(500);

}  // namespace

SnapshotDownload::SnapshotDownload(Environment& environment, Cluster& cluster, Link& link)
    : environment_(environment),
      cluster_(cluster),
      link_(link),
      line_(environment),
      begin_(environment.now()) {
  request_part();
  first_part_ = receive_part();
}

std::string SnapshotDownload::next_part() {
  if (!first_part_.empty()) return std::exchange(first_part_, {});
  for (;;) {
    try {
      while (requested_ends_.empty() ||
             (requested_ends_.size() < kPartsAhead && requested_ends_.back() < size_)) {
        request_part();
      }
      return receive_part();
    } catch (const SnapshotReplaced&) {
      throw;
    } catch (const LinkLost& lost) {
      reconnect(lost);
    }
  }
}

void SnapshotDownload::request_part() {
  const std::uint64_t offset = requested_ends_.empty() ? received_ : requested_ends_.back();
  const auto taken_ms = (environment_.now() - begin_) / std::chrono::milliseconds(1);
  const std::uint64_t per_second = 1000 * received_ / static_cast<std::uint64_t>(taken_ms + 1);
  const std::uint64_t bytes = std::clamp(per_second, kPartBytesMin, kPartBytesMax);
  Words words{"RAFT", "FETCH", std::to_string(offset), std::to_string(bytes)};
  if (!number_.empty()) words.push_back(number_);
  link_.send_command(words);
  requested_ends_.push_back(offset + bytes);
}

std::string SnapshotDownload::receive_part() {
  const resp::Value reply = link_.receive(kPartSilenceMax);
  const std::uint64_t end = requested_ends_.front();
  requested_ends_.pop_front();
  if (is_error(reply, resp::ErrorCode::kSnapshotGone)) {
    for (; !requested_ends_.empty(); requested_ends_.pop_front()) link_.receive(kPartSilenceMax);
    throw SnapshotReplaced(link_.name() + ": it has replaced its snapshot with a newer one");
  }
  if (const std::string* error = error_in(reply)) throw LinkLost(link_.name() + ": " + *error);
  const auto& items = items_in(reply);
  if (items.size() < 5) throw LinkLost(link_.name() + ": unexpected reply to RAFT FETCH");
  if (number_.empty()) {
    last_entry_ = number_in(items[0]).value_or(0);
    number_ = text_in(items[2]);
    size_ = number_in(items[3]).value_or(0);
  }
  std::string part = text_in(items[4]);
  if (text_in(items[2]) != number_ || received_ + part.size() != std::min(end, size_)) {
    throw LinkLost(link_.name() + ": it sent another part than the requested one");
  }
  received_ += part.size();
  received_at_ = environment_.now();
  line_.show_progress("fetching", received_, size_);
  return part;
}

// Another node has another file. So it pays to wait as long as the download has taken so far.
void SnapshotDownload::reconnect(const LinkLost& cause) {
  const Duration patience =
      insists_ ? kReconnectTimeMax : std::min(received_at_ - begin_, kReconnectTimeMax);
  if (environment_.now() + kReconnectPause >= received_at_ + patience) throw LinkLost(cause);
  environment_.notice(std::string(cause.what()) + "; waiting for this node, to continue after " +
                      bytes_text(received_));
  requested_ends_.clear();
  for (const Address address = link_.address();;) {
    environment_.pause(kReconnectPause);
    try {
      link_ = cluster_.open(address, false).link;
      return;
    } catch (const LinkLost&) {
      if (environment_.now() >= received_at_ + patience) throw;
    }
  }
}

}  // namespace holdfast::tools
