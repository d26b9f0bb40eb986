#include "replica/writes/write_queue.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "base/check.hpp"
#include "base/reserve.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::replica {

namespace {

// The time after which writes are sent again doubles up to this multiple of
// Config::resend_interval, because repeated writes would make a slow disk even slower.
constexpr int kResendGrowthMax = 16;
constexpr std::size_t kBatchHeadBytesMax = 72;
// To copy so many bytes takes longer than to handle another log entry.
constexpr std::size_t kOwnEntryBytesMin = 16 << 10;

kv::Reply not_executed() {
  return kv::Reply::error(resp::ErrorCode::kClusterDown,
                          {"no leader was found in time; the command was not executed"});
}

kv::Reply unknown_outcome() {
  return kv::Reply::error(
      resp::ErrorCode::kUnknownOutcome,
      {"the command was sent but not confirmed in time; it may have been executed, or may "
       "still be"});
}

std::string encoded_reply(const kv::Reply& reply) {
  std::string bytes;
  Writer out(bytes);
  kv::encode(reply, out);
  return bytes;
}

}  // namespace

std::string null_reply() {
  return encoded_reply(kv::Reply::null());
}

kv::Reply withdrawn_reply() {
  return kv::Reply::error(resp::ErrorCode::kClusterDown,
                          {"the client has closed its connection, and a node has stalled or lost "
                           "its leader; the command was not executed"});
}

std::optional<kv::Reply> WriteQueue::add(Instant now, RequestKey key, const kv::Call& call) {
  if (withdrawn_.contains(key.client)) return withdrawn_reply();
  const kv::LoggedWords logged(call);
  const kv::Args args = logged.words();
  std::size_t size = 0;
  for (const std::string_view arg : args) size += arg.size();
  if (size > config_.command_bytes_max) {
    return kv::Reply::error(resp::ErrorCode::kTooLong,
                            {"command", std::to_string(config_.command_bytes_max) + " bytes"});
  }
  // An empty queue takes any write, because a later attempt would find no more room.
  if (bytes_ > 0 && bytes_ + size + kRequestOverheadBytes > config_.pending_bytes_max) {
    return kv::Reply::error(resp::ErrorCode::kTryAgain,
                            {"too many writes are waiting; the command was not executed"});
  }
  Write& write = waiting_.emplace_back();
  write.key = key;
  write.deadline = now + config_.request_timeout;
  write.arrival = ++arrivals_;
  write.is_blocking = call.has(kv::flag::kBlocking);
  if (write.is_blocking) blocking_[key] = write.arrival;
  const bool is_long = size >= std::min(kOwnEntryBytesMin, config_.batch_bytes_max);
  write.command.assign(args, is_long ? kv::kEntryHeaderBytes + kBatchHeadBytesMax : 0);
  bytes_ += cost(write);
  return std::nullopt;
}

// However long a pipeline takes, its last write is not lost while the earlier ones are applied.
Instant WriteQueue::end_of(Instant deadline) const {
  if (deadline >= extension_.until) return deadline;
  return extension_.end_of(std::min(std::max(deadline, applied_at_), extension_.until));
}

void WriteQueue::cancel(RequestKey key) {
  const auto found = blocking_.find(key);
  if (found == blocking_.end()) return;
  const bool is_numbered = !numbered_.empty() && found->second <= numbered_.back().arrival;
  std::deque<Write>& writes = is_numbered ? numbered_ : waiting_;
  replace(*std::ranges::lower_bound(writes, found->second, {}, &Write::arrival), null_reply());
}

void WriteQueue::replace(Write& write, std::string_view reply) {
  const std::size_t old_cost = cost(write);
  write.command.assign(std::array<std::string_view, 2>{kv::kLocalReply, reply});
  bytes_ += cost(write) - old_cost;
  const bool is_sent = sent_ > 0 && write.arrival <= numbered_[sent_ - 1].arrival;
  if (is_sent) sent_bytes_ += cost(write) - old_cost;
}

void WriteQueue::withdraw_if(const std::function<bool(std::uint64_t client)>& is_meant) {
  const std::string reply = encoded_reply(withdrawn_reply());
  for (Write& write : numbered_) {
    if (!write.key || write.is_withdrawn || !is_meant(write.key->client)) continue;
    write.is_withdrawn = true;
    replace(write, reply);
  }
  for (Write& write : waiting_) {
    if (!is_meant(write.key->client)) continue;
    bytes_ -= cost(write);
    finish(write, withdrawn_reply());
  }
  std::erase_if(waiting_, [](const Write& write) { return write.is_answered; });
}

void WriteQueue::finish_withdrawals() {
  if (!std::exchange(has_withdrawals_, false)) return;
  withdraw_if([this](std::uint64_t client) { return withdrawn_.contains(client); });
}

void WriteQueue::revoke_if(const Check& check) {
  for (Write& write : numbered_) {
    const auto words = kv::decoded_command(write.command.view());
    if (const auto refusal = check(kv::parse_logged_call(words)))
      replace(write, encoded_reply(*refusal));
  }
  refuse_if(check);
}

