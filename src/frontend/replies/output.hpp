#pragma once

#include <cstddef>
#include <optional>

#include "base/time.hpp"
#include "config/options.hpp"
#include "frontend/replies/push.hpp"
#include "frontend/replies/reply_queue.hpp"

namespace holdfast::frontend {

// The bytes on their way to a client.
struct Output {
  ReplyQueue replies;
  SplicedText bytes;               // ready to send, and not yet returned by take()
  std::size_t sending_bytes = 0;   // returned by take(), but not sent yet
  std::size_t common_bytes = 0;    // the part of `bytes` that is shared with other clients
  std::size_t common_sending = 0;  // the shared part of `sending_bytes`
  // The bytes that were queued behind an unfinished send at the end of the last event-loop turn.
  std::size_t left_over = 0;
  // The bytes of OK and QUEUED replies that are held back, to be sent together with the reply to
  // EXEC. Replies are held back this way only if a whole transaction arrives at once.
  std::size_t before_exec = 0;
  // Extra bytes of output that may pile up before the connection stops executing requests, on top
  // of Settings::output_bytes_pause. take() resets this to zero.
  std::size_t allowance = 0;
  std::optional<Instant> slow_since;  // since when unread() has been above the soft limit
  // Set by drop(), as when the client exceeds its output limit. Further replies are discarded.
  bool overflowed = false;
  // These buffers order the output for CLIENT TRACKING across shards; see CacheOrder. Replies wait
  // in `held` until other shards have sent their invalidations. Invalidations that arrive meanwhile
  // go to `early`. The client gets `early` first, then `held`, then `bytes`.
  std::string early;
  SplicedText held;
  std::uint64_t held_end = 0;  // the number of the first request whose reply is not in `held`
  bool is_holding = false;     // take() returns nothing while this is set

  std::size_t untaken() const { return early.size() + held.size() + bytes.size(); }
  std::size_t unread() const { return sending_bytes + untaken() + replies.reply_bytes(); }
  void put(Push& message, resp::Protocol protocol);
  // Returns the next bytes, which count as unread until note_sent().
  SplicedText take();
  void note_sent() { sending_bytes = common_sending = left_over = 0; }
  // Discards all output that is ready to send, and sets `overflowed`. Pending requests still run.
  void drop();
  // Whether the unread output is above the client's limits. For a subscriber, the hard limit counts
  // only `left_over`, so that one large burst of messages can't disconnect a fast reader.
  bool exceeds(Instant now, const config::OutputLimits& limits, bool is_subscriber);
};

}  // namespace holdfast::frontend
