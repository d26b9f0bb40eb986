#pragma once

#include <cstddef>

#include "frontend/core/client_state.hpp"
#include "frontend/replies/reply_queue.hpp"
#include "frontend/requests/verdict.hpp"

namespace holdfast::frontend {

// Describes a connection's pending requests. The next command can wait for all of them, or only for
// the reads.
class EarlierRequests {
 public:
  explicit EarlierRequests(const ReplyQueue& replies) : all_(replies), reads_(replies) {}

  bool exist() const { return !all_.is_released(); }
  Verdict hold_for_all() const { return Verdict::hold(all_); }
  Verdict hold_for_reads() const { return Verdict::hold(reads_); }
  // Returns how stale the next read may be. Zero while a WATCH is pending, because the read must
  // not see older data than the WATCH does.
  Duration max_stale(const ClientState& client) const {
    return watches == 0 ? client.max_stale : Duration();
  }

  std::size_t watches = 0;       // the number of pending WATCH commands
  bool changes_context = false;  // a pending request may change the client's settings
  bool runs_alone = false;       // the newest request must finish before the next command starts

 private:
  struct AllAnswered final : HoldReason {
    explicit AllAnswered(const ReplyQueue& queue) : replies(queue) {}
    bool is_released() const override { return replies.empty(); }
    const ReplyQueue& replies;
  };
  struct ReadsAnswered final : HoldReason {
    explicit ReadsAnswered(const ReplyQueue& queue) : replies(queue) {}
    bool is_released() const override { return replies.waiting(ReplyQueue::Path::kRead) == 0; }
    const ReplyQueue& replies;
  };

  AllAnswered all_;
  ReadsAnswered reads_;
};

}  // namespace holdfast::frontend
