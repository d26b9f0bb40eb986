#include "storage/log/scan.hpp"

#include <algorithm>
#include <utility>

#include "base/overload.hpp"
#include "storage/log/segment_reader.hpp"

namespace holdfast::storage {
namespace {

using Kind = StorageError::Kind;
using Outcome = std::expected<void, StorageError>;

std::unexpected<StorageError> damaged(const std::string& path, std::uint64_t offset,
                                      const std::string& reason) {
  return std::unexpected(damaged_at(path, offset, reason));
}

// The error for a file or folder of the log that is missing or empty.
std::unexpected<StorageError> missing(const std::string& path, const std::string& reason) {
  return std::unexpected(StorageError(Kind::kDamaged, path + " " + reason + "."));
}

std::string describe(const Identity& identity) {
  return "node " + std::to_string(identity.node.value()) + ", data folder " +
         std::to_string(identity.directory);
}

struct SegmentFile {
  std::unique_ptr<File> file;
  std::uint64_t size = 0;
  std::string header;  // not decoded yet
};

// Reads a log once, segment by segment.
class Scanner {
 public:
  Scanner(Disk& disk, std::string dir, LogVisitor& visitor, std::optional<Identity> identity,
          std::uint32_t version)
      : disk_(disk),
        dir_(std::move(dir)),
        visitor_(visitor),
        identity_(identity),
        version_(version) {}

  std::expected<LogEnd, StorageError> run();

 private:
  Outcome list_segments();
  Outcome set_aside_empty_last();
  Outcome scan_segment(std::size_t i);
  Outcome check_header(const SegmentHeader& header, std::uint64_t sequence,
                       std::uint64_t file_bytes);
  Outcome walk_sealed(SegmentReader& segment, std::uint64_t end, bool next_is_last);
  Outcome walk_last(SegmentReader& segment);
  Outcome follow_seal(const RecordView& seal);
  Outcome classify_tail(SegmentReader& segment);
  Outcome accept(const RecordView& record);
  IoResult<SegmentFile> open(const std::string& path);

  std::string path_of(std::uint64_t sequence) const { return dir_ + "/" + segment_name(sequence); }

