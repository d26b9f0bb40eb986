#include "storage/disk/disk_reserve.hpp"

#include <algorithm>

namespace holdfast::storage {

DiskReserve::DiskReserve(Disk& disk, const std::string& dir, std::uint64_t bytes_max)
    : disk_(&disk),
      dir_(dir),
      path_(dir + "/reserve"),
      bytes_(std::min(bytes_max, disk.space(dir).size / 16)) {}

IoResult<void> DiskReserve::make() {
  if (is_made_ || bytes_ == 0) return {};
  auto file = disk_->open(path_, OpenMode::kWrite);  // an earlier process may have made it
  if (!file) {
    const std::uint64_t free = disk_->space(dir_).free;
    if (free / 2 < bytes_) {
      return std::unexpected(IoError{IoError::Kind::kNoSpace, path_, "allocate",
                                     "only " + std::to_string(free >> 20) + " MiB are free"});
    }
    file = disk_->open(path_, OpenMode::kCreate);
  }
  auto allocated = file ? (*file)->allocate(bytes_) : std::unexpected(file.error());
  is_made_ = allocated.has_value();
  if (is_made_) return {};
  (void)disk_->remove(path_);
  if (allocated.error().kind == IoError::Kind::kNoSpace) return allocated;
  bytes_ = 0;
  return {};
}

bool DiskReserve::release() {
  is_made_ = false;
  return bytes_ != 0 && disk_->remove(path_).has_value();
}

void DiskReserve::release_if_full() {
  if (is_made_ && disk_->space(dir_).free < bytes_ / 2) release();
}

}  // namespace holdfast::storage
