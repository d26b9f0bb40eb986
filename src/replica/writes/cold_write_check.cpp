#include "replica/writes/cold_write_check.hpp"

#include <algorithm>

#include "kv/core/common_replies.hpp"
#include "kv/request/command_table.hpp"

namespace holdfast::replica {

void ColdWriteCheck::add(const kv::Call& write) {
  if (!loader_.needs_cold_values(write)) return;
  waiting_.push_back({writes_.last_added(), kv::ValueHold()});
  writes_.hold_from(waiting_.front().write);
}

void ColdWriteCheck::step() {
  if (waiting_.empty()) return;
  while (!waiting_.empty() && try_finish(waiting_.front())) {
    waiting_.pop_front();
    fetched_ -= std::min<std::size_t>(fetched_, 1);
  }
  writes_.hold_from(waiting_.empty() ? WriteQueue::kNoWrite : waiting_.front().write);
  if (waiting_.empty()) return;
  fetched_ = std::max<std::size_t>(fetched_, 1);
  for (; fetched_ < waiting_.size() && loader_.has_room_ahead(); ++fetched_) {
    const auto words = writes_.words_of_unsent(waiting_[fetched_].write);
    if (!words.empty())
      waiting_[fetched_].values = loader_.fetch_ahead(kv::parse_logged_call(words));
  }
}

// Returns false while the write must wait for the disk.
bool ColdWriteCheck::try_finish(Waiting& waiting) {
  const auto words = writes_.words_of_unsent(waiting.write);
  if (words.empty()) return true;  // the write has timed out
  if (!waiting.values.is_complete()) return false;
  const kv::Call call = kv::parse_logged_call(words);
  waiting.values = loader_.fetch(call);
  if (!waiting.values.is_complete()) return false;
  if (!machine_.can_read_values_of(call, limits_.request_bytes_max))
    writes_.refuse(waiting.write, kv::unreadable_value());
  return true;
}

}  // namespace holdfast::replica
