#include "replica/snapshots/archive_feed.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "kv/core/common_replies.hpp"

namespace holdfast::replica {

namespace {

constexpr std::size_t kNeedsMax = 16;
// Entries are split into strings of this size, because one entry may exceed the longest string that
// clients accept.
constexpr std::size_t kEntriesStringBytesMax = 64 << 20;

}  // namespace

void put_entry_view(const EntryView& entry, Writer& out) {
  out.put(entry.term);
  out.put(static_cast<std::uint8_t>(entry.kind));
  out.put_bytes(entry.payload);
}

std::optional<EntryView> get_entry_view(Reader& in) {
  const Term term = in.id<Term>();
  const auto kind = raft::entry_kind(in.u8());
  const std::string_view payload = in.bytes();
  if (!in.ok() || !kind) return std::nullopt;
  return EntryView{term, *kind, payload};
}

void ArchiveFeed::read(Instant now, RequestKey key, EntriesRequest wanted, std::uint64_t unix_ms) {
  const raft::Log& log = core_.log();
  const Index first = wanted.first;
  const Index last = wanted.after ? log.last_index() : core_.commit_index();
  const Request request{key, unix_ms};
  if (first < log.first_index()) return answer(request, {});
  const Index unsaved = std::min(wanted.saved.value_or(first), first.prev()).next();
  note_need(key.client, {std::max(unsaved, log.first_index()), now});
  if (first > last) return answer(request, {});
  if (wanted.after && log.term_at(first.prev()) != wanted.after) return answer(request, {});
  if (first >= log.first_in_memory()) {
    return answer(request, log.from(first).first(last.next().value() - first.value()));
  }
  loading_.push_back(request);
  output_.snapshot_jobs.emplace_back(job::LoadEntries{
      .peer = NodeId(),
      .first = first,
      .last = std::min({last, log.last_of_term(first), log.first_in_memory().prev()}),
      .term = *log.term_at(first),
      .bytes_max = kReplyBytes});
}

void ArchiveFeed::loaded(const result::EntriesLoaded& loaded) {
  CHECK(!loading_.empty());
  const Request request = loading_.front();
  loading_.pop_front();
  if (loaded.entries) return answer(request, *loaded.entries);
  // A failed load is not an error if the entries have been compacted away since the request.
  if (loaded.first.index < core_.log().first_index()) return answer(request, {});
  output_.completions.push_back(
      {request.key, kv::Reply::error("ERR this node can't read old entries of its log: " +
                                     loaded.entries.error().message())});
}

Index ArchiveFeed::first_needed(Instant now) const {
  Index first;
  for (const auto& [client, need] : needs_) {
    // Skip a client that has stopped asking. Also skip one whose next entry is already compacted
    // away, because its archive can't continue across the gap.
    if (now - need.asked_at > kKeepTime || need.first < core_.log().first_index()) continue;
    if (!first || need.first < first) first = need.first;
  }
  return first;
}

void ArchiveFeed::note_need(std::uint64_t client, Need need) {
  needs_[client] = need;
  if (needs_.size() <= kNeedsMax) return;
  const auto asked_at = [](const auto& other) { return other.second.asked_at; };
  needs_.erase(std::ranges::min_element(needs_, {}, asked_at));
}

void ArchiveFeed::answer(const Request& request, std::span<const raft::Entry> entries) {
  using kv::Reply;
  std::string bytes;
  Writer out(bytes);
  for (const raft::Entry& entry : entries) {
    if (!bytes.empty() && bytes.size() + entry.payload.size() > kReplyBytes) break;
    put_entry_view({entry.term, entry.kind, entry.payload.view()}, out);
  }
  Reply::Array items;
  items.push_back(Reply::bulk(fmt::format("{:016x}", core_.membership().cluster)));
  for (const std::uint64_t number :
       {core_.log().first_index().value(), core_.commit_index().value(), request.unix_ms}) {
    items.push_back(kv::size_reply(number));
  }
  std::string_view rest = bytes;
  for (; rest.size() > kEntriesStringBytesMax; rest.remove_prefix(kEntriesStringBytesMax)) {
    items.push_back(Reply::bulk_of(rest.substr(0, kEntriesStringBytesMax)));
  }
  bytes.erase(0, bytes.size() - rest.size());
  items.push_back(Reply::bulk(std::move(bytes)));
  output_.completions.push_back({request.key, Reply::array(std::move(items))});
}

}  // namespace holdfast::replica
