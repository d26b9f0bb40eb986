#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "storage/disk/disk.hpp"
#include "storage/disk/disk_reserve.hpp"

namespace holdfast::storage {

// A snapshot or backup file that is being written, under a temporary name. The destructor removes
// it unless it was published. After an error the object may only be destroyed, because a failed
// sync must not be repeated.
class SnapshotDraft {
 public:
  // `path` is the temporary name. On a full disk, the file gets its space from `loan`.
  [[nodiscard]] static IoResult<SnapshotDraft> create(Disk& disk, std::string path,
                                                      ReserveLoan loan = {});
  SnapshotDraft(SnapshotDraft&&) = default;
  SnapshotDraft& operator=(SnapshotDraft&&) = delete;
  ~SnapshotDraft();

  // Syncs the file when it has grown by `sync_bytes` since the last sync. A single sync at the end
  // would keep the disk busy for long, while others wait for it.
  [[nodiscard]] IoResult<void> append(std::string_view bytes, std::uint64_t sync_bytes = 32 << 20);
  // Renames the file to `name` and makes it durable. After an error, the file may or may not be
  // there under this name, and may not be durable.
  [[nodiscard]] IoResult<void> publish(const std::string& name);

  std::uint64_t size() const { return size_; }
  const std::string& path() const { return path_; }
  File& file() { return *file_; }

 private:
  SnapshotDraft(Disk& disk, std::string path, std::unique_ptr<File> file, ReserveLoan loan)
      : disk_(&disk), path_(std::move(path)), file_(std::move(file)), loan_(std::move(loan)) {}

  Disk* disk_;
  std::string path_;
  std::unique_ptr<File> file_;  // null: moved from, or published
  ReserveLoan loan_;
  std::uint64_t size_ = 0;
  std::uint64_t synced_ = 0;
};

}  // namespace holdfast::storage
