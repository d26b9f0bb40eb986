#include "replica/cold/disk_brake.hpp"

#include <algorithm>

namespace holdfast::replica {

void DiskBrake::set_needs(std::uint64_t disk_bytes, std::uint64_t snapshot_bytes,
                          std::uint64_t unwritten_bytes) {
  disk_bytes_ = disk_bytes == UINT64_MAX ? 0 : disk_bytes;
  snapshot_bytes_ = snapshot_bytes;
  unwritten_bytes_ = unwritten_bytes;
}

void DiskBrake::note_tidied(const result::ColdFilesTidied& tidied, bool is_freeing) {
  free_bytes_ = tidied.free_bytes;
  reserve_bytes_ = tidied.reserve_bytes;
  file_bytes_ = tidied.bytes_per_file;
  const bool is_idle = spare_bytes() < work_space_bytes() && !is_freeing;
  idle_tidies_ = is_idle ? std::min(idle_tidies_ + 1, kIdleTidiesMax) : 0;
}

std::uint64_t DiskBrake::spare_bytes() const {
  return free_bytes_ - std::min(free_bytes_, kept_free_bytes() + unwritten_bytes_);
}

std::uint64_t DiskBrake::work_space_bytes() const {
  return std::max(disk_bytes_ / 32, 2 * file_bytes_);
}

}  // namespace holdfast::replica
