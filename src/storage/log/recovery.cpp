#include "storage/log/recovery.hpp"

#include <algorithm>

#include "storage/disk/spare_files.hpp"

namespace holdfast::storage {
namespace {

IoResult<void> remove_leftovers(Disk& disk, const std::string& dir, const LogEnd& end,
                                std::vector<std::string>& notes) {
  auto names = disk.list(dir);
  if (!names) return std::unexpected(names.error());
  std::vector<std::string> paths;
  for (const auto& name : *names) {
    if (name.ends_with(kTemporarySuffix)) paths.push_back(dir + "/" + name);
  }
  if (end.empty_path) paths.push_back(*end.empty_path);
  for (const auto& path : paths) {
    if (auto done = disk.remove(path); !done) return done;
    if (path.ends_with(kSpareSuffix)) continue;
    notes.push_back("removed " + path + ", a file that a crash left incomplete");
  }
  // This also makes the name of the last segment durable, if a crash came before that.
  return disk.sync_dir(dir);
}

// Writes the seal of the segment before the last one, which has no records yet: the crash may have
// come after the last segment was created and before its predecessor was sealed. Sealing a segment
// twice is harmless.
IoResult<void> seal_previous(Disk& disk, const LogEnd& end) {
  auto file = disk.open(end.previous_path, OpenMode::kWrite);
  if (!file) return std::unexpected(file.error());
  std::string seal;
  RecordWriter(seal, segment_seed(end.header.identity, end.header.sequence - 1), end.previous_end,
               end.previous_end)
      .seal();
  if (auto done = (*file)->write_at(end.previous_end, seal); !done) return done;
  return (*file)->sync();
}

// Overwrites the torn group with zeros, which must be durable before new records are written.
// Otherwise a new record could end exactly where an intact record of the torn group begins, and
// that record would become a part of the log. In a reused file, parts of that group may be anywhere
// among the old contents, so all of these are overwritten too.
IoResult<void> cut_torn_tail(File& file, const LogEnd& end) {
  constexpr std::uint64_t kChunk = 1 << 20;
  const std::string zeros(std::min(kChunk, end.rest_end - end.offset), '\0');
  for (auto at = end.offset; at < end.rest_end; at += zeros.size()) {
    const auto size = std::min<std::uint64_t>(zeros.size(), end.rest_end - at);
    if (auto done = file.write_at(at, std::string_view(zeros).substr(0, size)); !done) return done;
  }
  return {};
}

// Writes the records again that are not known to be durable. They may exist only in the page cache,
// for example after kill -9 between write and fdatasync. After a failed fdatasync, the kernel may
// consider such pages clean, and the next fdatasync would not write them.
IoResult<void> write_unproven_again(File& file, const LogEnd& end) {
  auto bytes = file.read(end.proven, static_cast<std::size_t>(end.offset - end.proven));
  if (!bytes) return std::unexpected(bytes.error());
  return file.write_at(end.proven, *bytes);
}

}  // namespace

IoResult<std::unique_ptr<File>> repair_log(Disk& disk, const std::string& dir, const LogEnd& end,
                                           std::vector<std::string>& notes) {
  if (auto done = remove_leftovers(disk, log_dir(dir), end, notes); !done) {
    return std::unexpected(done.error());
  }
  if (!end.has_records && !end.previous_path.empty()) {
    if (auto done = seal_previous(disk, end); !done) return std::unexpected(done.error());
  }
  auto file = disk.open(end.path, OpenMode::kWrite);
  if (!file) return file;
  if (end.rest_end != 0) {
    if (auto done = cut_torn_tail(**file, end); !done) return std::unexpected(done.error());
  }
  if (end.is_torn) {
    notes.push_back("removed " + std::to_string(end.rest_end - end.offset) +
                    " bytes of a write that a crash interrupted before it was acknowledged: " +
                    end.path + " at offset " + std::to_string(end.offset));
  }
  if (auto done = write_unproven_again(**file, end); !done) return std::unexpected(done.error());
  // If only the last mark may not be durable, it is synced together with the next group.
  if (end.marked && end.rest_end == 0) return file;
  if (auto done = (*file)->sync(); !done) return std::unexpected(done.error());
  return file;
}

std::expected<void, StorageError> check_no_gap(const std::string& dir, raft::Position last,
                                               const raft::Restored& restored) {
  const raft::Position base = restored.base;
  const auto refuse = [&](const std::string& reason) {
    return std::unexpected(
        StorageError(StorageError::Kind::kDamaged, log_dir(dir) + " " + reason + "."));
  };
  if (base.index > last.index) {
    const std::string snapshot =
        last.index ? "the newest snapshot ends with entry " + std::to_string(last.index.value())
                   : "there is no snapshot";
    return refuse("begins with entry " + std::to_string(base.index.next().value()) + ", but " +
                  snapshot + ": entries are missing");
  }
  // Without this error, the log would count as one that does not contain the end of the snapshot,
  // and would be dropped.
  if (base.index == last.index && base.term != last.term) {
    return refuse("continues after entry " + std::to_string(base.index.value()) + " of term " +
                  std::to_string(base.term.value()) +
                  ", but in the newest snapshot this entry has term " +
                  std::to_string(last.term.value()));
  }
  return {};
}

}  // namespace holdfast::storage
