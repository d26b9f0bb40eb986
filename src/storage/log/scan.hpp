#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "storage/disk/disk.hpp"
#include "storage/disk/storage_error.hpp"
#include "storage/log/segment.hpp"

namespace holdfast::storage {

// A decoded record. See RecordView for `synced_through`.
struct ScannedRecord {
  std::uint64_t offset = 0;
  std::uint64_t end = 0;
  std::uint64_t synced_through = 0;
  Record content;
};

// Receives the segments and records of a log, in the order in which they were written.
class LogVisitor {
 public:
  virtual ~LogVisitor() = default;
  virtual void segment(const std::string& path, const SegmentHeader& header) = 0;
  virtual void record(ScannedRecord record) = 0;
};

// Where a segment begins in the log.
struct SegmentStart {
  std::uint64_t sequence = 0;
  Index next;  // index of the next entry when the segment was created
};

// The end of a log that read_log() has accepted, and what must be repaired before it is written to.
struct LogEnd {
  std::vector<SegmentStart> segments;
  std::string path;  // of the last segment
  SegmentHeader header;
  std::uint64_t offset = kHeaderBytes;  // where the next record goes
  std::uint64_t proven = kHeaderBytes;  // the records prove that the file is durable up to here
  bool has_records = false;             // in the last segment
  bool marked = false;                  // the last record is a mark; all before it are durable
  // The end of the bytes after `offset` that are not zero; zero if there are none. They are the old
  // contents of a reused file, or a torn group: records whose write a crash interrupted, and which
  // were never acknowledged.
  std::uint64_t rest_end = 0;
  bool is_torn = false;  // only for messages, since the repair is the same
  // The segment before the last one, if any, and the offset of its seal.
  std::string previous_path;
  std::uint64_t previous_end = 0;
  // A last segment without a header, which can be removed.
  std::optional<std::string> empty_path;
  LogState state;

  // Describes the end of the log in one line, for the user of `holdfast log`.
  std::string describe() const;
};

// Reads and checks DIR/log, without changing it. docs/internals/log-format.md has the table of all
// checks. A server may write to the log at the same time; the result is then its end at some moment
// during the call. If `identity` is given, the log of another cluster or node is an error. Missing
// segments at the front look like dropped ones: use check_no_gap() to find them. All segments
// must have the format `version`.
[[nodiscard]] std::expected<LogEnd, StorageError> read_log(
    Disk& disk, const std::string& dir, LogVisitor& visitor,
    std::optional<Identity> identity = std::nullopt, std::uint32_t version = kLogVersion);

std::string log_dir(const std::string& dir);

}  // namespace holdfast::storage
