#pragma once

#include <array>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <variant>
#include <vector>

#include "base/prng.hpp"
#include "raft/effects.hpp"
#include "replica/cold/value_loader.hpp"
#include "replica/core/deadline_extension.hpp"
#include "replica/core/types.hpp"
#include "replica/reads/long_read_lanes.hpp"

namespace holdfast::replica {

// The log up to `index` has every write that was acknowledged before the moment `at`.
struct Freshness {
  Index index;
  Instant at;
  std::uint64_t cluster_ms = 0;  // the cluster time at that moment
};

// The reads of this node's clients. They are linearizable: a read is answered from this node's
// state once the state includes the index that the leader confirmed for the read (Thesis §6.4).
//
// All reads that arrive in one turn form a group with one read-index request. An answer is also
// valid for all earlier requests. So a request whose answer is lost is repeated only if no later
// one follows, and then under a new read_id.
//
// No node hides a key by its own clock. If a read would see a key that was due when the leader
// confirmed it, the read waits for an entry with a later time, which the leader would otherwise
// delay (see Proposer). All reads that begin to wait in a turn share a round with one such entry.
//
// A read that needs cold values waits until other threads have read them. The later reads of its
// client wait behind it, and their values are fetched meanwhile.
//
// Invariant: in groups_, the groups that have an index come first.
class ReadQueue {
 public:
  // Read ids start at a random number that depends on the nonce. An answer to a request of an
  // earlier process of this node can then not be taken for an answer to a new one.
  ReadQueue(std::uint64_t nonce, const Config& config, const kv::StateMachine& machine,
            const LoadLimits& load_limits)
      : config_(config),
        loader_(machine, load_limits, ValueLoader::For::kReads),
        resend_after_(config.resend_interval),
        prng_(nonce),
        last_read_id_(prng_.next() / 2),
        long_reads_(config.lane_threads) {}

  // Returns an error reply if too many reads are waiting. With `max_stale` above zero the read may
  // see a state that was the newest at most that long ago, which often needs no request. With
  // `encode` it may become a LongRead. Duration::max() is for a client that was woken by a change,
  // and must read the state before the next one; see has_woken().
  // With `local_ms`, it needs no request, and has that cluster time; see LocalReads::admit().
  std::optional<kv::Reply> add(Instant now, RequestKey key, const kv::Call& call,
                               Duration max_stale, ReplyEncoder encode = nullptr,
                               std::optional<std::uint64_t> local_ms = {});
  kv::Reply execute_at_once(const kv::StateMachine& state, const kv::Call& call,
                            std::uint64_t local_ms);
  bool lacks_values(const kv::Call& call) const { return loader_.lacks_values(call); }
  // The id of a read-index request that the caller must make now; zero if none is needed. While too
  // many requests are open it is zero as well, and the reads that arrive then share the next one.
  std::uint64_t next_read_request(Instant now);
  // The leader has confirmed an index for this request.
  void granted(Instant now, const raft::ReadGranted& grant);
  // Notes what a lease proves. Reads with `max_stale` rely on it once its index is applied.
  void note_freshness(const Freshness& freshness);
  // The leader will not answer this request, so it is repeated.
  void refused(std::uint64_t read_id);
  // Answers the reads whose index is applied. `notes_keys`: see Completion::keys_read.
  // When the reads of a client have taken long, its further ones are postponed to the next call, so
  // that a pipeline of reads does not delay the other clients by their sum. The same happens to
  // all reads when the replies of one call have some megabytes.
  void answer(const kv::StateMachine& state, bool notes_keys);
  // Lets the next answer() go on with the clients whose waits are over. To be called in each turn.
  void resume(Instant now);
  void postpone() { is_postponed_ = true; }                            // instead of answer()
  bool has_ready() const { return !ready_.empty() || is_postponed_; }  // answer() must be called
  bool has_woken() const;
  // The cluster time at which the leader confirmed the last read that was answered.
  std::uint64_t cluster_time_ms() const { return cluster_time_ms_; }
  // If wants_expiry(), the caller must begin a round, have an entry proposed, and end the round
  // when that is applied or has failed.
  bool wants_expiry() const { return wants_expiry_; }
  std::uint64_t begin_expiry_round();
  static constexpr std::uint64_t kAllExpiryRounds = UINT64_MAX;
  void end_expiry_round(std::uint64_t round);
  void set_memory(const kv::MemoryBudget& memory) { memory_ = memory; }  // see kv::ReadContext
  // A client has one long read at a time. Its further reads wait until that one is done.
  // LongReadLanes limits how many run at once, so that their replies can't pile up.
  std::vector<LongRead> take_long_reads(Instant now);
  std::vector<std::uint64_t> take_delayed_searches() { return long_reads_.take_delayed(); }
  // Adds a further step of a search. REQUIRES: its client has no other long read.
  void continue_search(Instant now, LongRead job);
  void long_read_done(Completion completion);
  bool needs_entries_after(Index index) const;
  // Completes the reads that need entries after `index` with `refusal`.
  void refuse_above(Index index, const kv::Reply& refusal);
  // Completes the reads that have no index yet with `refusal`.
  void refuse_unconfirmed(const kv::Reply& refusal);
  // Instead of answer(): completes the reads that wait for no index with `refusal`.
  void refuse_ready(const kv::Reply& refusal);
  // Repeats a request without an answer, and completes reads that have waited too long. If the
  // node `is_stalled`, the error of confirmed reads names its disk; see CoolingPlanner.
  void tick(Instant now, bool is_stalled);
  void extend(const DeadlineExtension& extension) { extension_ = extension; }
  // The client's searches that wait for a thread, an index or each other get an error.
  void cancel_searches(std::uint64_t client);
  // The client's reads are not executed. They may still be completed with an error.
  void forget_client(std::uint64_t client);

