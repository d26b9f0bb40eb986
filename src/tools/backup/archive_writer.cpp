#include "tools/backup/archive_writer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.hpp"

namespace holdfast::tools {

namespace {

constexpr std::string_view kBaseDraftSuffix = ".part";
constexpr std::uint64_t kLogFileBytes = 64 << 20;
// A base backup is due after a quarter of the time to keep, so the archive is at most that much
// longer than promised. It is due after a day or much log, too, so that a restore stays short.
constexpr std::uint64_t kBasesInKeep = 4;
constexpr std::uint64_t kBaseAgeMinMs = 1000;
constexpr std::uint64_t kBaseAgeMaxMs = 24 * 3600 * 1000;
constexpr std::uint64_t kLogBytesPerBaseMin = 256 << 20;
constexpr std::uint64_t kLogBytesPerBaseByte = 4;
// With a limit of size, it is also due when the log has taken a quarter of that.
constexpr std::uint64_t kBasesInLimit = 4;
// On a disk that is filling up, it is due while it still fits. A shorter --keep can then make room.
constexpr std::uint64_t kLogBytesOnFullDiskMin = 1 << 20;
// A new leader's cluster time may be a second behind that of the one before it.
constexpr std::uint64_t kTimeGoesBackMaxMs = 2000;

std::uint64_t in_ms(Duration time) {
  return static_cast<std::uint64_t>(time / std::chrono::milliseconds(1));
}

// These names may exist before the head does.
bool is_expected_in_new_archive(const std::string& name) {
  return name == "lost+found" || name == "archive.lock" || name == "archive.tmp";
}

void make_archive_folder(storage::Disk& disk, const std::string& dir) {
  const std::string parent = storage::parent_dir(dir);
  auto made = disk.make_dir(dir);
  if (!made && made.error().kind == storage::IoError::Kind::kNotFound && parent != dir) {
    make_archive_folder(disk, parent);
    made = disk.make_dir(dir);
  }
  if (!made && made.error().kind == storage::IoError::Kind::kExists) return;
  or_throw(made);
  or_throw(disk.sync_dir(parent));
}

std::unique_ptr<storage::Lock> lock_archive(storage::Disk& disk, const std::string& dir) {
  make_archive_folder(disk, dir);
  const ArchiveFiles files = list_archive(disk, dir);
  const auto other = std::ranges::find_if_not(files.others, is_expected_in_new_archive);
  if (!files.is_archive() && other != files.others.end()) {
    throw Failure(fmt::format(
        "{} is no archive, and contains {}. Name an empty folder, or one that does not exist yet.",
        dir, *other));
  }
  auto lock = disk.lock(dir + "/archive.lock");
  if (!lock && lock.error().kind == storage::IoError::Kind::kLocked) {
    throw Failure(fmt::format("another `holdfast backup --follow` writes to {} (its lock is {})",
                              dir, lock.error().detail));
  }
  return or_throw(std::move(lock));
}

std::uint64_t size_of_file(storage::Disk& disk, const std::string& path) {
  return or_throw(or_throw(disk.open(path, storage::OpenMode::kRead))->size());
}

}  // namespace

ArchiveWriter::ArchiveWriter(storage::Disk& disk, std::string dir, std::optional<Duration> keep,
                             std::optional<std::uint64_t> bytes_max)
    : disk_(disk), dir_(std::move(dir)), lock_(lock_archive(disk, dir_)) {
  head_.keep_ms = in_ms(kDefaultKeep);
  const bool is_new = !is_archive(disk_, dir_);
  try {
    if (!is_new) open_existing();
  } catch (const Damage& error) {
    throw Damage(std::string(error.what()) +
                 " Nothing can be added to this archive: keep it for restores, and "
                 "begin a new one in another folder.");
  }
  if (keep) head_.keep_ms = in_ms(*keep);
  if (bytes_max) head_.bytes_max = *bytes_max;
  if (is_new) write_head();
}

void ArchiveWriter::reopen() {
  const ArchiveHead settings = head_;
  base_.reset();
  gap_end_ = {};
  log_bytes_since_base_ = 0;
  is_head_stored_ = false;
  open_existing();
  head_.keep_ms = settings.keep_ms;
  head_.bytes_max = settings.bytes_max;
}

// A crash may have left bytes and files that the head does not count. The bytes are overwritten.
void ArchiveWriter::open_existing() {
  const Archive archive(disk_, dir_);
  if (archive.head_damage()) throw Damage(*archive.head_damage());
  head_ = archive.head();
  if (!archive.gaps().empty()) gap_end_ = archive.gaps().back().first;
  if (!archive.bases().empty()) {
    base_ = archive.bases().back();
    base_bytes_ = size_of_file(disk_, base_->path);
  }
  const ArchiveFiles files = list_archive(disk_, dir_);
  for (const LogFile& log : files.logs) {
    if (log.first > head_.log) {
      or_throw(disk_.remove_durably(log.path));
    } else if (base_ && log.first > base_->index) {
      log_bytes_since_base_ += size_of_file(disk_, log.path);
    }
  }
  for (const std::string& name : files.others) {
    const bool is_draft =
        name.ends_with("base" + std::string(kBaseDraftSuffix)) || name.ends_with(".entries.tmp");
    if (is_draft) or_throw(disk_.remove(dir_ + "/" + name));
  }
  if (!head_.log) return;
  const std::string path = log_file_path(dir_, head_.log);
  const bool exists = std::ranges::count(files.logs, head_.log, &LogFile::first) > 0;
  if (!exists || size_of_file(disk_, path) < head_.log_bytes) {
    throw Damage(path + " is missing or cut off.");
  }
  log_ = or_throw(disk_.open(path, storage::OpenMode::kWrite));
}

ArchiveLogHeader ArchiveWriter::skip_to(Index first, std::uint64_t cluster,
                                        std::uint64_t generation) {
  head_.cluster = cluster;
  head_.generation = std::max(head_.generation, generation);
  head_.last_checksum = 0;
  const ArchiveLogHeader gap{cluster, first, head_.last, head_.complete_ms};
  begin_log(first);
  gap_end_ = first;
  return gap;
}

void ArchiveWriter::append(std::string_view entries, std::uint64_t complete_ms) {
  const ArchiveHead before = head_;
  if (!entries.empty()) {
    if (head_.log_bytes >= kLogFileBytes) begin_log(head_.last.next());
    ArchiveBlock block{.first = head_.last.next(), .before_ms = head_.last_ms};
    replica::EntryView last;
    for (Reader in(entries); !in.at_end(); ++block.count) {
      const auto entry = replica::get_entry_view(in);
      CHECK(entry.has_value());
      head_.last_ms = cluster_time_after(last = *entry, head_.last_ms);
    }
    const std::string bytes = encode_archive_block(block, entries, head_.cluster, compressor_);
    written(log_->write_at(head_.log_bytes, bytes));
    written(log_->sync());
    head_.last = head_.last.plus(block.count);
    head_.last_checksum = entry_checksum(last);
    head_.log_bytes += bytes.size();
    log_bytes_since_base_ += bytes.size();
    spare_bytes_ -= std::min<std::uint64_t>(spare_bytes_, bytes.size());
  }
  // An end that lies after the cluster's present, or after a new entry, came from a wrong clock.
  const std::uint64_t reached_ms = std::max(head_.last_ms, complete_ms);
  const bool is_disproved = (complete_ms != 0 || head_.last_ms != before.last_ms) &&
                            head_.complete_ms > reached_ms + kTimeGoesBackMaxMs;
  head_.complete_ms = is_disproved ? reached_ms : std::max(head_.complete_ms, reached_ms);
  if (!entries.empty() || head_.complete_ms != before.complete_ms || !is_head_stored_) write_head();
}

bool ArchiveWriter::needs_base() const {
  if (!head_.log) return false;
  if (!has_base()) return true;
  const auto age_ms = std::clamp(head_.keep_ms / kBasesInKeep, kBaseAgeMinMs, kBaseAgeMaxMs);
  std::uint64_t log_bytes =
      std::max(std::clamp(disk_.space(dir_).free, kLogBytesOnFullDiskMin, kLogBytesPerBaseMin),
               kLogBytesPerBaseByte * base_bytes_);
  if (head_.bytes_max != 0) {
    log_bytes = std::min(log_bytes, std::max(head_.bytes_max / kBasesInLimit, base_bytes_ / 2));
  }
  return head_.last > base_->index &&
         (head_.complete_ms > base_->time_ms + age_ms || log_bytes_since_base_ > log_bytes);
}

storage::SnapshotDraft ArchiveWriter::draft_base(std::string_view name) const {
  return or_throw(
      storage::SnapshotDraft::create(disk_, fmt::format("{}/{}{}", dir_, name, kBaseDraftSuffix)));
}

void ArchiveWriter::add_base(storage::SnapshotDraft& draft, const BackupSummary& backup) {
  const Index index = backup.file.meta.last.index;
  const std::uint64_t time_ms = backup.state.cluster_time_ms;
  CHECK(index <= head_.last);
  base_ = {index, time_ms, base_file_path(dir_, index, time_ms)};
  written(draft.publish(base_->path));
  base_bytes_ = backup.file_bytes;
  log_bytes_since_base_ = 0;
  end_log_file();
}

void ArchiveWriter::end_log_file() {
  if (head_.last >= head_.log) begin_log(head_.last.next());
}

ArchiveWriter::SizeState ArchiveWriter::fit_limit(const ArchiveFiles& files, std::size_t& oldest) {
  // The files are added up from the newest one on. The next base backup needs room, too.
  std::uint64_t bytes = base_bytes_;
  std::size_t log = files.logs.size();
  for (std::size_t base = files.bases.size(); base-- > oldest;) {
    bytes += size_of_file(disk_, files.bases[base].path);
    const Index first = files.bases[base].index.next();
    while (log > 0 && (log == files.logs.size() || files.logs[log].first > first)) {
      bytes += size_of_file(disk_, files.logs[--log].path);
    }
    if (bytes > head_.bytes_max) {
      const bool is_newest = base + 1 == files.bases.size();
      oldest = is_newest ? base : base + 1;
      return is_newest ? SizeState::kTooSmall : SizeState::kShortensKeep;
    }
    spare_bytes_ = head_.bytes_max - bytes + 1;
  }
  return SizeState::kEnough;
}

// The earlier of the two times counts. So nothing is removed while the cluster is down, or because
// the clock of this machine or the cluster time has jumped.
ArchiveWriter::SizeState ArchiveWriter::prune(std::uint64_t now_ms, std::uint64_t cluster_ms) {
  ArchiveFiles files = list_archive(disk_, dir_);
  std::erase_if(files.bases, [this](const BaseFile& base) { return base.index > head_.last; });
  spare_bytes_ = head_.bytes_max;
  if (files.bases.empty()) return SizeState::kEnough;
  const std::uint64_t end_ms = std::min(now_ms, std::max(head_.last_ms, cluster_ms));
  std::size_t needed = 0;  // the newest base backup before the oldest promised moment
  while (needed + 1 < files.bases.size() &&
         files.bases[needed + 1].time_ms + head_.keep_ms < end_ms) {
    ++needed;
  }
  const SizeState size_state = head_.bytes_max == 0 ? SizeState::kEnough : fit_limit(files, needed);
  for (std::size_t i = 0; i < needed; ++i) or_throw(disk_.remove(files.bases[i].path));
  // A base backup must not come back after a power loss when its log is gone.
  or_throw(disk_.sync_dir(dir_));
  const Index first = files.bases[needed].index.next();
  for (std::size_t i = 0; i + 1 < files.logs.size() && files.logs[i + 1].first <= first; ++i) {
    or_throw(disk_.remove(files.logs[i].path));
    or_throw(disk_.sync_dir(dir_));
  }
  return size_state;
}

void ArchiveWriter::begin_log(Index first) {
  const ArchiveLogHeader header{head_.cluster, first, head_.last, head_.complete_ms};
  log_ = written(storage::create_durably(disk_, log_file_path(dir_, first), encode(header)));
  head_.last = first.prev();
  head_.log = first;
  head_.log_bytes = kArchiveLogHeaderBytes;
  write_head();
}

void ArchiveWriter::write_head() {
  written(storage::create_durably(disk_, archive_head_path(dir_), encode(head_)));
  is_head_stored_ = true;
}

}  // namespace holdfast::tools
