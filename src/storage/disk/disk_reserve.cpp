#include "storage/disk/disk_reserve.hpp"

#include <algorithm>

#include "storage/disk/spare_files.hpp"

namespace holdfast::storage {
namespace {

constexpr std::uint64_t kReserveBlockBytes = 4096;

std::string reserve_path(const std::string& dir) {
  return dir + "/reserve";
}

// Frees at least `bytes`, but leaves `bytes_min`. Returns false if nothing was freed.
bool shrink_reserve(Disk& disk, const std::string& dir, std::uint64_t bytes,
                    std::uint64_t bytes_min) {
  const auto file = disk.open(reserve_path(dir), OpenMode::kWrite);
  const std::uint64_t size = file ? (*file)->size().value_or(0) : 0;
  if (size <= bytes_min) return false;
  return (*file)->shrink(size - std::min(bytes + kReserveBlockBytes, size - bytes_min)).has_value();
}

// Enlarges the file towards `bytes`, as far as the disk has room. Returns its size.
IoResult<std::uint64_t> grow_reserve(Disk& disk, const std::string& dir, std::uint64_t bytes) {
  auto file = disk.open(reserve_path(dir), OpenMode::kWrite);
  if (!file && file.error().kind != IoError::Kind::kNoDescriptor)
    file = disk.open(reserve_path(dir), OpenMode::kCreate);
  auto size = file ? (*file)->size() : std::unexpected(file.error());
  if (!size || *size >= bytes) return size;
  // The file system needs some of the free space for itself, so the first attempt may fail.
  for (std::uint64_t more = std::min(bytes - *size, disk.space(dir).available()); more > 0;
       more /= 2) {
    const auto allocated = (*file)->allocate(*size + more);
    if (allocated) return *size + more;
    if (allocated.error().kind != IoError::Kind::kNoSpace)
      return std::unexpected(allocated.error());
  }
  return size;
}

}  // namespace

std::uint64_t reserve_size(Disk& disk, const std::string& dir, std::uint64_t unknown) {
  const auto file = disk.open(reserve_path(dir), OpenMode::kRead);
  if (!file) return file.error().kind == IoError::Kind::kNotFound ? 0 : unknown;
  return (*file)->size().value_or(unknown);
}

std::uint64_t full_reserve_size(Disk& disk, const std::string& dir, std::uint64_t bytes_max) {
  return std::min(bytes_max, disk.space(dir).size / 16);
}

DiskReserve::DiskReserve(Disk& disk, const std::string& dir, std::uint64_t bytes_max)
    : disk_(&disk), dir_(dir), bytes_(full_reserve_size(disk, dir, bytes_max)) {}

IoResult<void> DiskReserve::make() {
  if (state_ == State::kWhole || bytes_ == 0) return {};
  const bool is_inherited = state_ == State::kUnknown && reserve_size(*disk_, dir_) >= bytes_;
  const auto size = grow_reserve(*disk_, dir_, bytes_);
  if (!size && size.error().kind == IoError::Kind::kNoDescriptor)
    return std::unexpected(size.error());
  if (!size && !size.error().is_shortage()) {
    (void)disk_->remove(reserve_path(dir_));
    bytes_ = 0;
    return {};
  }
  const std::uint64_t free = disk_->space(dir_).available();
  const bool has_room = is_inherited || (size.value_or(0) >= bytes_ && free >= bytes_);
  state_ = has_room ? State::kWhole : State::kDiskFull;
  if (has_room) return {};
  return std::unexpected(IoError{IoError::Kind::kNoSpace, reserve_path(dir_), "allocate",
                                 "only " + std::to_string(free >> 20) + " MiB are free"});
}

void DiskReserve::check() {
  if (state_ != State::kWhole) return;
  if (disk_->space(dir_).available() < bytes_ / 2 || reserve_size(*disk_, dir_, bytes_) < bytes_)
    state_ = State::kDiskFull;
}

bool DiskReserve::take(std::uint64_t bytes) {
  state_ = State::kDiskFull;
  return bytes_ != 0 && shrink_reserve(*disk_, dir_, bytes, 0);
}

std::uint64_t DiskReserve::segment_bytes() const {
  return state_ == State::kDiskFull ? reserve_size(*disk_, dir_) / 64 : 0;
}

bool ReserveLoan::borrow(std::uint64_t bytes) {
  if (disk_ == nullptr) return false;
  if (remove_a_spare_file(*disk_, dir_ + "/log")) return true;
  if (source_ == Source::kSpareFiles) return false;
  if (bytes_before_ == 0) bytes_before_ = reserve_size(*disk_, dir_);
  return shrink_reserve(*disk_, dir_, bytes, bytes_before_ / 8);
}

void ReserveLoan::repay() {
  if (bytes_before_ != 0) (void)grow_reserve(*disk_, dir_, std::exchange(bytes_before_, 0));
}

}  // namespace holdfast::storage
