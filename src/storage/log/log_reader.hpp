#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "raft/effects.hpp"
#include "storage/disk/disk.hpp"

namespace holdfast::storage {

// Reads old entries back from the log, which a Wal may write to and shorten at the same time.
//
// The log may also have entries at the same indexes that were overwritten later. They have other
// terms, because an index and a term identify an entry.
//
// REQUIRES: one thread at a time uses the object, and the Disk outlives it.
class LogReader {
 public:
  // Where a record begins.
  struct Place {
    std::uint64_t sequence = 0;  // of the segment
    std::uint64_t offset = 0;
  };

  // Reads from DIR/log.
  LogReader(Disk& disk, const std::string& dir);

  // Returns the wanted entries, or as many of the first ones as make up about `bytes_max` bytes; at
  // least one. Fails if the first one can't be read, for example because the Wal has dropped it.
  // REQUIRES: the entries are durable.
  [[nodiscard]] IoResult<std::vector<raft::Entry>> read(const raft::LoadEntries& wanted);

 private:
  struct End {
    Index next;   // the entry after the last one that was read
    Place place;  // the record with that entry comes at this place or later
  };
  IoResult<std::vector<raft::Entry>> read_from(Place begin, const raft::LoadEntries& wanted);
  IoResult<Place> find(Index index) const;

  Disk* disk_;
  std::string dir_;  // DIR/log
  // Where the last read for each peer ended. Usually the peer needs the next entries then.
  std::map<NodeId, End> ends_;
};

}  // namespace holdfast::storage
