#pragma once

#include <deque>
#include <map>

#include "node/forwarding/messages.hpp"

namespace holdfast::node {

// Tracks the unanswered requests that this node has sent to one shard. Each write carries a
// sequence number and an epoch, by which the shard can reject late writes; see kv::Forwarders.
//
// When a stream ends, its unanswered writes are "in doubt": they may or may not have been executed.
//  1. The node asks the shard for a new epoch, and sends nothing else until it has the answer.
//  2. The shard closes the old epoch, and answers with the last sequence number that it executed.
//  3. Writes up to that number get UNKNOWN, because their replies are lost. The rest are resent.
class UpstreamRequests {
 public:
  using Results = std::deque<forwarded::Result>;

  // The answers are appended to `results`.
  explicit UpstreamRequests(Results& results) : results_(results) {}

  bool has_epoch() const { return epoch_ != 0; }
  std::uint64_t epochs_opened() const { return epochs_opened_; }
  // Whether requests may be sent, which normally needs an open epoch. A shard with a full disk
  // can't open an epoch, because that is a write. To keep reads working, requests then go without
  // an epoch, unless an earlier write has an unknown outcome.
  bool may_send() const { return has_epoch() || (is_disk_full_ && !has_doubt_); }
  bool is_idle() const { return sent_.empty(); }
  // If a new epoch must be requested now (kv::kOpenForwarding), returns the id for that request.
  // Otherwise returns zero.
  std::uint64_t take_opening(Instant now);
  // Registers a request and returns its id. Fills in the epoch and sequence number of `source`.
  std::uint64_t add(Instant now, replica::RequestKey key, bool may_write,
                    std::optional<kv::Routing::Source>& source);

  // Takes the answer to a request. Returns true if it reports a successful write.
  bool receive(Instant now, forwarded::Answer&& answer);
  void note_epoch(std::uint64_t at_shard) {
    if (at_shard > epoch_) epoch_ = 0;
  }
  void end_epoch() { epoch_ = 0; }  // the host refuses further writes of it
  void stream_ended();
  // Gives up on the in-doubt writes that were sent at or before `sent_until`. They get UNKNOWN.
  void give_up(Instant sent_until);
  // Drops the epoch, and answers all writes in doubt with UNKNOWN. Call it when the shard has lost
  // log entries, and with them its record of this node's writes. That happens if a new cluster
  // takes over the shard, or if the shard's disks are reset to an older state.
  void forget_epoch();

 private:
  struct Sent {
    replica::RequestKey key;
    Instant at;
    std::uint64_t epoch = 0;
    std::uint64_t seq = 0;
    bool may_write = false;
  };

  void opened(Instant now, const kv::Reply& reply);
  void finish(const Sent& sent, bool may_be_executed);

  Results& results_;
  std::map<std::uint64_t, Sent> sent_;  // by id
  std::deque<Sent> in_doubt_;           // writes and logged reads whose outcome is unknown
  std::uint64_t last_id_ = 0;
  std::uint64_t last_seq_ = 0;
  std::uint64_t epochs_opened_ = 0;
  std::uint64_t epoch_ = 0;    // zero: none is open
  std::uint64_t opening_ = 0;  // the id of the kv::kOpenForwarding in flight, or zero
  Instant opens_at_;
  bool is_disk_full_ = false;
  bool has_doubt_ = false;  // a write of the last epoch has no known outcome
};

}  // namespace holdfast::node