  std::vector<Completion> take_completions() { return std::exchange(completions_, {}); }
  std::uint64_t answered_locally() const { return answered_locally_; }
  std::size_t size() const;                     // reads
  std::size_t bytes() const { return bytes_; }  // memory that they take
  Instant next_deadline() const;                // for tick(); Instant::max() if there are no reads

 private:
  struct Read {
    RequestKey key;
    CommandBytes command;
    const kv::Command* row;
    Instant deadline;
    ReplyEncoder encode;
    std::optional<resp::Protocol> reply_protocol;
    bool is_no_touch;           // see kv::ReadContext
    bool was_woken = false;     // see add()
    std::uint64_t time_ms = 0;  // waits for the keys that are due by then; zero: for none
    std::optional<std::uint64_t> local_ms = {};  // see add()
    std::uint64_t indexer_turn = UINT64_MAX;     // see kv::Call
    bool is_cancelled = false;                   // see cancel_searches()
    std::uint8_t fetches = 0;                    // how often it has waited for cold values
    std::unique_ptr<kv::ValueHold> values = {};  // null until they are fetched
  };
  // These are the reasons for which a client's reads wait.
  struct AwaitsLongRead {
    std::stop_source abandon;
  };
  struct AwaitsExpiry {
    std::uint64_t round = 0;
  };
  struct AwaitsIndex {};  // a search waits while its index is behind, at most until its timeout
  struct AwaitsValues {
    Instant until;
  };
  using Wait = std::variant<AwaitsLongRead, AwaitsExpiry, AwaitsIndex, AwaitsValues>;
  // Unless the client awaits a long read, the first of `next_reads` is the cause of its wait.
  struct BusyClient {
    Wait wait;
    std::vector<Read> next_reads;
  };
  struct Group {
    std::uint64_t number = 0;  // rises along groups_
    std::uint64_t read_id = 0;
    Instant asked;
    Index index = {};           // the state must include this entry; zero: not known yet
    Instant granted = {};       // when the index became known
    std::uint64_t time_ms = 0;  // the leader's cluster time at that moment
    std::vector<Read> reads;
  };
  std::vector<Read>& place_for_local(std::uint64_t client);
  std::uint64_t& last_group_of(std::uint64_t client) {
    return last_groups_[client % last_groups_.size()];
  }
  void answer(Group& group, const kv::StateMachine& state);
  void answer(Read& read, const kv::StateMachine& state, Instant asked, Instant granted);
  void hold(Read& read, Wait wait);
  template <class Condition>
  void resume_if(Condition is_released);
  bool try_end(AwaitsValues wait, std::vector<Read>& reads);
  bool maybe_hold(Read& read, kv::Call& call, const kv::StateMachine& state);
  kv::Call parse(const Read& read);
  bool maybe_await_values(Read& read, const kv::Call& call);
  void fetch_for_waiting();
  void add_long_read(LongRead job, LongReadLanes::Place place);
  bool awaits_answer() const { return !groups_.empty() && !groups_.back().index; }
  void put_first(std::vector<Read>& next);
  void refuse_all(std::vector<Read>& reads, const kv::Reply& refusal);
  void drop_empty_groups();
  static std::size_t cost(const Read& read) { return read.command.size() + kRequestOverheadBytes; }
  template <class Condition>
  void drop_if(std::vector<Read>& reads, Condition condition);

  const Config& config_;
  ValueLoader loader_;
  DeadlineExtension extension_;
  Duration resend_after_;
  Prng prng_;
  std::uint64_t last_read_id_;
  std::uint64_t cluster_time_ms_ = 0;                      // of the last group that was answered
  std::map<std::uint64_t, std::uint64_t> work_by_client_;  // in this turn
  std::uint64_t replied_bytes_ = 0;                        // in this turn, roughly
  std::vector<Read> passed_over_;  // of the clients that have not had their share in this turn
  bool is_postponed_ = false;
  bool notes_keys_ = false;        // see answer()
  std::vector<Read> unrequested_;  // for the next read-index request
  std::vector<Read> ready_;  // may be answered at once: they accept stale data, or were postponed
  // The applied state includes every write that was acknowledged before this time.
  std::optional<Instant> fresh_at_;
  std::optional<Freshness> unapplied_freshness_;  // see note_freshness()
  std::deque<Group> groups_;                      // oldest first
  std::uint64_t next_group_ = 1;                  // the number that unrequested_ will get
  // For each client, a group that is not before the one with its last read. Clients share places.
  std::array<std::uint64_t, 1024> last_groups_{};
  Instant asked_at_;         // when the last request was made
  bool asks_again_ = false;  // the last request must be repeated
  std::size_t last_group_size_ = 0;
  std::uint64_t answered_locally_ = 0;
  std::size_t bytes_ = 0;
  std::map<std::uint64_t, BusyClient> busy_;
  std::set<std::uint64_t> gone_;  // clients whose reads may still be here; see forget_client()
  std::uint64_t last_expiry_round_ = 0;
  bool wants_expiry_ = false;
  Instant resumed_at_;  // see resume()
  kv::MemoryBudget memory_;
  LongReadLanes long_reads_;
  std::vector<Completion> completions_;
  std::vector<std::string_view> args_;  // reused, so that parsing does not allocate
};

}  // namespace holdfast::replica
