#include "storage/legacy_conversion.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/overload.hpp"
#include "storage/legacy_log.hpp"
#include "storage/log/recovery.hpp"
#include "storage/snapshot/snapshot_store.hpp"

namespace holdfast::storage::legacy {
namespace {

constexpr std::string_view kCopySuffix = ".converted";

std::string mebibytes(std::uint64_t bytes) {
  return std::to_string((bytes + (1 << 20) - 1) >> 20) + " MiB";
}

// Copies each segment that it visits. A copy has the same sequence number and records, but no
// unused space. After an error, the copier stops writing but keeps counting bytes, so that the
// error message can say how much free space the conversion needs.
class SegmentCopier final : public LogVisitor {
 public:
  SegmentCopier(Disk& disk, std::size_t segments, const Report& report)
      : disk_(disk), segments_(segments), report_(report) {}

  void segment(const std::string& path, const SegmentHeader& header) override {
    const bool is_first = begun_++ == 0;
    const std::uint64_t previous_end = is_first ? header.previous_end : end();
    if (!is_first) {
      writer().seal();
      close();
    }
    header_ = header;
    header_.previous_end = previous_end;
    flushed_ = kHeaderBytes;
    if (!outcome_) return;
    report_("converting segment " + std::to_string(begun_) + " of " + std::to_string(segments_));
    auto file = disk_.open(path + std::string(kCopySuffix), OpenMode::kCreate);
    if (file) {
      file_ = std::move(*file);
    } else {
      outcome_ = std::unexpected(file.error());
    }
  }

  void record(ScannedRecord record) override {
    constexpr std::size_t kBufferBytes = 1 << 20;
    std::visit(Overload{[&](const raft::HardState& state) { writer().hard_state(state); },
                        [&](const EntriesRecord& r) { writer().entries(r.first, r.entries); },
                        [&](const ResetRecord& r) { writer().reset(r.last); },
                        [](const MarkRecord&) {}, [](const SealRecord&) {}},
               record.content);
    if (buffer_.size() >= kBufferBytes) flush();
  }

  // Completes the last copy. REQUIRES: a segment was visited.
  IoResult<void> finish() {
    writer().mark();
    close();
    return outcome_;
  }

  std::uint64_t bytes() const { return bytes_; }

 private:
  std::uint64_t end() const { return flushed_ + buffer_.size(); }

  // Returns a writer for the next record. The record will state that all earlier records are
  // synced, so that recovery never mistakes damage in them for a torn write. This is safe, because
  // the whole copy is synced before it is ever read.
  RecordWriter writer() {
    return {buffer_, segment_seed(header_.identity, header_.sequence), end(), end()};
  }

  void flush() {
    if (outcome_) outcome_ = file_->write_at(flushed_, buffer_);
    flushed_ = end();
    buffer_.clear();
  }

  // Completes the current copy. Its header is written last, because it contains the file's size.
  void close() {
    flush();
    header_.file_bytes = flushed_ + kTrailerBytes;
    bytes_ += header_.file_bytes;
    if (outcome_) outcome_ = file_->allocate(header_.file_bytes);
    if (outcome_) outcome_ = file_->write_at(0, encode(header_));
    if (outcome_) outcome_ = file_->sync();
    file_.reset();
  }

