#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "storage/disk/temporary_file.hpp"
#include "tools/backup/archive_store.hpp"

namespace holdfast::tools {
namespace {

constexpr std::string_view kBaseDraftSuffix = ".part";
constexpr std::uint64_t kLogFileBytes = 64 << 20;

// Whether a folder that contains this file still counts as empty, so that an archive may be created
// in it.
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
  refuse_other_files(list_archive(disk, dir), dir);
  auto lock = disk.lock(dir + "/archive.lock");
  if (!lock && lock.error().kind == storage::IoError::Kind::kLocked) {
    throw Failure(fmt::format("another `holdfast backup --follow` writes to {} (its lock is {})",
                              dir, lock.error().detail));
  }
  return or_throw(std::move(lock));
}

class FolderStore final : public ArchiveStore {
 public:
  FolderStore(storage::Disk& disk, std::string dir)
      : disk_(disk), dir_(std::move(dir)), lock_(lock_archive(disk, dir_)) {}

  storage::Disk& disk() override { return disk_; }
  std::uint64_t size_of(const std::string& path) override {
    return or_throw(or_throw(disk_.open(path, storage::OpenMode::kRead))->size());
  }
  std::vector<std::uint64_t> measure(const std::vector<std::string>& paths) override {
    std::vector<std::uint64_t> sizes;
    sizes.reserve(paths.size());
    for (const std::string& path : paths) {
      auto file = disk_.open(path, storage::OpenMode::kRead);
      const bool is_missing = !file && file.error().kind == storage::IoError::Kind::kNotFound;
      sizes.push_back(is_missing ? 0 : or_throw(or_throw(std::move(file))->size()));
    }
    return sizes;
  }
  bool has_head(const ArchiveHead& head) override {
    expect_in_place();
    try {
      const ArchiveHead stored = read_archive_head(disk_, dir_);
      return stored.last == head.last && stored.complete_ms == head.complete_ms;
    } catch (const Damage&) {
      return false;
    }
  }

  // An open file stays writable wherever it goes, while a path may lead to another folder at any
  // time. So the two are compared before each change.
  void expect_in_place() const override {
    if (!newest_.file) return;
    expect_at(*newest_.file, newest_.path);
    if (or_throw(newest_.file->size()) < newest_.bytes)
      throw ArchiveLost(newest_.path + " was cut off");
  }

  // Prepares to continue an archive, by removing the files that a crashed archiver wrote but never
  // committed. Uncommitted bytes at the end of the log file are overwritten by later appends.
  bool resume(const Archive& archive) override {
    if (archive.has_log_in_head()) {
      throw Failure(dir_ +
                    " is a copy of an archive in a bucket, and can't be continued in a folder. "
                    "Keep it for restores, and name an empty folder");
    }
    const ArchiveHead& head = archive.head();
    const ArchiveFiles files = list_archive(disk_, dir_);
    for (const LogFile& log : files.logs) {
      if (log.first > head.log) or_throw(disk_.remove_durably(log.path));
    }
    for (const std::string& name : files.others) {
      const bool is_draft =
          name.ends_with("base" + std::string(kBaseDraftSuffix)) || name.ends_with(".entries.tmp");
      if (is_draft) or_throw(disk_.remove(dir_ + "/" + name));
    }
    newest_ = {};
    const std::string path = head.log ? log_file_path(dir_, head.log) : archive_head_path(dir_);
    if (measure({path}).front() < head.log_bytes) return false;
    newest_ = {or_throw(disk_.open(path, storage::OpenMode::kWrite)), path, head.log_bytes};
    return true;
  }

  bool is_log_full(const ArchiveHead& head) const override {
    return head.log_bytes >= kLogFileBytes;
  }
  std::optional<ClosedLog> begin_log(const ArchiveHead& head,
                                     const ArchiveLogHeader& header) override {
    std::optional<ClosedLog> closed;
    if (head.log && newest_.file)
      closed = {newest_.path, or_throw(newest_.file->size()), head.last};
    newest_ = create(log_file_path(dir_, header.first), encode(header));
    return closed;
  }
  void append(const ArchiveHead& head, std::string_view block) override {
    expect_in_place();
    written(newest_.file->write_at(head.log_bytes, block));
    written(newest_.file->sync());
    newest_.bytes = head.log_bytes + block.size();
  }
  void write_head(const ArchiveHead& head) override {
    OpenFile stored = create(archive_head_path(dir_), encode(head));
    if (!head.log) newest_ = std::move(stored);
  }

  storage::SnapshotDraft draft_base(std::string_view name) override {
    return or_throw(storage::SnapshotDraft::create(
        disk_, fmt::format("{}/{}{}", dir_, name, kBaseDraftSuffix)));
  }
  void publish_base(storage::SnapshotDraft& draft, const std::string& path) override {
    expect_in_place();
    expect_at(draft.file(), draft.path());
    written(draft.publish(path));
  }
  // Syncs after each removal, so that the order of the removals survives a power loss.
  void remove(std::vector<std::string> paths, bool /*is_full*/) override {
    for (const std::string& path : paths) {
      expect_in_place();
      or_throw(disk_.remove(path));
      or_throw(disk_.sync_dir(dir_));
    }
  }

 private:
  struct OpenFile {
    std::unique_ptr<storage::File> file = nullptr;
    std::string path = {};
    std::uint64_t bytes = 0;
  };

  static void expect_at(storage::File& file, const std::string& path) {
    if (!file.is_at(path)) throw ArchiveLost(path + " was removed, moved or replaced");
  }

  // Creates or replaces a file atomically. The folder may be switched during the sync, so it is
  // checked again afterwards. A switch after that check makes the renaming fail.
  OpenFile create(const std::string& path, const std::string& bytes) {
    expect_in_place();
    const std::string temporary = path + std::string(storage::kTemporarySuffix);
    auto file = storage::write_temporary(disk_, temporary, bytes, 0);
    expect_in_place();
    OpenFile created{written(std::move(file)), path, bytes.size()};
    expect_at(*created.file, temporary);
    written(storage::rename_durably(disk_, temporary, path));
    return created;
  }

  storage::Disk& disk_;
  std::string dir_;
  std::unique_ptr<storage::Lock> lock_;
  OpenFile newest_;  // the newest log file; while there is none, the head
};

}  // namespace

void refuse_other_files(const ArchiveFiles& files, const std::string& dir) {
  const auto other = std::ranges::find_if_not(files.others, is_expected_in_new_archive);
  if (files.is_archive() || other == files.others.end()) return;
  throw Failure(fmt::format(
      "{} is no archive, and contains {}. Name an empty folder, or one that does not exist yet.",
      dir, *other));
}

std::unique_ptr<ArchiveStore> store_in_folder(storage::Disk& disk, const std::string& dir) {
  return std::make_unique<FolderStore>(disk, dir);
}

}  // namespace holdfast::tools