void WriteQueue::refuse_if(const Check& check) {
  std::vector<std::string_view> args;
  for (Write& write : waiting_) {
    Reader in(write.command.view());
    kv::get_command(in, args);
    auto refusal = check(kv::parse_logged_call(args));
    if (!refusal) continue;
    bytes_ -= cost(write);
    finish(write, std::move(*refusal));
  }
  std::erase_if(waiting_, [](const Write& write) { return write.is_answered; });
}

std::vector<std::string_view> WriteQueue::words_of_unsent(std::uint64_t write) const {
  const auto found = std::ranges::lower_bound(waiting_, write, {}, &Write::arrival);
  if (found == waiting_.end() || found->arrival != write) return {};
  return kv::decoded_command(found->command.view());
}

void WriteQueue::refuse(std::uint64_t write, kv::Reply refusal) {
  const auto found = std::ranges::lower_bound(waiting_, write, {}, &Write::arrival);
  CHECK(found != waiting_.end() && found->arrival == write && write >= held_from_);
  bytes_ -= cost(*found);
  finish(*found, std::move(refusal));
  waiting_.erase(found);
}

std::string WriteQueue::next_batch(Instant now, std::size_t room) {
  std::string batch;
  Writer writer(batch);
  if (renumbering_) {
    if (waiting_since_ || holds_epoch_) return batch;
    batch.resize(room);
    waiting_since_ = now;
    kv::put_batch(kv::OpenEpoch{.source = self_, .nonce = nonce_}, writer);
    return batch;
  }
  const auto [count, bytes] = next_commands();
  if (count == 0) return batch;
  reserve(batch, room + kBatchHeadBytesMax + bytes);
  batch.resize(room);
  begin_batch(now, {count, bytes}, writer);
  for (std::uint32_t i = 0; i < count; ++i) batch += send_next(now).command.view();
  return batch;
}

bool WriteQueue::is_next_shareable() const {
  const bool is_new = sent_ == numbered_.size() && !waiting_.empty();
  return is_new && !renumbering_ && sent_ < sent_max_ && sent_bytes_ < config_.window_bytes &&
         waiting_.front().command.has_room() && waiting_.front().arrival < held_from_;
}

Payload WriteQueue::next_entry(Instant now, std::string entry_header) {
  CHECK(is_next_shareable());
  Writer writer(entry_header);
  begin_batch(now, {.count = 1, .bytes = waiting_.front().command.size()}, writer);
  return send_next(now).command.share_behind(entry_header);
}

void WriteQueue::begin_batch(Instant now, Commands commands, Writer& out) {
  CHECK(epoch_ && !renumbering_ && sent_ <= numbered_.size());
  if (!waiting_since_) waiting_since_ = now;
  kv::put_batch_head({.source = self_,
                      .epoch = epoch_,
                      .first_seq = first_seq_ + sent_,
                      .value_bytes_max = config_.value_bytes_max,
                      .count = commands.count,
                      .commands = {},
                      .memory = memory_},
                     commands.bytes, out);
}

WriteQueue::Commands WriteQueue::next_commands() const {
  Commands next;
  std::size_t sent_bytes = sent_bytes_;
  for (std::size_t i = sent_; i < std::min(size(), sent_max_) && sent_bytes < config_.window_bytes;
       ++i) {
    const bool is_new = i >= numbered_.size();
    const Write& write = is_new ? waiting_[i - numbered_.size()] : numbered_[i];
    if (write.arrival >= held_from_) break;
    const bool is_full = next.bytes + write.command.size() > config_.batch_bytes_max;
    if (next.count > 0 && is_full) break;
    ++next.count;
    next.bytes += write.command.size();
    sent_bytes += cost(write);
  }
  return next;
}

WriteQueue::Write& WriteQueue::send_next(Instant now) {
  const bool is_new = sent_ == numbered_.size();
  if (is_new) {
    numbered_.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
  }
  Write& write = is_new ? numbered_.back() : numbered_[sent_];
  // A write must never be sent after its client was told that it has failed, or may have.
  CHECK(!write.is_answered);
  ++sent_;
  write.sent = now;
  sent_bytes_ += cost(write);
  return write;
}

void WriteQueue::send_again() {
  sent_ = 0;
  sent_bytes_ = 0;
  waiting_since_.reset();
}

void WriteQueue::tick(Instant now, bool leader_is_self) {
  expire(now);
  if (!waiting_since_ || now - *waiting_since_ < answer_time()) return;
  if (leader_is_self && !renumbering_) {
    // The writes are in this node's own log. They can't be lost while it leads, and a change of the
    // leader makes it send them again.
    return waiting_since_.reset();
  }
  resend_after_ = std::min(resend_after_ * 2, config_.resend_interval * kResendGrowthMax);
  send_again();
}

