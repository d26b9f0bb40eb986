#include "replica/reads/read_queue.hpp"

#include <algorithm>
#include <iterator>
#include <span>

#include "base/check.hpp"
#include "base/overload.hpp"
#include "kv/core/call.hpp"
#include "kv/core/string_items.hpp"
#include "kv/index/indexer.hpp"
#include "resp/errors.hpp"

namespace holdfast::replica {

namespace {

// The limit for open read-index requests. The core remembers twice as many, so it only forgets
// requests that this queue does not need any more.
constexpr std::size_t kOpenRequestsMax = 512;
// The time after which a request is repeated doubles up to this multiple of
// Config::resend_interval. That is longer than any round trip on earth, and short enough to repeat
// a lost request in time.
constexpr int kRepeatGrowthMax = 4;
constexpr std::uint64_t kTurnReplyBytesMax = 4 << 20;

// A long read takes this much memory until it is done, even if its client is gone.
std::size_t long_read_bytes(const Completion& completion) {
  constexpr std::size_t kKeyspaceBytes = 3000;
  return 2 * completion.timings.command.size() + kKeyspaceBytes;
}

kv::Reply unconfirmed_error() {
  return kv::Reply::error(resp::ErrorCode::kClusterDown,
                          {"no majority confirmed the read in time; try again"});
}

kv::Reply stalled_error() {
  return kv::Reply::error(resp::ErrorCode::kDiskFull,
                          {"this node lacks the newest writes, because its memory is full and its "
                           "disk takes no values; read from another node"});
}

kv::Reply late_value() {
  return kv::Reply::error(resp::ErrorCode::kTryAgain,
                          {"the disk has not returned a cold value in time"});
}

}  // namespace

std::optional<kv::Reply> ReadQueue::add(Instant now, RequestKey key, const kv::Call& call,
                                        Duration max_stale, ReplyEncoder encode,
                                        std::optional<std::uint64_t> local_ms) {
  // This node sends ONCE through the log, but a peer may forward any request as a read.
  if (call.once) return kv::Reply::error("ERR a request with ONCE must go through the log");
  if (bytes_ >= config_.pending_bytes_max) {
    return kv::Reply::error(resp::ErrorCode::kTryAgain, {"too many reads are waiting"});
  }
  const bool was_woken = max_stale == Duration::max();
  const bool is_fresh_enough = was_woken || (fresh_at_ && now - *fresh_at_ < max_stale);
  // A group has about as many reads as the one before it.
  if (unrequested_.empty()) unrequested_.reserve(last_group_size_);
  if (was_woken) local_ms.reset();
  std::vector<Read>& place = local_ms          ? place_for_local(key.client)
                             : is_fresh_enough ? ready_
                                               : unrequested_;
  if (&place == &unrequested_) last_group_of(key.client) = next_group_;
  Read& read = place.emplace_back();
  read.local_ms = local_ms;
  answered_locally_ += local_ms ? 1U : 0U;
  read.key = key;
  read.row = call.row;
  read.deadline = now + config_.request_timeout;
  read.encode = encode;
  read.reply_protocol = call.reply_protocol;
  read.was_woken = was_woken;
  read.is_no_touch = call.is_no_touch;
  read.command.assign(kv::LoggedWords(call).words());
  bytes_ += cost(read);
  return std::nullopt;
}

// A local read follows the earlier reads of its client. It joins their group and needs no request
// of its own, so that a client which never pauses does not keep asking the leader.
std::vector<ReadQueue::Read>& ReadQueue::place_for_local(std::uint64_t client) {
  const std::uint64_t last = last_group_of(client);
  if (last == next_group_ && !unrequested_.empty()) return unrequested_;
  const auto after = std::ranges::upper_bound(groups_, last, {}, &Group::number);
  return after == groups_.begin() ? ready_ : std::prev(after)->reads;
}

kv::Reply ReadQueue::execute_at_once(const kv::StateMachine& state, const kv::Call& call,
                                     std::uint64_t local_ms) {
  ++answered_locally_;
  kv::DetachedRead never;
  const kv::StringItems::Encoding encoding(call.reply_protocol);
  return state.read(call,
                    {.now_ms = local_ms,
                     .seed = prng_.next(),
                     .is_no_touch = call.is_no_touch,
                     .memory = memory_},
                    UINT64_MAX, never);
}

std::uint64_t ReadQueue::next_read_request(Instant now) {
  if (!unrequested_.empty() && groups_.size() < kOpenRequestsMax) {
    last_group_size_ = unrequested_.size();
    groups_.push_back({.number = next_group_++,
                       .read_id = {},
                       .asked = {},
                       .reads = std::exchange(unrequested_, {})});
  } else if (!std::exchange(asks_again_, false) || !awaits_answer()) {
    return 0;
  }
  asks_again_ = false;
  Group& last = groups_.back();
  last.read_id = ++last_read_id_;
  last.asked = asked_at_ = now;
  return last.read_id;
}

// The index is valid for all reads that arrived before the request was made, so also for the groups
// before this one.
void ReadQueue::granted(Instant now, const raft::ReadGranted& grant) {
  const auto group = std::ranges::find(groups_, grant.read_id, &Group::read_id);
  if (group == groups_.end() || group->index) return;
  for (auto at = groups_.begin(); at <= group; ++at) {
    if (at->index) continue;
    at->index = grant.index;
    at->granted = now;
    at->time_ms = grant.time_ms;
  }
  if (now - group->asked < config_.resend_interval) resend_after_ = config_.resend_interval;
}

// An earlier index is kept, because under steady writes the newest one is never applied yet.
void ReadQueue::note_freshness(const Freshness& freshness) {
  if (!unapplied_freshness_ || freshness.index <= unapplied_freshness_->index)
    unapplied_freshness_ = freshness;
}

void ReadQueue::refused(std::uint64_t read_id) {
  const auto group = std::ranges::find(groups_, read_id, &Group::read_id);
  if (group != groups_.end() && !group->index) asks_again_ = true;
}

// Reads are answered in the order of their arrival, so that the second of two reads in a pipeline
// never sees an older state than the first.
void ReadQueue::answer(const kv::StateMachine& state, bool notes_keys) {
  work_by_client_.clear();
  replied_bytes_ = 0;
  is_postponed_ = false;
  notes_keys_ = notes_keys;
  if (unapplied_freshness_ && unapplied_freshness_->index <= state.applied_index()) {
    fresh_at_ = std::max(fresh_at_.value_or(Instant()), unapplied_freshness_->at);
    cluster_time_ms_ = std::max(cluster_time_ms_, unapplied_freshness_->cluster_ms);
    unapplied_freshness_.reset();
  }
  if (!ready_.empty()) {
    for (Read& read : std::exchange(ready_, {})) answer(read, state, {}, {});
  }
  while (!groups_.empty()) {
    Group& group = groups_.front();
    const bool is_applied = group.index <= state.applied_index();
    if (!group.index || !is_applied) break;
    fresh_at_ = std::max(fresh_at_.value_or(group.asked), group.asked);
    cluster_time_ms_ = group.time_ms;
    answer(group, state);
    groups_.pop_front();
  }
  if (!passed_over_.empty()) put_first(passed_over_);
  if (!busy_.empty()) fetch_for_waiting();
}

void ReadQueue::answer(Group& group, const kv::StateMachine& state) {
  CHECK(group.index && group.index <= state.applied_index());
  if (completions_.empty()) completions_.reserve(group.reads.size());
  const bool is_any_due = state.next_expiry_ms().value_or(UINT64_MAX) <= group.time_ms;
  std::vector<std::string_view> keys;
  std::uint32_t database = 0;  // that of the last read; most clients use the same one
  for (std::size_t i = 0; i < group.reads.size(); ++i) {
    if (i % kv::kPrefetchMax == 0 && state.key_count() >= kv::kPrefetchKeysMin) {
      keys.clear();
      const auto next = std::span(group.reads).subspan(i);
      for (const Read& read : next.first(std::min(next.size(), kv::kPrefetchMax))) {
        Reader reader(read.command.view());
        kv::get_command(reader, args_);
        const kv::Call placed = kv::read_markers(args_);
        database = placed.database;
        if (!placed.probable_key().empty()) keys.push_back(placed.probable_key());
      }
      state.prefetch(database, keys);
    }
    if (is_any_due && !group.reads[i].local_ms) group.reads[i].time_ms = group.time_ms;
    answer(group.reads[i], state, group.asked, group.granted);
  }
}

void ReadQueue::answer(Read& read, const kv::StateMachine& state, Instant asked, Instant granted) {
  constexpr std::uint64_t kNegligibleWork = 4096;
  if (gone_.contains(read.key.client)) {
    bytes_ -= cost(read);
    return;
  }
  if (const auto busy = busy_.find(read.key.client); busy != busy_.end()) {
    if (loader_.is_needed() && read.values == nullptr && loader_.has_room_ahead() &&
        !loader_.is_full())
      read.values = std::make_unique<kv::ValueHold>(loader_.fetch_ahead(parse(read)));
    return busy->second.next_reads.push_back(std::move(read));
  }
  const auto client = work_by_client_.find(read.key.client);
  if (client != work_by_client_.end() && client->second > kv::kShortReadWorkMax) {
    return ready_.push_back(std::move(read));
  }
  if (replied_bytes_ > kTurnReplyBytesMax) return passed_over_.push_back(std::move(read));
  kv::Call call = parse(read);
  const bool is_search = call.is_valid() && kv::reads_indexes(*call.row);
  if (is_search && read.is_cancelled) {
    bytes_ -= cost(read);
    return completions_.push_back({read.key, cancelled_search()});
  }
  if ((read.time_ms != 0 || is_search) && maybe_hold(read, call, state)) return;
  if (loader_.is_needed() && maybe_await_values(read, call)) return;
  bytes_ -= cost(read);
  Completion& done = completions_.emplace_back(read.key);
  std::uint64_t work = 0;
  kv::DetachedRead detached;
  // Fast commands are not measured, because the clock would take a tenth of their time.
  const bool is_measured = !call.has(kv::flag::kFast);
  const Instant began = is_measured ? config_.stopwatch() : Instant();
  const kv::StringItems::Encoding encoding(read.reply_protocol);
  done.reply = state.read(
      call,
      {.now_ms = read.local_ms.value_or(cluster_time_ms_),
       .seed = prng_.next(),
       .work_done = &work,
       .keys_read = notes_keys_ ? &done.keys_read : nullptr,
       .is_no_touch = read.is_no_touch,
       .memory = memory_},
      read.encode != nullptr || is_search ? config_.short_read_work_max : UINT64_MAX, detached);
  if (is_measured) done.timings.execution = config_.stopwatch() - began;
  read.values.reset();
  replied_bytes_ += work > kNegligibleWork ? kv::full_bytes(done.reply) : work;
  if (work > kNegligibleWork) work_by_client_[read.key.client] += work;
  done.timings.asked = read.deadline - config_.request_timeout;
  done.timings.sent = asked;
  done.timings.committed = granted;
  done.timings.command = std::move(read.command);
  if (!detached) return;
  const auto deadline = is_search ? std::optional(read.deadline) : std::nullopt;
  add_long_read({std::move(detached), read.encode, std::move(done), {}, deadline},
                LongReadLanes::Place::kByWork);
  completions_.pop_back();
}

// The call is valid until args_ is used again.
kv::Call ReadQueue::parse(const Read& read) {
  Reader reader(read.command.view());
  kv::get_command(reader, args_);
  CHECK(reader.finished());
  kv::Call call = kv::read_markers(args_);
  call.row = read.row;
  call.args = call.words;
  return call;
}

// Returns true if it has taken the read. The keys are looked up again after each wait, because they
// may have got other cold values. If that keeps happening, the read finally blocks the thread. So
// does the read of a client that was woken, because it must come before the next change.
bool ReadQueue::maybe_await_values(Read& read, const kv::Call& call) {
  constexpr std::uint8_t kFetchesMax = 4;
  if (read.was_woken || read.fetches == kFetchesMax || !loader_.needs_cold_values(call))
    return false;
  if (read.fetches == 0 && loader_.is_full() && loader_.lacks_values(call)) {
    read.values.reset();  // see fetch_for_waiting()
  } else {
    kv::ValueHold values = loader_.fetch(call);
    read.values = std::make_unique<kv::ValueHold>(std::move(values));
    if (read.values->is_complete()) return false;
    ++read.fetches;
  }
  hold(read, AwaitsValues{resumed_at_ + config_.request_timeout});
  return true;
}

// REQUIRES: the read's client does not wait yet.
void ReadQueue::hold(Read& read, Wait wait) {
  BusyClient& client =
      busy_.emplace(read.key.client, BusyClient{std::move(wait), {}}).first->second;
  client.next_reads.push_back(std::move(read));
}

// The reads of a released client are examined from the start, and may then wait again.
template <class Condition>
void ReadQueue::resume_if(Condition is_released) {
  if (busy_.empty()) return;
  std::vector<Read> resumed;
  for (auto at = busy_.begin(); at != busy_.end();) {
    const bool goes_on = is_released(at->second);
    if (goes_on) std::ranges::move(at->second.next_reads, std::back_inserter(resumed));
    at = goes_on ? busy_.erase(at) : std::next(at);
  }
  put_first(resumed);
}

void ReadQueue::resume(Instant now) {
  resumed_at_ = now;
  resume_if([&](BusyClient& client) {
    return std::visit(Overload{
                          [](const AwaitsLongRead&) { return false; },  // see long_read_done()
                          [](AwaitsExpiry) { return false; },           // see end_expiry_round()
                          [](AwaitsIndex) { return true; },
                          [&](AwaitsValues values) { return try_end(values, client.next_reads); },
                      },
                      client.wait);
  });
}

// If a wait times out, the later reads of that client are refused too if their values are late.
bool ReadQueue::try_end(AwaitsValues wait, std::vector<Read>& reads) {
  if (reads.front().values && reads.front().values->is_complete()) return true;
  if (resumed_at_ < extension_.end_of(wait.until)) return false;
  drop_if(reads, [&, first = reads.front().key](const Read& read) {
    if (read.key != first && (read.values == nullptr || read.values->is_complete())) return false;
    completions_.push_back({read.key, late_value()});
    return true;
  });
  return true;
}

// Fetches the values of the reads that have found the ValueLoader full, the oldest first.
void ReadQueue::fetch_for_waiting() {
  if (loader_.is_full()) return;
  std::vector<Read*> waiting;
  for (auto& [client, busy] : busy_) {
    if (std::holds_alternative<AwaitsValues>(busy.wait) &&
        busy.next_reads.front().values == nullptr)
      waiting.push_back(&busy.next_reads.front());
  }
  std::ranges::stable_sort(waiting, {}, &Read::deadline);
  for (Read* read : waiting) {
    if (loader_.is_full()) break;
    read->values = std::make_unique<kv::ValueHold>(loader_.fetch(parse(*read)));
    ++read->fetches;
    is_postponed_ |= read->values->is_complete();
  }
}

// The step has a timeout of its own. Otherwise a search whose earlier steps take longer than the
// timeout could never succeed.
void ReadQueue::continue_search(Instant now, LongRead job) {
  job.deadline = now + config_.request_timeout;
  add_long_read(std::move(job), LongReadLanes::Place::kFirst);
}

void ReadQueue::add_long_read(LongRead job, LongReadLanes::Place place) {
  bytes_ += long_read_bytes(job.completion);
  Wait& wait = busy_[job.completion.key.client].wait;
  job.abandoned = wait.emplace<AwaitsLongRead>().abandon.get_token();
  long_reads_.add(std::move(job), place);
}

// Returns true if it has taken the read, because that must wait for an expiry or an index.
bool ReadQueue::maybe_hold(Read& read, kv::Call& call, const kv::StateMachine& state) {
  if (read.time_ms != 0 && state.may_see_due_key(call, std::exchange(read.time_ms, 0))) {
    wants_expiry_ = true;
    hold(read, AwaitsExpiry{last_expiry_round_ + 1});
    return true;
  }
  // The state is new enough for the read now, so an index need not catch up with later writes.
  call.indexer_turn = read.indexer_turn = std::min(read.indexer_turn, state.indexer().turn());
  if (resumed_at_ >= extension_.end_of(read.deadline) || !state.awaits_indexer(call)) return false;
  hold(read, AwaitsIndex());
  return true;
}

bool ReadQueue::has_woken() const {
  return std::ranges::any_of(ready_, &Read::was_woken);
}

std::vector<LongRead> ReadQueue::take_long_reads(Instant now) {
  long_reads_.expire(now, extension_);
  return long_reads_.take(memory_);
}

void ReadQueue::long_read_done(Completion completion) {
  if (long_reads_.done(completion)) return;
  bytes_ -= long_read_bytes(completion);
  const auto busy = busy_.extract(completion.key.client);
  if (!busy) return;  // the client is gone
  put_first(busy.mapped().next_reads);
  completions_.push_back(std::move(completion));
}

void ReadQueue::put_first(std::vector<Read>& next) {
  ready_.insert(ready_.begin(), std::move_iterator(next.begin()), std::move_iterator(next.end()));
  next.clear();
}

std::uint64_t ReadQueue::begin_expiry_round() {
  wants_expiry_ = false;
  return ++last_expiry_round_;
}

void ReadQueue::end_expiry_round(std::uint64_t round) {
  resume_if([&](const BusyClient& client) {
    const auto* expiry = std::get_if<AwaitsExpiry>(&client.wait);
    return expiry != nullptr && (expiry->round == round || round == kAllExpiryRounds);
  });
}

bool ReadQueue::needs_entries_after(Index index) const {
  return std::ranges::any_of(groups_, [&](const Group& group) { return group.index > index; });
}

void ReadQueue::refuse_above(Index index, const kv::Reply& refusal) {
  for (Group& group : groups_) {
    if (group.index > index) refuse_all(group.reads, refusal);
  }
  drop_empty_groups();
}

void ReadQueue::refuse_unconfirmed(const kv::Reply& refusal) {
  for (Group& group : groups_) {
    if (!group.index) refuse_all(group.reads, refusal);
  }
  refuse_all(unrequested_, refusal);
  drop_empty_groups();
}

void ReadQueue::refuse_ready(const kv::Reply& refusal) {
  is_postponed_ = false;
  refuse_all(ready_, refusal);
}

void ReadQueue::refuse_all(std::vector<Read>& reads, const kv::Reply& refusal) {
  drop_if(reads, [&](const Read& read) {
    completions_.push_back({read.key, refusal});
    return true;
  });
}

void ReadQueue::tick(Instant now, bool is_stalled) {
  if (awaits_answer() && now - asked_at_ >= resend_after_) {
    asks_again_ = true;
    asked_at_ = now;
    resend_after_ = std::min(resend_after_ * 2, config_.resend_interval * kRepeatGrowthMax);
  }
  const auto expire = [&](std::vector<Read>& reads, bool awaits_disk) {
    drop_if(reads, [&](const Read& read) {
      if (extension_.end_of(read.deadline) > now) return false;
      completions_.push_back({read.key, awaits_disk ? stalled_error() : unconfirmed_error()});
      return true;
    });
  };
  for (Group& group : groups_) expire(group.reads, is_stalled && group.index);
  expire(unrequested_, false);
  drop_empty_groups();
  long_reads_.expire(now, extension_);
}

void ReadQueue::cancel_searches(std::uint64_t client) {
  const auto busy = busy_.find(client);
  if (busy == busy_.end()) return;
  for (Read& read : busy->second.next_reads) read.is_cancelled = true;
  long_reads_.cancel_search(client);
}

// To search all reads for each client would take quadratic time. So the search waits until so many
// clients are gone that it costs each of them about the same.
void ReadQueue::forget_client(std::uint64_t client) {
  constexpr std::size_t kSearchedBytesPerClient = 16 << 10;
  gone_.insert(client);
  const auto is_gone = [&](const Read& read) { return gone_.contains(read.key.client); };
  if (const auto busy = busy_.extract(client)) {
    if (auto* read = std::get_if<AwaitsLongRead>(&busy.mapped().wait)) read->abandon.request_stop();
    long_reads_.cancel_search(client);
    drop_if(busy.mapped().next_reads, is_gone);
  }
  if (gone_.size() * kSearchedBytesPerClient < bytes_) return;
  for (Group& group : groups_) drop_if(group.reads, is_gone);
  drop_if(unrequested_, is_gone);
  drop_if(ready_, is_gone);
  drop_empty_groups();
  gone_.clear();
}

void ReadQueue::drop_empty_groups() {
  std::erase_if(groups_, [](const Group& group) { return group.reads.empty(); });
}

template <class Condition>
void ReadQueue::drop_if(std::vector<Read>& reads, Condition condition) {
  std::erase_if(reads, [&](const Read& read) {
    const bool drops = condition(read);
    if (drops) bytes_ -= cost(read);
    return drops;
  });
}

std::size_t ReadQueue::size() const {
  std::size_t size = unrequested_.size() + ready_.size();
  for (const Group& group : groups_) size += group.reads.size();
  for (const auto& [client, busy] : busy_)
    size += (std::holds_alternative<AwaitsLongRead>(busy.wait) ? 1 : 0) + busy.next_reads.size();
  return size;
}

Instant ReadQueue::next_deadline() const {
  Instant next = long_reads_.next_deadline();
  for (const Read& read : unrequested_) next = std::min(next, read.deadline);
  for (const Group& group : groups_) next = std::min(next, group.reads.front().deadline);
  for (const auto& [client, busy] : busy_) {
    if (const auto* values = std::get_if<AwaitsValues>(&busy.wait))
      next = std::min(next, values->until);
  }
  next = extension_.end_of(next);
  if (awaits_answer()) next = std::min(next, asked_at_ + resend_after_);
  return next;
}

}  // namespace holdfast::replica
