#include "frontend/replies/output.hpp"

#include <utility>

namespace holdfast::frontend {

void Output::put(Push& message, resp::Protocol protocol) {
  const Push::Bytes& shared = message.shared(protocol);
  if (!shared || replies.holds_messages_back()) {
    return replies.put_message(message.encoded(protocol), bytes.text());
  }
  bytes.splice(*shared, shared);
  common_bytes += shared->size();
}

SplicedText Output::take() {
  if (is_holding) return {};
  SplicedText taken = std::exchange(held.empty() ? bytes : held, {});
  if (!early.empty()) {
    const SplicedText rest = std::exchange(taken, SplicedText(std::exchange(early, {})));
    taken.append(rest);
  }
  sending_bytes = taken.size();
  common_sending = std::exchange(common_bytes, 0);
  allowance = before_exec = 0;
  return taken;
}

void Output::drop() {
  overflowed = true;
  replies.discard_due();
  common_bytes = 0;
  note_sent();
  early.clear();
  std::exchange(bytes, {}).clear();  // also frees the buffer's memory
  std::exchange(held, {}).clear();
}

bool Output::exceeds(Instant now, const config::OutputLimits& limits, bool is_subscriber) {
  const config::OutputLimit& limit = is_subscriber ? limits.subscriber : limits.normal;
  if (limit.bytes_max != 0 && (is_subscriber ? left_over : unread()) > limit.bytes_max) return true;
  if (limit.bytes_slow == 0 || unread() <= limit.bytes_slow) {
    slow_since.reset();
    return false;
  }
  if (!slow_since) slow_since = now;
  const auto slow_time = std::chrono::duration_cast<std::chrono::seconds>(now - *slow_since);
  return std::cmp_greater_equal(slow_time.count(), limit.slow_seconds);
}

}  // namespace holdfast::frontend