void WriteQueue::expire(Instant now) {
  for (; given_up_ < numbered_.size(); ++given_up_) {
    Write& write = numbered_[given_up_];
    if (end_of(write.deadline) > now) return;
    finish(write, unknown_outcome());
    write.key.reset();
    if (!renumbering_) waiting_since_.reset();
    renumbering_ = true;
  }
  while (!waiting_.empty() && end_of(waiting_.front().deadline) <= now) {
    Write& write = waiting_.front();
    finish(write, not_executed());
    bytes_ -= cost(write);
    waiting_.pop_front();
  }
}

void WriteQueue::applied(Instant now, Index epoch, std::uint64_t seq, kv::Reply&& reply,
                         Instant durable, kv::KeyNames&& keys_read) {
  if (epoch != epoch_) return;  // a write of an earlier process of this node
  CHECK(!numbered_.empty() && seq == first_seq_);
  Write& write = numbered_.front();
  const std::size_t bytes = cost(write);
  const Instant began = std::exchange(executing_since_, config_.stopwatch());
  if (Completion* done = finish(write, std::move(reply))) {
    done->timings.execution = executing_since_ - began;
    done->timings.asked = write.deadline - config_.request_timeout;
    done->timings.sent = write.sent;
    done->timings.durable = durable;
    done->timings.committed = now;
    done->timings.was_in_log = true;
    done->timings.command = std::move(write.command);
    if (!keys_read.empty()) done->keys_read = std::move(keys_read);
  }
  pop_front(bytes);
  ++sent_max_;
  applied_at_ = now;
  resend_after_ = config_.resend_interval;
  waiting_since_ = sent_ > 0 ? std::optional(now) : std::nullopt;
}

void WriteQueue::pop_front(std::size_t bytes) {
  bytes_ -= bytes;
  numbered_.pop_front();
  ++first_seq_;
  if (given_up_ > 0) --given_up_;
  if (sent_ > 0) {
    --sent_;
    sent_bytes_ -= bytes;
  }
}

void WriteQueue::gap(Index epoch, std::uint64_t expected) {
  // A batch was lost, so the state machine skips all batches behind it and reports the same gap for
  // each. Sending everything again once is enough.
  if (epoch != epoch_ || renumbering_ || expected == gap_seen_at_) return;
  gap_seen_at_ = expected;
  send_again();
}

// The later batches are skipped as after a gap. If all were sent again after each cut, the log
// would grow with the square of their number.
void WriteQueue::cut_short(Index epoch, std::uint64_t next_seq) {
  if (epoch != epoch_) return;
  sent_max_ = std::min(sent_max_, sent_) / 4 + 1;
  gap(epoch, next_seq);
}

void WriteQueue::opened(std::uint64_t nonce, Index epoch) {
  if (nonce != nonce_) {
    // A delayed request of an earlier process of this node has closed this process's epoch, which
    // must now open another one.
    if (epoch_) waiting_since_.reset();
    renumbering_ = true;
    return;
  }
  // Writes with numbers of the old epoch that are not applied yet never will be.
  epoch_ = epoch;
  renumbering_ = false;
  first_seq_ = 1;
  for (; given_up_ > 0; --given_up_) {
    bytes_ -= cost(numbered_.front());
    numbered_.pop_front();
  }
  waiting_.insert(waiting_.begin(), std::move_iterator(numbered_.begin()),
                  std::move_iterator(numbered_.end()));
  numbered_.clear();
  send_again();
  gap_seen_at_ = 0;
  resend_after_ = config_.resend_interval;
}

void WriteQueue::skipped(Index epoch, std::uint64_t next_seq) {
  // If the snapshot has another epoch, this one was closed, and it is not known which of its writes
  // were executed.
  const bool is_closed = epoch != epoch_;
  if (is_closed) renumbering_ = true;
  while (!numbered_.empty() && (is_closed || first_seq_ < next_seq)) {
    finish(numbered_.front(), unknown_outcome());
    pop_front(cost(numbered_.front()));
  }
  send_again();
}

Completion* WriteQueue::finish(Write& write, kv::Reply&& reply) {
  write.is_answered = true;
  if (!write.key || write.key->client == 0) return nullptr;
  if (write.is_blocking) blocking_.erase(*write.key);
  constexpr std::size_t kReservedMax = 1024;
  if (completions_.empty()) completions_.reserve(std::min(sent_, kReservedMax));
  return &completions_.emplace_back(*write.key, std::move(reply));
}

std::uint64_t WriteQueue::next_client(Index epoch) const {
  if (epoch != epoch_ || numbered_.empty() || !numbered_.front().key) return 0;
  return numbered_.front().key->client;
}

Instant WriteQueue::oldest_added_at() const {
  const Write* oldest = oldest_unanswered();
  return oldest == nullptr ? Instant::max() : oldest->deadline - config_.request_timeout;
}

Instant WriteQueue::next_deadline() const {
  const Write* oldest = oldest_unanswered();
  Instant next = oldest == nullptr ? Instant::max() : end_of(oldest->deadline);
  if (waiting_since_) next = std::min(next, *waiting_since_ + answer_time());
  return next;
}

}  // namespace holdfast::replica