  Disk& disk_;
  const std::size_t segments_;
  const Report& report_;
  std::size_t begun_ = 0;
  std::uint64_t bytes_ = 0;  // the total size of the finished copies
  IoResult<void> outcome_;
  // The fields below describe the copy that is being written.
  SegmentHeader header_;
  std::unique_ptr<File> file_;
  std::uint64_t flushed_ = 0;  // the offset of buffer_ in the file
  std::string buffer_;
};

// Returns the sorted paths of the files in `dir` whose names have this suffix. A missing directory
// gives an empty list: that error is reported later, when the log or the snapshots are opened.
IoResult<std::vector<std::string>> paths_ending_with(Disk& disk, const std::string& dir,
                                                     std::string_view suffix) {
  const auto names = disk.list(dir);
  std::vector<std::string> paths;
  if (!names) {
    if (names.error().kind == IoError::Kind::kNotFound) return paths;
    return std::unexpected(names.error());
  }
  const std::string prefix = dir + "/";
  for (const std::string& name : *names) {
    if (name.ends_with(suffix)) paths.push_back(prefix + name);
  }
  return paths;
}

IoResult<void> remove_copies(Disk& disk, const std::string& dir) {
  const auto copies = paths_ending_with(disk, log_dir(dir), kCopySuffix);
  if (!copies) return std::unexpected(copies.error());
  for (const std::string& path : *copies) {
    if (auto removed = disk.remove(path); !removed) return removed;
  }
  return {};
}

// Verifies the newest snapshot, and returns the position of the last log entry that it covers. The
// position is zero if there is no snapshot.
std::expected<raft::Position, StorageError> check_snapshot(Disk& disk, const std::string& dir,
                                                           const Report& report) {
  constexpr std::uint64_t kReportedBytes = 1 << 30;
  const auto paths = paths_ending_with(disk, snapshot_dir(dir), ".snap");
  if (!paths) return std::unexpected(paths.error());
  if (paths->empty()) return raft::Position();
  report("checking " + paths->back());
  std::uint64_t read = 0;
  const auto header = read_snapshot(disk, paths->back(), [&](std::string_view chunk) {
    const std::uint64_t before = std::exchange(read, read + chunk.size());
    if (read / kReportedBytes != before / kReportedBytes) report("checked " + mebibytes(read));
    return true;
  });
  if (!header) return std::unexpected(header.error());
  return header->meta.last;
}

StorageError no_room(const IoError& error, const std::string& dir, std::uint64_t bytes) {
  return {StorageError::Kind::kIo,
          error.message() + ". To convert " + dir + " takes " + mebibytes(bytes) +
              " of free space. The folder is unchanged: free some space and start again, or start "
              "the earlier version."};
}

// Step 1 of the conversion: writes a converted copy beside each segment of the log.
std::expected<void, StorageError> write_copies(Disk& disk, const std::string& dir,
                                               const IdentityFile& folder, const Report& report) {
  const auto snapshot = check_snapshot(disk, dir, report);
  if (!snapshot) return std::unexpected(snapshot.error());
  const auto segments = paths_ending_with(disk, log_dir(dir), ".seg");
  if (!segments) return std::unexpected(segments.error());
  SegmentCopier copier(disk, segments->size(), report);
  const auto end = read_old_log(disk, dir, folder, copier);
  if (!end) return std::unexpected(end.error());
  raft::Restored front;
  front.base = end->state.base();
  if (auto whole = check_no_gap(dir, *snapshot, front); !whole) return whole;
  auto written = copier.finish();
  if (written) written = disk.sync_dir(log_dir(dir));
  if (!written) {
    const bool is_full = written.error().kind == IoError::Kind::kNoSpace;
    return std::unexpected(is_full ? no_room(written.error(), dir, copier.bytes())
                                   : StorageError(written.error()));
  }
  if (end->is_torn) report(end->describe());
  return {};
}

}  // namespace

std::expected<void, StorageError> convert_folder(Disk& disk, const std::string& dir,
                                                 const IdentityFile& folder, const Report& report) {
  const Report say = report ? report : [](const std::string&) {};
  say(dir + " was written by the first release of Holdfast, and is converted now");
  // Remove any copies that an interrupted conversion has left. They may be stale, because the first
  // release may have run on this folder again, and deleted segments.
  if (auto removed = remove_copies(disk, dir); !removed) return std::unexpected(removed.error());
  if (auto written = write_copies(disk, dir, folder, say); !written) {
    // Remove the partial copies to free their space. If that fails, the next conversion does it.
    static_cast<void>(remove_copies(disk, dir));  // NOLINT(bugprone-unused-return-value)
    return written;
  }
  // Replacing the identity file commits the conversion. Keep the copies even if this step fails:
  // the new identity file may be in place anyway, and then the next start needs the copies.
  const auto identity =
      create_durably(disk, identity_path(dir), encode(folder.identity, kConvertedFolderVersion));
  if (!identity) return std::unexpected(identity.error());
  say(dir + " is converted. Earlier versions of Holdfast can't open it any more");
  return {};
}

IoResult<void> finish_conversion(Disk& disk, const std::string& dir) {
  const auto copies = paths_ending_with(disk, log_dir(dir), kCopySuffix);
  if (!copies) return std::unexpected(copies.error());
  if (copies->empty()) return {};
  for (const std::string& path : *copies) {
    auto renamed = disk.rename(path, path.substr(0, path.size() - kCopySuffix.size()));
    if (!renamed) return renamed;
  }
  return disk.sync_dir(log_dir(dir));
}

}  // namespace holdfast::storage::legacy
