#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/spliced_text.hpp"
#include "raft/types.hpp"
#include "storage/disk/storage_error.hpp"
#include "storage/log/log_state.hpp"

// The format of a log segment. docs/internals/log-format.md describes it and has an example.
//
//   file:    header (112 bytes), records, zeros up to the end of the file, whose size never changes
//   record:  head (32 bytes), body, zeros up to a multiple of 8
//
// The checksums of a record are seeded with its data folder, node, segment and offset, so that a
// record is invalid at any other place. A reused file therefore keeps its old records instead of
// the zeros, from the page after the new ones on.
namespace holdfast::storage {

inline constexpr std::uint32_t kLogVersion = 4;
inline constexpr std::uint64_t kHeaderBytes = 112;
inline constexpr std::uint64_t kRecordHeadBytes = 32;
inline constexpr std::uint64_t kRecordAlignment = 8;
inline constexpr std::uint64_t kFirstSequence = 1;
// The size of the first segment, which is created together with the data folder. Later segments
// have the configured size. A new folder therefore needs little disk space.
inline constexpr std::uint64_t kFirstSegmentBytes = 4096;
// Every segment keeps this space after its last group free, for a mark and the seal.
inline constexpr std::uint64_t kTrailerBytes = 2 * kRecordHeadBytes;

// Rounds up to whole pages of the file.
constexpr std::uint64_t page_end(std::uint64_t offset) {
  constexpr std::uint64_t kLogPageBytes = 4096;
  return (offset + kLogPageBytes - 1) / kLogPageBytes * kLogPageBytes;
}

// The data folder and the node that a log belongs to. The random id of the folder is drawn when it
// is created, so a node gets another one with each new disk.
struct Identity {
  std::uint64_t directory = 0;
  NodeId node;

  bool operator==(const Identity&) const = default;
};

struct SegmentHeader {
  Identity identity = {};
  std::uint64_t sequence = kFirstSequence;
  std::uint64_t file_bytes = kFirstSegmentBytes;
  std::uint64_t previous_end = 0;  // where the records of the previous segment end; 0: none
  LogSummary start = {};           // the log before this segment

  bool operator==(const SegmentHeader&) const = default;
};

std::string encode(const SegmentHeader& header);
// `file` begins with the header, which must have this format version.
std::expected<SegmentHeader, HeaderFlaw> decode_header(std::string_view file,
                                                       std::uint32_t version = kLogVersion);

std::string segment_name(std::uint64_t sequence);
std::optional<std::uint64_t> parse_segment_name(std::string_view name);

enum class RecordType : std::uint8_t {
  kHardState = 1,
  kEntries = 2,
  kMark = 3,   // empty; its head says how far the segment was durable, like that of every record
  kSeal = 4,   // the segment ends here; the next one exists and is durable
  kReset = 5,  // removes all entries; the next one follows the last entry of a snapshot
};

struct EntriesRecord {
  Index first;
  std::vector<raft::Entry> entries;
};
struct MarkRecord {};
struct SealRecord {};
struct ResetRecord {
  raft::Position last;
};
using Record = std::variant<raft::HardState, EntriesRecord, MarkRecord, SealRecord, ResetRecord>;

// Returns the seed of the checksums in a segment. A record at `offset` uses seed + offset.
std::uint64_t segment_seed(const Identity& identity, std::uint64_t sequence);

// Encodes records and appends them to `out`. The first one will be written at `offset` of the
// segment, which is known to be durable up to `synced_through`.
class RecordWriter {
 public:
  RecordWriter(std::string& out, std::uint64_t seed, std::uint64_t offset,
               std::uint64_t synced_through);
  // Large payloads are spliced, so they must outlive `out`. REQUIRES: `out` is empty.
  RecordWriter(SplicedText& out, std::uint64_t seed, std::uint64_t offset,
               std::uint64_t synced_through);

  // Unless `committed` is zero, the record also says that the log is committed up to there.
  void hard_state(const raft::HardState& state, Index committed = {});
  void reset(raft::Position last);
  // Writes several records if the entries are long. Each of them says that the log is committed up
  // to `committed`, but at most up to its own last entry, because a crash may lose the next record.
  void entries(Index first, std::span<const raft::Entry> entries, Index committed = {});
  void mark();
  void seal();

 private:
  std::size_t begin();
  std::size_t size() const { return spliced_ != nullptr ? spliced_->size() : out_.size(); }
  void finish(std::size_t at, RecordType type, Index committed = {});

  std::string& out_;
  SplicedText* spliced_ = nullptr;  // whose text is out_
  std::size_t record_at_ = 0;       // size() before the current record
  const std::uint64_t seed_;
  const std::uint64_t base_;  // offset in the segment of out_[0]
  const std::uint64_t synced_through_;
};

struct RecordView {
  std::uint64_t offset = 0;
  std::uint64_t end = 0;  // where the next record begins
  std::uint8_t type = 0;
  std::uint64_t synced_through = 0;  // the segment was durable up to here when this was written
  std::string_view body;
  // The log that ends with this record is committed up to here. It is zero if the record has no
  // commit index. `type` and `body` are the same with and without one.
  Index committed = {};
};

// Returns the record at `offset` of a segment, or nothing if its head or its body is invalid.
// `segment` may be a part of the file that begins at offset `skipped` and ends anywhere.
std::optional<RecordView> read_record(std::string_view segment, std::uint64_t offset,
                                      std::uint64_t seed, std::uint64_t skipped = 0);
// Returns the size of the record at `offset`, or 0 if its head is invalid. `bytes` begin there.
std::uint64_t record_bytes(std::string_view bytes, std::uint64_t offset, std::uint64_t seed);
// Returns nothing if this version of Holdfast can't read the type or the body of the record.
std::optional<Record> decode(const RecordView& record);
// Returns the record's entries if at least one of them has this index or a higher one. To skip a
// record takes little time, because its entries are not decoded.
std::optional<EntriesRecord> decode_entries_from(Index index, const RecordView& record);

// Returns the largest `synced_through` of all valid record heads in `bytes`, or 0 if there are
// none. Their bodies may be damaged. Looks at every offset at which a record may begin, because the
// lengths in damaged records can't be trusted. `bytes` begin at `offset`, which is aligned.
std::uint64_t proven_durable(std::string_view bytes, std::uint64_t offset, std::uint64_t seed);

}  // namespace holdfast::storage
