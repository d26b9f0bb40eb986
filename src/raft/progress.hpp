#pragma once

#include <algorithm>
#include <deque>
#include <span>
#include <vector>

#include "raft/types.hpp"

namespace holdfast::raft {

// Old entries that a node has loaded from its disk, to send them to one peer or to apply them.
struct LoadedEntries {
  Index first = {};  // the index of entries[0]
  std::vector<Entry> entries = {};
  Index requested = {};  // the first entry of the load that is under way; zero if there is none

  // The entries from `index` on; none if this one is not here.
  std::span<const Entry> from(Index index) const {
    if (index < first || index >= first.plus(entries.size())) return {};
    return std::span(entries).subspan(index.value() - first.value());
  }
  bool operator==(const LoadedEntries&) const = default;
};

// A leader's knowledge about one peer's log, and its requests that the peer has not answered yet
// (nextIndex and matchIndex in figure 2 of the Raft paper). A peer is in one of two states:
//
//  - Probing: the last common entry is not known, or a message was lost. The leader sends one
//    AppendRequest and waits for the answer.
//  - Streaming: the leader sends requests without waiting, as many as the window allows.
//
// Invariants: match < next; bytes_in_flight is the sum over in_flight, or the size of the probe.
class Progress {
 public:
  Progress(Index next, Instant now, Duration resend_after)
      : next_(next),
        heard_(now),
        progressed_at_(now),
        resend_first_(resend_after),
        resend_after_(resend_after) {}

  bool may_send(const Config& config) const;
  // The peer may have entries whose acknowledgement was lost. The leader must ask for it, even if
  // it has no entry to send.
  bool wants_answer() const { return (probing_ || asks_again_) && match_ < next_.prev(); }
  void sent(Index last, std::size_t bytes, Instant now);
  // The peer gets a snapshot that ends with this entry or a later one.
  void needs_snapshot(Index last) {
    least_sent_ = std::min(least_sent_, last);
    loaded = {};
  }
  // The answer to an AppendRequest. Both return false if it is outdated.
  bool accepted(Index match, Instant now);
  bool refused(Index rejected, Index next);
  // The peer is alive and has received the entries up to `received`, maybe not on disk yet. If it
  // has made no progress for some time, the requests in flight count as lost and are repeated. That
  // time grows with their bytes and doubles with each repetition, because large entries on a slow
  // connection are only late.
  void heard(Instant now, Index received);
  // See Core::note_receipt().
  void note_receipt(Index received) { receipt_ = std::max(receipt_, received); }
  void is_alive(Instant now) { heard_ = now; }
  // The connection broke, so everything in flight may be lost.
  void link_reset();

  void heartbeat_sent(Round round, Instant now);
  void heartbeat_answered(Round round, Instant now);
  // The expected time until the peer answers a heartbeat.
  Duration expected_answer_time(Instant now) const;
  // The time after which a heartbeat counts as unanswered: a few times the usual answer time.
  Duration answer_timeout() const;

  Index match() const { return match_; }
  Index next() const { return next_; }
  Round round_confirmed() const { return round_confirmed_; }  // the newest answered one
  Instant last_heard() const { return heard_; }
  bool has_answered() const { return has_answered_; }
  bool probing() const { return probing_; }
  bool has_acknowledged_all() const { return !probing_ && in_flight_.empty(); }
  std::size_t bytes_in_flight() const { return bytes_in_flight_; }

  Instant lease_until;  // the peer votes for nobody before this time, by the leader's clock
  Instant spare_until;  // see Config::spare_interval
  Index commit_sent;    // the highest commit index that was sent to the peer
  Index snapshot_sent;  // the last entry of the snapshot that is being sent; zero: none
  LoadedEntries loaded;

  bool operator==(const Progress&) const = default;
  // See Core::describe.
  template <class Visitor>
  void describe(Visitor& visit) const {
    visit(lease_until, spare_until, commit_sent, snapshot_sent, loaded, round_confirmed_,
          round_sent_, round_sent_at_, answer_time_, match_, next_, least_sent_, received_,
          probing_, probe_under_way_, in_flight_, bytes_in_flight_, has_answered_, heard_,
          progressed_at_, resend_first_, resend_after_, receipt_, asks_again_);
  }

 private:
  struct InFlight {
    Index last;
    std::size_t bytes;
    bool operator==(const InFlight&) const = default;
  };
  bool has_receipt_for_all() const { return !probing_ && receipt_ && receipt_ >= next_.prev(); }
  void send_again_from(Index next);
  void probe_from(Index next);

  Round round_confirmed_;
  Round round_sent_;  // the oldest unanswered round; if all are answered, the last one
  Instant round_sent_at_;
  Duration answer_time_{};  // moving average for heartbeats
  Index match_;
  Index next_;
  // No request ended before this entry, so a lower acknowledgement is not for this leader's
  // requests. It may come from before the peer lost its disk and was added again.
  Index least_sent_ = Index(UINT64_MAX);
  Index received_;
  Index receipt_;            // see note_receipt()
  bool asks_again_ = false;  // all entries have arrived, but their acknowledgement may be lost
  bool probing_ = true;
  bool probe_under_way_ = false;
  std::deque<InFlight> in_flight_;
  std::size_t bytes_in_flight_ = 0;
  bool has_answered_ = false;
  Instant heard_;
  // When the peer last made progress, or when a request was sent while none was in flight.
  Instant progressed_at_;
  Duration resend_first_;
  Duration resend_after_;
};

}  // namespace holdfast::raft
