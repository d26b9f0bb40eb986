#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/patience.hpp"
#include "base/time.hpp"
#include "config/options.hpp"

namespace holdfast::node {

// Keeps the buffers of all clients of a port within maxmemory-clients, if possible without closing
// a connection.
//
// Output: the port is congested while unread output exceeds its share of the limit. The node then
// delivers no further replies and messages. That delays all clients, so slow readers are closed
// after a grace period of kLeastPatience + `reserve_`. If a congestion outlasts kLeastPatience, the
// extra time is subtracted from `reserve_`, so the next grace period is shorter. `reserve_` grows
// back to kReserve within ten seconds without congestion.
//
// Input: when input takes half of the limit, large requests (uploads) are read one at a time.
// Subscriptions count as input only beyond the allowance set by lend_to_subscriptions().
class BufferLimit {
 public:
  static constexpr Duration kLeastPatience = std::chrono::milliseconds(50);
  static constexpr Duration kReserve = std::chrono::seconds(1);

  // The buffers of one client, in bytes.
  struct Usage {
    std::size_t input = 0;   // its requests, and the names that it watches or has subscribed to
    std::size_t upload = 0;  // the part of `input` that belongs to an incomplete request
    std::size_t output = 0;  // unread output, excluding `common`
    std::size_t common = 0;  // its unread messages that come from share()
    // When the unfinished send to the client began; Instant::max() if there is none.
    Instant sending_since = Instant::max();
    bool is_kept = false;           // CLIENT NO-EVICT
    std::size_t subscriptions = 0;  // a part of `input`
  };
  struct Account {
    enum class Turn : std::uint8_t { kNone, kWaits, kUploads };
    std::uint64_t client = 0;
    Usage usage = {};
    Turn turn = Turn::kNone;
  };

  explicit BufferLimit(const config::Options& options) : options_(options) {}

  // The account is valid until close().
  Account& open(std::uint64_t client);
  void close(Account& account);
  void update(Account& account, const Usage& usage);
  void lend_to_subscriptions(std::size_t bytes) { loan_ = bytes; }
  // Returns a shared copy of the message, whose bytes count only once for all of its receivers.
  std::shared_ptr<const std::string> share(std::string message);
  std::size_t bytes() const { return input_ + output_ + kept_output_ + *common_; }

  bool is_congested() const { return output() > output_max(); }
  // Whether the output is so large that take_victim() must run now, not at the end of the turn.
  bool is_overrun() const { return output() / 2 > limit(); }
  // Returns a client that the caller must close. Call it repeatedly until it returns nullopt.
  std::optional<std::uint64_t> take_victim(Instant now);
  // Returns the waiting clients that may now continue their uploads.
  std::vector<std::uint64_t> take_admitted(Instant now);
  // When take_victim() or take_admitted() must be called next; Instant::max() if never.
  Instant next_deadline() const;

 private:
  std::size_t limit() const {
    const std::size_t bytes = options_.client_bytes_max();
    return bytes == 0 ? SIZE_MAX / 2 : bytes;
  }
  // The bytes of unread output that evicting clients could free. So a shared message does not count
  // if only closed or NO-EVICT clients hold it.
  std::size_t output() const { return output_ + std::min(*common_, common_unread_); }
  std::size_t input() const { return input_ - std::min(subscriptions_, loan_); }
  std::size_t output_max() const { return limit() - std::min(input(), limit() / 4 * 3); }
  bool is_crowded() const { return input() > limit() / 2; }
  void note_congestion(Instant now);
  std::optional<std::uint64_t> slow_reader(Instant now) const;
  std::optional<std::uint64_t> largest_sender() const;

  const config::Options& options_;
  std::map<std::uint64_t, Account> accounts_;  // by client
  std::size_t input_ = 0;
  std::size_t subscriptions_ = 0;  // a part of `input_`
  std::size_t loan_ = 0;
  std::size_t output_ = 0;  // without `kept_output_`
  std::size_t kept_output_ = 0;
  std::size_t common_unread_ = 0;  // the sum of Usage::common, without NO-EVICT clients
  // The bytes of all messages from share(). This is a shared_ptr because a message subtracts its
  // bytes when it is freed, which may be after this object is destroyed.
  std::shared_ptr<std::size_t> common_ = std::make_shared<std::size_t>();

  std::optional<Instant> congested_since_;
  Instant relieved_at_;
  Duration reserve_ = stretched(kReserve);

  std::deque<std::uint64_t> uploaders_;  // the clients with Turn::kWaits
  Instant next_admission_;
};

}  // namespace holdfast::node
