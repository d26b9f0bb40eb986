#include "replica/cold/log_prefetcher.hpp"

#include "kv/request/command_table.hpp"

namespace holdfast::replica {

// The values are looked up again after each wait, because others may have become cold meanwhile.
// If the disk hangs, the request is executed after Config::request_timeout all the same. The node's
// thread then hangs too, so another node becomes the leader.
bool LogPrefetcher::must_wait(Instant now, const kv::Call& request) {
  const bool is_hot = !loader_.needs_cold_values(request);
  hot_requests_ = is_hot ? hot_requests_ + 1 : 0;
  if (!is_hot || due_.bytes() > 0) due_ = loader_.fetch(request);
  if (has_values() || (wait_ends_ && now >= *wait_ends_)) {
    wait_ends_.reset();
  } else if (!wait_ends_) {
    wait_ends_ = now + config_.request_timeout;
  }
  return wait_ends_.has_value();
}

// The request is postponed only a few times, because each attempt begins anew. After a wait that
// has timed out, it blocks the thread.
bool LogPrefetcher::postpone(Instant now, std::span<const kv::ColdValue> records,
                             std::size_t events) {
  constexpr int kTimesMax = 8;
  if (!has_values() || (postponed_ && postponed_->times == kTimesMax)) return false;
  if (!postponed_) postponed_.emplace(kv::ValueHold());
  for (const kv::ColdValue& record : records) postponed_->records.add(record, true);
  ++postponed_->times;
  postponed_->events = std::max(postponed_->events, events);
  wait_ends_ = now + config_.request_timeout;
  return true;
}

void LogPrefetcher::end_turn(std::span<const raft::Committed> committed) {
  constexpr std::size_t kExaminedMax = 4096;  // requests and entries; about a millisecond
  constexpr std::uint64_t kHotRequestsMax = 1000;
  if (!machine_.is_inside_entry()) postponed_.reset();
  if (!is_needed() && !wait_ends_ && due_.bytes() == 0 && ahead_.empty()) {
    examined_ = Index();
    return;
  }
  if (!machine_.is_inside_entry()) wait_ends_.reset();
  if (!wait_ends_ && due_.bytes() > 0) due_ = kv::ValueHold();
  const Place next{machine_.applied_index().next(), machine_.position_in_entry()};
  while (!ahead_.empty() && ahead_.front().place < next) ahead_.pop_front();
  if (examined_ < next.first || is_examined_entry_replaced()) {
    ahead_.clear();
    examined_ = machine_.applied_index();
    requests_ = {};
    payload_ = {};
  }
  // Looking ahead parses each request once more, which does not pay while all of them are hot.
  if (!is_needed() || hot_requests_ > kHotRequestsMax) return;
  for (std::size_t left = kExaminedMax; left > 0 && loader_.has_room_ahead(); --left) {
    if (!requests_.next(words_)) {
      if (!examine_next_entry(committed)) return;
    } else if (const Place place{examined_, requests_.position()}; place >= next) {
      kv::ValueHold values = loader_.fetch_ahead(kv::parse_logged_call(words_));
      if (values.bytes() > 0) ahead_.push_back({place, std::move(values)});
    }
  }
}

bool LogPrefetcher::is_examined_entry_replaced() const {
  const raft::Log& log = core_.log();
  return examined_ > core_.commit_index() &&
         (examined_ > log.last_index() || log.term_at(examined_) != examined_term_);
}

// Returns false if that entry is not in memory.
bool LogPrefetcher::examine_next_entry(std::span<const raft::Committed> committed) {
  const Index index = examined_.next();
  const raft::Log& log = core_.log();
  const raft::Entry* entry = nullptr;
  if (!committed.empty() && committed.front().index <= index && index <= committed.back().index) {
    entry = &committed[index.value() - committed.front().index.value()].entry;
  } else if (log.first_in_memory() <= index && index <= log.last_index()) {
    entry = &log.at(index);
  } else {
    return false;
  }
  examined_ = index;
  examined_term_ = entry->term;
  payload_ = entry->kind == raft::EntryKind::kCommand ? entry->payload : Payload();
  requests_ = kv::EntryRequests(payload_.view());
  return true;
}

}  // namespace holdfast::replica
