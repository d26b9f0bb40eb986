#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "replica/core/output.hpp"
#include "replica/snapshots/rate_limit.hpp"

namespace holdfast::replica {

// Fetches the cold files that a received snapshot lists and that this follower lacks. It asks the
// leader for one file after another, within a window and a rate limit.
//
// If the leader's log moves on too far meanwhile, the leader sends a newer snapshot. That one lists
// mostly the same files, so each round has less to fetch.
class ColdFileReceiver {
 public:
  // The arguments must outlive this object.
  ColdFileReceiver(const Config& config, Output& output) : config_(config), output_(output) {}

  // REQUIRES: files are missing.
  void begin(result::ReceivedIsWhole snapshot);
  void end() { snapshot_.reset(); }
  // The snapshot whose files are being fetched, if there is one.
  const std::optional<result::ReceivedIsWhole>& snapshot() const { return snapshot_; }

  void step(Instant now, NodeId leader);
  void on(Instant now, const wire::ColdFileChunk& chunk);
  // Returns the snapshot when the last of its files is durable.
  std::optional<result::ReceivedIsWhole> on(Instant now, result::ColdBytesReceived& received);
  Instant next_deadline() const;

  // The progress of the fetch, in bytes of the files that this node lacked.
  std::uint64_t received() const { return snapshot_ ? finished_bytes_ + on_disk_ : 0; }
  std::uint64_t total() const { return snapshot_ ? total_bytes_ : 0; }
  const std::string& trouble() const { return trouble_; }  // empty unless the last write failed

 private:
  void begin_file(std::uint64_t offset);
  std::uint64_t window_end() const;
  bool may_ask() const { return asked_ < window_end(); }

  const Config& config_;
  Output& output_;
  std::optional<result::ReceivedIsWhole> snapshot_;
  std::deque<kv::ListedFile> files_;  // the first is being fetched
  // These are offsets in that file: on_disk_ <= arrived_ <= asked_.
  std::uint64_t on_disk_ = 0;
  std::uint64_t arrived_ = 0;
  std::uint64_t asked_ = 0;
  std::map<std::uint64_t, Payload> early_;  // by offset: the chunks after a missing one
  std::size_t jobs_under_way_ = 0;
  std::size_t stale_jobs_ = 0;  // their results are about an earlier attempt
  RateLimit rate_;
  Instant repeat_at_;  // the requests are repeated if no chunk has arrived by then
  std::uint64_t finished_bytes_ = 0;
  std::uint64_t total_bytes_ = 0;
  std::uint32_t earlier_rounds_ = 0;  // unfinished fetches; each one doubles the rate
  std::string trouble_;
};

}  // namespace holdfast::replica
