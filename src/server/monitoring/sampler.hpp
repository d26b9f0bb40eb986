#pragma once

#include <deque>
#include <functional>
#include <optional>

#include "node/sample.hpp"
#include "server/monitoring/history.hpp"
#include "server/monitoring/mailbox.hpp"

namespace holdfast::server {

// Fetches copies of the node's status (samples) from the node's thread, and notices when that
// thread does not answer. However many HTTP requests arrive, it asks for one sample at a time, and
// for at most forty in a second.
//
// All functions must be called in the event loop `io`.
class Sampler {
 public:
  // REQUIRES: `io` and `mailbox` outlive the Sampler. No node runs when the Sampler is destroyed.
  Sampler(asio::io_context& io, Mailbox& mailbox);

  // Calls `then` once newest() is a sample taken after this call. If the node is starting or busy,
  // `then` is called without a new sample, within half a second.
  void refresh(std::function<void()> then);
  // Null while the node starts.
  const node::Sample* newest() const;
  // How long the Sampler has been waiting for a sample from the node's thread. Zero if it is not
  // waiting, or while the node is starting.
  Duration busy_for() const;
  const History& history() const { return history_; }

 private:
  struct Waiter {
    Instant since;
    std::function<void()> then;
  };

  void step();
  void ask();

  asio::io_context& io_;
  Mailbox& mailbox_;
  asio::steady_timer timer_;
  std::deque<Waiter> waiters_;  // the oldest first
  bool is_asking_ = false;
  Instant asked_at_;
  std::optional<node::Sample> sample_;
  Instant sampled_at_;
  History history_;
};

}  // namespace holdfast::server
