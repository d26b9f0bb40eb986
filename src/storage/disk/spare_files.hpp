#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "storage/disk/disk.hpp"

namespace holdfast::storage {

// The suffix ends in ".tmp", so every version of Holdfast removes spare files at startup.
inline constexpr std::string_view kSpareSuffix = ".spare.tmp";

// Recycles the segment files that the log has dropped. A sync is faster if the write overwrote
// existing blocks, because no metadata changes. A recycled file already has such blocks, whereas a
// new file must first be filled with zeros.
//
// shrink() removes the spare files that are marked as surplus. Files are marked in three cases:
// - Their total size exceeds the disk's free space above `free_bytes_min`.
// - The log is idle.
// - They were not used between two compactions.
class SpareFiles {
 public:
  // Only files of exactly `file_bytes` bytes are recycled, and zero turns recycling off. All spare
  // files are removed if the free space falls below `free_bytes_min`. The idle timeout depends on
  // `node`, so that the nodes of a cluster do not all remove their files at the same time.
  SpareFiles(Disk& disk, std::string dir, std::uint64_t file_bytes, std::uint64_t free_bytes_min,
             NodeId node);

  // Renames the segment `path` to a spare file if it can be reused, and otherwise deletes it.
  // Either change is durable on success.
  [[nodiscard]] IoResult<void> retire(const std::string& path);
  // Writes `bytes` over the start of a spare file, and syncs the file. The rest keeps its old data.
  // Returns the file's path, which the caller now owns, or nothing if there is no spare file.
  [[nodiscard]] IoResult<std::optional<std::string>> reuse(std::string_view bytes);
  std::uint64_t file_bytes() const { return file_bytes_; }

  void log_grew(std::uint64_t bytes);
  void log_is_compacted();
  // To be called about once a second.
  void check_idleness();
  void check_space();

  bool has_surplus() const { return surplus_ > 0; }
  // Removes one surplus file, if there is any.
  void shrink();
  // Frees the space of all files at once. Returns false if there were none.
  bool clear();

 private:
  bool can_keep(const std::string& path) const;
  std::string take();

  Disk* disk_;
  std::string dir_;
  std::uint64_t file_bytes_;
  std::uint64_t free_bytes_min_;
  std::vector<std::string> paths_;
  std::size_t surplus_ = 0;  // the number of files to remove; at most paths_.size()
  int checks_until_idle_;
  int idle_checks_ = 0;
  std::uint64_t growth_bytes_ = 0;  // the growth of the log since idle_checks_ was reset
};

// Returns the total size of the spare files in `dir`. Any thread may call this.
std::uint64_t bytes_of_spare_files(Disk& disk, const std::string& dir);
// Removes one spare file in `dir`, and returns false if there is none. Any thread may call this.
bool remove_a_spare_file(Disk& disk, const std::string& dir);

}  // namespace holdfast::storage
