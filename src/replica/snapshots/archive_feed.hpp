#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string_view>

#include "base/codec.hpp"
#include "raft/core.hpp"
#include "replica/core/output.hpp"

namespace holdfast::replica {

// A committed entry as clients get it: u64 term, u8 kind, bytes payload. Archives store this form.
struct EntryView {
  Term term;
  raft::EntryKind kind = raft::EntryKind::kNoop;
  std::string_view payload;
};
void put_entry_view(const EntryView& entry, Writer& out);
// The payload points into the reader's input. Returns nullopt if the bytes are malformed.
std::optional<EntryView> get_entry_view(Reader& in);

// Gives committed log entries to clients that keep an archive of them (RAFT ENTRIES), and remembers
// which entries these clients will ask for next.
//
// The reply is an array:
//   1. the id of the cluster, as 16 hexadecimal digits
//   2. the first entry that this node's log has
//   3. the last entry that this node knows to be committed
//   4. the cluster time of the last write or linearizable read on this node, in milliseconds
//   5. the entries from the wanted one on: about kReplyBytes, but at least one entry. They may be
//      split over several strings, which the client concatenates. There are none if the wanted
//      index is outside the range given by items 2 and 3.
//
// With the option AFTER, uncommitted entries are returned too, so that a node without a quorum can
// be backed up. AFTER gives the term that the client expects for the entry before the wanted one.
// If that entry has a different term here, no entries are returned.
class ArchiveFeed {
 public:
  static constexpr std::size_t kReplyBytes = 4 << 20;
  // Entries are kept for this long after an archiver's last request, so that the archiver can
  // restart without missing any.
  static constexpr Duration kKeepTime = std::chrono::minutes(10);

  // `core` and `output` must outlive this object.
  ArchiveFeed(const raft::Core& core, Output& output) : core_(core), output_(output) {}

  // Completes the request at once if no disk read is needed. Otherwise queues a job::LoadEntries.
  // The job's peer is zero, because the entries are for a client.
  void read(Instant now, RequestKey key, EntriesRequest wanted, std::uint64_t unix_ms);
  // Completes a request with the result of the job::LoadEntries that read() has queued.
  void loaded(const result::EntriesLoaded& loaded);
  // The lowest entry that a client still needs; zero if there is none.
  Index first_needed(Instant now) const;

 private:
  struct Request {
    RequestKey key;
    std::uint64_t unix_ms = 0;
  };
  struct Need {
    Index first;
    Instant asked_at;
  };
  void note_need(std::uint64_t client, Need need);
  void answer(const Request& request, std::span<const raft::Entry> entries);

  const raft::Core& core_;
  Output& output_;
  std::deque<Request> loading_;          // in the order of their jobs
  std::map<std::uint64_t, Need> needs_;  // by client
};

}  // namespace holdfast::replica
