#pragma once

#include <cstdint>
#include <string>

#include "storage/disk/disk.hpp"

namespace holdfast::storage {

// How much room the disk has for the log.
enum class DiskRoom : std::uint8_t {
  kEnough,
  kReserve,  // little more than the reserve, which is meant for writes that remove data
  kNone,     // not enough for the next write
};

// Disk space that a node gives up when its disk is full. The log can then still store commands that
// remove data, and the node can make a smaller snapshot. The space belongs to the file DIR/reserve.
class DiskReserve {
 public:
  // `bytes_max` is the size of the reserve. On a small disk it is a sixteenth of that disk. Zero:
  // there is no reserve, and make() does nothing.
  DiskReserve(Disk& disk, const std::string& dir, std::uint64_t bytes_max);

  // Makes the reserve if it is missing. Fails with kNoSpace unless the disk has twice as much free
  // space: with less, the next few writes would use the reserve up again. After any other error,
  // the node works without a reserve.
  [[nodiscard]] IoResult<void> make();
  // Gives the reserve up. Returns false if there is none.
  bool release();
  // Gives the reserve up if the disk has less other space than half of it.
  void release_if_full();

 private:
  Disk* disk_;
  std::string dir_;
  std::string path_;
  std::uint64_t bytes_;  // zero: there is no reserve
  bool is_made_ = false;
};

}  // namespace holdfast::storage