  Disk& disk_;
  const std::string dir_;
  LogVisitor& visitor_;
  std::optional<Identity> identity_;
  const std::uint32_t version_;
  std::vector<std::uint64_t> sequences_;
  bool unsealed_ = false;  // the segment before the last one has no valid seal
  LogEnd end_;             // so far, with `path` and `header` of the current segment
};

std::expected<LogEnd, StorageError> Scanner::run() {
  if (auto done = list_segments(); !done) return std::unexpected(done.error());
  if (auto done = set_aside_empty_last(); !done) return std::unexpected(done.error());
  for (std::size_t i = 0; i < sequences_.size(); ++i) {
    const auto done = scan_segment(i);
    if (done) continue;
    // A running server may have removed the segment in the meantime, and shortens it in steps.
    const auto there = disk_.open(end_.path, OpenMode::kRead);
    return std::unexpected(there ? done.error() : StorageError(there.error()));
  }
  return std::move(end_);
}

Outcome Scanner::list_segments() {
  auto names = disk_.list(dir_);
  if (!names) {
    if (names.error().kind != IoError::Kind::kNotFound) return std::unexpected(names.error());
    return missing(dir_, "is missing: the folder has no log");
  }
  for (const auto& name : *names) {
    if (const auto sequence = parse_segment_name(name)) sequences_.push_back(*sequence);
  }
  if (sequences_.empty()) {
    return missing(dir_, "is empty: all segments of the log are missing");
  }
  return {};
}

// Leaves out a last segment that is empty. Only a faulty file system leaves one, because a segment
// gets its name after its header is durable. If the segment before it has no seal, the empty one
// never had an acknowledged record. If it has one, follow_seal() refuses the log.
Outcome Scanner::set_aside_empty_last() {
  if (sequences_.size() < 2) return {};
  const std::string path = path_of(sequences_.back());
  auto last = open(path);
  if (!last) return std::unexpected(last.error());
  if (last->header.find_first_not_of('\0') != std::string::npos) return {};
  const auto rest = SegmentReader(std::move(last->file), {.file_bytes = last->size}).tail_from(0);
  if (!rest) return std::unexpected(rest.error());
  if (rest->used_end != 0) return {};
  end_.empty_path = path;
  sequences_.pop_back();
  return {};
}

Outcome Scanner::scan_segment(std::size_t i) {
  const auto sequence = sequences_[i];
  const bool last = i + 1 == sequences_.size();
  if (i > 0) end_.previous_path = end_.path;
  end_.path = path_of(sequence);
  auto opened = open(end_.path);
  if (!opened) return std::unexpected(opened.error());
  auto header = decode_header(opened->header, version_);
  if (!header) return std::unexpected(header.error().in(end_.path));
  if (auto done = check_header(*header, sequence, opened->size); !done) return done;
  end_.header = *header;
  visitor_.segment(end_.path, *header);
  SegmentReader segment(std::move(opened->file), *header);
  if (last) return walk_last(segment);

  const std::string next_path = path_of(sequence + 1);
  if (sequences_[i + 1] != sequence + 1) {
    return missing(next_path, "is missing: the log has segments before and after it");
  }
  const auto next_file = open(next_path);
  if (!next_file) return std::unexpected(next_file.error());
  const auto next = decode_header(next_file->header, version_);
  if (!next) return std::unexpected(next.error().in(next_path));
  return walk_sealed(segment, next->previous_end, i + 2 == sequences_.size());
}

Outcome Scanner::check_header(const SegmentHeader& header, std::uint64_t sequence,
                              std::uint64_t file_bytes) {
  if (!identity_) identity_ = header.identity;
  if (header.identity != *identity_) {
    return std::unexpected(StorageError(
        Kind::kForeign, end_.path + " belongs to " + storage::describe(header.identity) +
                            ", not to " + storage::describe(*identity_) +
                            ". Start each node with its own data folder."));
  }
  if (header.sequence != sequence) {
    return damaged(end_.path, 0,
                   "the file contains segment " + segment_name(header.sequence) +
                       " and must have been renamed or copied");
  }
  if (file_bytes < header.file_bytes) {
    return damaged(end_.path, file_bytes,
                   "the file was created with " + std::to_string(header.file_bytes) +
                       " bytes but ends here, which no crash can cause");
  }
  // The segments before the first one were dropped.
  if (end_.segments.empty() && sequence != kFirstSequence) end_.state = LogState(header.start);
  if (header.start != end_.state.summary()) {
    return damaged(end_.path, 0, "the segment's header does not continue the segment before it");
  }
  end_.previous_end = header.previous_end;
  end_.segments.push_back({sequence, header.start.next});
  return {};
}

// Reads a segment that is not the last one. The next segment's header says where the records of
// this one end, and was written after they were durable. So every record up to that offset must be
// valid. Bytes after the seal were never a part of the log.
Outcome Scanner::walk_sealed(SegmentReader& segment, std::uint64_t end, bool next_is_last) {
  std::uint64_t at = kHeaderBytes;
  while (at < end) {
    const auto read = segment.record_at(at);
    if (!read) return std::unexpected(read.error());
    const std::optional<RecordView>& record = *read;
    if (!record || record->end > end || RecordType(record->type) == RecordType::kSeal) {
      return damaged(end_.path, at, "a record that was durable is damaged");
    }
    if (auto done = accept(*record); !done) return done;
    at = record->end;
  }
  const auto read = segment.record_at(at);
  if (!read) return std::unexpected(read.error());
  const std::optional<RecordView>& seal = *read;
  unsealed_ = !seal || at != end || RecordType(seal->type) != RecordType::kSeal;
  if (unsealed_ && !next_is_last) {
    return damaged(end_.path, at, "the segment's seal is damaged");
  }
  if (!unsealed_) visitor_.record({seal->offset, seal->end, seal->synced_through, SealRecord{}});
  return {};
}

Outcome Scanner::walk_last(SegmentReader& segment) {
  std::uint64_t& at = end_.offset;
  for (;;) {
    const auto read = segment.record_at(at);
    if (!read) return std::unexpected(read.error());
    const std::optional<RecordView>& record = *read;
    if (!record) break;
    if (RecordType(record->type) == RecordType::kSeal) return follow_seal(*record);
    if (auto done = accept(*record); !done) return done;
    end_.proven = std::max(end_.proven, record->synced_through);
    end_.has_records = true;
    end_.marked = RecordType(record->type) == RecordType::kMark;
    at = record->end;
  }
  if (unsealed_ && end_.has_records) {
    return damaged(end_.previous_path, end_.previous_end, "the segment's seal is damaged");
  }
  return classify_tail(segment);
}

// The last segment in the list is sealed, so there must be another one.
Outcome Scanner::follow_seal(const RecordView& seal) {
  const auto next = end_.header.sequence + 1;
  if (end_.empty_path) {
    return missing(*end_.empty_path, "is empty, but the log has used this segment");
  }
  if (!disk_.open(path_of(next), OpenMode::kRead)) {
    return missing(path_of(next), "is missing: it is the last segment of the log");
  }
  // A running server created it after the folder was listed.
  visitor_.record({seal.offset, seal.end, seal.synced_through, SealRecord{}});
  sequences_.push_back(next);
  end_.offset = end_.proven = kHeaderBytes;
  end_.has_records = end_.marked = false;
  return {};
}

// Decides about bytes after the last valid record. Usually they are a group that a crash
// interrupted. It was never acknowledged and may be removed. But if a later record says that this
// offset was already durable, an acknowledged record is damaged.
Outcome Scanner::classify_tail(SegmentReader& segment) {
  const auto tail = segment.tail_from(end_.offset);
  if (!tail) return std::unexpected(tail.error());
  if (tail->proven <= end_.offset) {
    end_.rest_end = tail->used_end;
    end_.is_torn = !tail->begins_with_zeros || tail->proven != 0;
    return {};
  }
  // A running server may have written this record in the meantime, so look again.
  const auto again = segment.record_at(end_.offset);
  if (again && *again) return walk_last(segment);
  return damaged(end_.path, end_.offset,
                 "a record that was durable is damaged: later records prove it");
}

Outcome Scanner::accept(const RecordView& record) {
  auto content = decode(record);
  if (!content) {
    return std::unexpected(too_new(
        end_.path + " at offset " + std::to_string(record.offset),
        "the record's checksum is correct, but this version of Holdfast can't read the content"));
  }
  using Applied = std::expected<void, std::string_view>;
  auto applied = std::visit(
      Overload{[&](const raft::HardState& state) { return end_.state.apply(state); },
               [&](const EntriesRecord& r) { return end_.state.apply(r.first, r.entries); },
               [&](const ResetRecord& r) { return end_.state.reset(r.last); },
               [](const MarkRecord&) { return Applied(); },
               [](const SealRecord&) { return Applied(); }},
      *content);
  if (applied) applied = end_.state.commit(record.committed);
  if (!applied) {
    return damaged(end_.path, record.offset,
                   "the record breaks a rule of the log: " + std::string(applied.error()));
  }
  visitor_.record({record.offset, record.end, record.synced_through, std::move(*content)});
  return {};
}

IoResult<SegmentFile> Scanner::open(const std::string& path) {
  auto file = disk_.open(path, OpenMode::kRead);
  if (!file) return std::unexpected(file.error());
  const auto size = (*file)->size();
  if (!size) return std::unexpected(size.error());
  auto header = (*file)->read(0, kHeaderBytes);
  if (!header) return std::unexpected(header.error());
  return SegmentFile{std::move(*file), *size, std::move(*header)};
}

}  // namespace

std::string LogEnd::describe() const {
  std::string text = path + " at offset " + std::to_string(offset) + ": ";
  if (!is_torn) return text + "end of the log";
  return text + "end of the log; the next " + std::to_string(rest_end - offset) +
         " bytes are a write that a crash interrupted before it was acknowledged";
}

std::string log_dir(const std::string& dir) {
  return dir + "/log";
}

std::expected<LogEnd, StorageError> read_log(Disk& disk, const std::string& dir,
                                             LogVisitor& visitor, std::optional<Identity> identity,
                                             std::uint32_t version) {
  return Scanner(disk, log_dir(dir), visitor, identity, version).run();
}

}  // namespace holdfast::storage
