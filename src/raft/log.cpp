#include "raft/log.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "base/check.hpp"

namespace holdfast::raft {

namespace {
// An eviction moves all entries that stay in memory. To make this cheap, it waits until it can
// evict about one entry in eight.
constexpr std::size_t kEvictedPart = 8;
}  // namespace

Log::Log(Position base, std::span<const EntriesOnDisk> evicted, std::vector<Entry> entries)
    : base_(base), first_in_memory_(base.index.next()) {
  for (const auto& [last, bytes] : evicted) {
    CHECK(last.index >= first_in_memory_ && last.term >= last_term());
    if (runs_.empty() || last.term > last_term()) runs_.push_back({last.term, first_in_memory_});
    evicted_.push_back({first_in_memory_, bytes});
    evicted_bytes_ += bytes;
    first_in_memory_ = last.index.next();
  }
  for (Entry& entry : entries) append(std::move(entry));
}

std::optional<Term> Log::term_at(Index index) const {
  if (index == base_.index && (base_.term || !index)) return base_.term;
  if (index <= base_.index || index > last_index()) return std::nullopt;
  return index >= first_in_memory_ ? at(index).term : runs_[run_of(index)].term;
}

Index Log::last_of_term(Index index) const {
  const std::size_t next_run = run_of(index) + 1;
  return next_run < runs_.size() ? runs_[next_run].first.prev() : last_index();
}

const Entry& Log::at(Index index) const {
  CHECK(index >= first_in_memory_ && index <= last_index());
  return entries_[index.value() - first_in_memory_.value()];
}

std::span<const Entry> Log::from(Index index) const {
  CHECK(index >= first_in_memory_ && index <= last_index().next());
  return std::span(entries_).subspan(index.value() - first_in_memory_.value());
}

Index Log::first_within(std::size_t bytes_max, Index last) const {
  if (bytes() <= bytes_max) return first_index();
  Index first = last.next();
  std::size_t bytes = 0;
  while (first > first_in_memory_) {
    bytes += cost(at(first.prev()));
    if (bytes > bytes_max) return first;
    first = first.prev();
  }
  for (auto group = evicted_.rbegin(); group != evicted_.rend(); ++group) {
    if (group->first >= first) continue;  // all its entries are after `last`
    bytes += group->bytes;
    if (bytes > bytes_max) return first;
    first = group->first;
  }
  return first;
}

void Log::append(Entry entry) {
  CHECK(entry.term >= last_term());
  memory_bytes_ += cost(entry);
  if (runs_.empty() || entry.term > last_term()) {
    runs_.push_back({entry.term, last_index().next()});
  }
  entries_.push_back(std::move(entry));
}

void Log::truncate_from(Index index) {
  CHECK(index > base_.index);
  for (const Entry& entry : from(std::max(index, first_in_memory_))) memory_bytes_ -= cost(entry);
  for (; !evicted_.empty() && evicted_.back().first >= index; evicted_.pop_back()) {
    evicted_bytes_ -= evicted_.back().bytes;
  }
  first_in_memory_ = std::min(first_in_memory_, index);
  entries_.resize(index.value() - first_in_memory_.value());
  while (!runs_.empty() && runs_.back().first >= index) runs_.pop_back();
}

std::vector<Entry> Log::evict(Index last, std::size_t bytes_max) {
  if (memory_bytes_ <= bytes_max + bytes_max / kEvictedPart || last < first_in_memory_) return {};
  const auto evictable = static_cast<std::size_t>(last.next().value() - first_in_memory_.value());
  if (evictable < entries_.size() / kEvictedPart) return {};
  std::size_t count = 0;
  for (; count < evictable && memory_bytes_ > bytes_max; ++count) {
    if (count == 0 || evicted_.back().bytes >= EntriesOnDisk::kBytesMax) {
      evicted_.push_back({first_in_memory_.plus(count)});
    }
    const std::size_t bytes = cost(entries_[count]);
    evicted_.back().bytes += bytes;
    evicted_bytes_ += bytes;
    memory_bytes_ -= bytes;
  }
  return take_front(count);
}

std::vector<Entry> Log::take_front(std::size_t count) {
  std::vector<Entry> kept;
  kept.reserve(entries_.size());  // the log will grow again
  std::ranges::move(entries_ | std::views::drop(count), std::back_inserter(kept));
  std::vector<Entry> front = std::exchange(entries_, std::move(kept));
  front.resize(count);
  first_in_memory_ = first_in_memory_.plus(count);
  return front;
}

std::vector<Entry> Log::compact_to(Index index) {
  if (index <= base_.index) return {};
  const auto term = term_at(index);
  CHECK(term.has_value());
  base_ = {index, *term};
  while (!evicted_.empty()) {
    const Index end = evicted_.size() > 1 ? evicted_[1].first : first_in_memory_;
    if (end > first_index()) {
      evicted_.front().first = std::max(evicted_.front().first, first_index());
      break;
    }
    evicted_bytes_ -= evicted_.front().bytes;
    evicted_.pop_front();
  }
  std::vector<Entry> dropped;
  if (index >= first_in_memory_) {
    dropped = take_front(first_index().value() - first_in_memory_.value());
    // There may be millions of entries. To save time, only the smaller part is summed up.
    const auto cost_of = [](const std::vector<Entry>& entries) {
      std::size_t bytes = 0;
      for (const Entry& entry : entries) bytes += cost(entry);
      return bytes;
    };
    memory_bytes_ =
        dropped.size() < entries_.size() ? memory_bytes_ - cost_of(dropped) : cost_of(entries_);
  }
  const auto later = std::ranges::upper_bound(runs_, first_index(), {}, &TermRun::first);
  runs_.erase(runs_.begin(), later == runs_.begin() ? later : std::prev(later));
  if (last_index() == base_.index) {
    runs_.clear();
  } else {
    runs_.front().first = first_index();
  }
  return dropped;
}

std::vector<Entry> Log::reset(Position base) {
  std::vector<Entry> dropped = std::move(entries_);
  *this = Log(base);
  return dropped;
}

std::size_t Log::run_of(Index index) const {
  CHECK(index > base_.index && index <= last_index());
  const auto after = std::ranges::upper_bound(runs_, index, {}, &TermRun::first);
  return static_cast<std::size_t>(after - runs_.begin()) - 1;
}

std::vector<TermRun> Log::runs_until(Index last) const {
  std::vector<TermRun> runs;
  if (last > base_.index) {
    for (std::size_t run = run_of(last) + 1; run > 0 && runs.size() < kTermRunsMax; --run) {
      runs.push_back(runs_[run - 1]);
    }
  }
  const bool knows_base = base_.index && base_.term && last >= base_.index;
  if (!knows_base || runs.size() >= kTermRunsMax) return runs;
  // The base counts like any other entry, since its index and term are still known.
  if (!runs.empty() && runs.back().term == base_.term) {
    runs.back().first = base_.index;
  } else {
    runs.push_back({base_.term, base_.index});
  }
  return runs;
}

Index Log::last_common(Index last, std::span<const TermRun> theirs) const {
  last = std::min(last, last_index());
  for (const TermRun& run : theirs) {
    // Walk our runs that overlap [run.first, last], newest first, for one of the same term.
    while (last > base_.index && last >= run.first) {
      const TermRun& ours = runs_[run_of(last)];
      if (ours.term == run.term) return last;
      if (ours.term < run.term) break;  // earlier runs have even lower terms
      last = ours.first.prev();
    }
    if (last == base_.index && last >= run.first && run.term == base_.term) return last;
    last = std::min(last, run.first.prev());
  }
  return last;
}

}  // namespace holdfast::raft
