#include "replica/leases/unapplied_writes.hpp"

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"
#include "kv/request/key_reach.hpp"
#include "kv/store/index_definitions.hpp"
#include "search/definition.hpp"

namespace holdfast::replica {

namespace {

constexpr std::size_t kWritePlaces = 1 << 14;
constexpr std::size_t kSearchedLogBytesMax = 256 << 10;

std::string_view commands_in(const raft::Entry& entry) {
  return entry.kind == raft::EntryKind::kCommand ? entry.payload.view() : std::string_view();
}

}  // namespace

std::size_t UnappliedWrites::place_of(std::string_view key) {
  return checksum(key) % kWritePlaces;
}

bool UnappliedWrites::may_change(const kv::Call& read, Index last) {
  if (std::exchange(term_, core_.term()) != core_.term()) {
    examined_ = unbounded_ = Index();
    last_write_.clear();
    time_ms_ = 0;
  }
  if (last <= machine_.applied_index()) return false;
  if (!examine_until(last)) return true;
  if (read.is_valid() && kv::reads_indexes(*read.row)) return writes_documents_of(read, last);
  bool is_any_written = false;
  const bool is_bounded =
      kv::for_each_read_key(read, [&](std::string_view key) { is_any_written |= is_written(key); });
  return !is_bounded || is_any_written;
}

// Records the keys written by the entries up to `last`. Returns false if an unapplied entry may
// change arbitrary keys.
bool UnappliedWrites::examine_until(Index last) {
  const Index applied = machine_.applied_index();
  const raft::Log& log = core_.log();
  last_write_.resize(kWritePlaces);
  examined_ = std::max(examined_, applied);
  const auto note = [this](std::string_view key) { last_write_[place_of(key)] = examined_; };
  while (examined_ < last && unbounded_ <= applied) {
    ++examined_;
    const auto time_ms =
        examined_ < log.first_in_memory()
            ? std::nullopt
            : kv::for_each_written_key(commands_in(log.at(examined_)), words_, note);
    if (!time_ms) unbounded_ = examined_;
    time_ms_ = std::max(time_ms_, time_ms.value_or(0));
  }
  return unbounded_ <= applied;
}

// Whether an unapplied entry may write the key. This is always true for a change feed's key: writes
// and expiries of other keys append to the feed, although their entries don't name the feed.
bool UnappliedWrites::is_written(std::string_view key) const {
  return last_write_[place_of(key)] > machine_.applied_index() || machine_.is_feed(key);
}

// Whether an unapplied entry may write a key that the searched index covers. The entries are parsed
// again for each search, which is cheap compared with the search itself.
bool UnappliedWrites::writes_documents_of(const kv::Call& search, Index last) {
  if (search.args.size() < 2 || search.row->reach != kv::Reach::kAllKeys) return true;
  const auto* index = machine_.index_definitions().find(search.database, search.args[1]);
  const Index first = machine_.applied_index().next();
  if (index == nullptr || first < core_.log().first_in_memory()) return true;
  bool is_covered = false;
  const auto note = [&](std::string_view key) { is_covered |= index->definition->covers(key); };
  std::size_t bytes = 0;
  for (Index at = first; at <= last && !is_covered; ++at) {
    const raft::Entry& entry = core_.log().at(at);
    bytes += raft::Log::cost(entry);
    if (bytes > kSearchedLogBytesMax) return true;
    kv::for_each_written_key(commands_in(entry), words_, note);
  }
  return is_covered;
}

}  // namespace holdfast::replica
