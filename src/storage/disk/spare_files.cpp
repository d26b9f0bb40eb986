#include "storage/disk/spare_files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

namespace holdfast::storage {
namespace {

// The log counts as idle if it grows by less than kBusyLogBytes during kChecksUntilIdle calls of
// check_idleness(), which come about once a second.
constexpr std::uint64_t kBusyLogBytes = 1 << 20;
constexpr int kChecksUntilIdle = 10;
// Removing spare files slows a disk down, so the nodes should not all do it at once. Node N waits
// this many more idleness checks than node N-1. In that time, a node can free about a gigabyte.
constexpr int kChecksBetweenNodes = 5;
constexpr std::uint64_t kNodesStaggered = 7;
// A log compaction keeps this many unused spare files, and marks the rest for removal. The log
// drops only whole files, so even a steady load can leave a few spares that it needs later.
constexpr std::size_t kSparesCarriedOver = 2;

int checks_until_idle(NodeId node) {
  const auto place = static_cast<int>((node.value() - 1) % kNodesStaggered);
  return kChecksUntilIdle + place * kChecksBetweenNodes;
}

IoResult<void> overwrite_front(Disk& disk, const std::string& path, std::string_view bytes) {
  const auto file = disk.open(path, OpenMode::kWrite);
  if (!file) return std::unexpected(file.error());
  if (auto done = (*file)->write_at(0, bytes); !done) return done;
  return (*file)->sync();
}

}  // namespace

SpareFiles::SpareFiles(Disk& disk, std::string dir, std::uint64_t file_bytes,
                       std::uint64_t free_bytes_min, NodeId node)
    : disk_(&disk),
      dir_(std::move(dir)),
      file_bytes_(file_bytes),
      free_bytes_min_(free_bytes_min),
      checks_until_idle_(checks_until_idle(node)) {}

IoResult<void> SpareFiles::retire(const std::string& path) {
  std::string spare = path + std::string(kSpareSuffix);
  if (!can_keep(path) || !disk_->rename(path, spare)) return disk_->remove_durably(path);
  // Make the rename durable before the file is reused. Otherwise a crash could bring back the old
  // segment's name with new contents.
  if (auto done = disk_->sync_dir(dir_); !done) {
    std::ignore = disk_->remove(spare);
    return done;
  }
  paths_.push_back(std::move(spare));
  return {};
}

bool SpareFiles::can_keep(const std::string& path) const {
  if (file_bytes_ == 0 || idle_checks_ >= checks_until_idle_) return false;
  if (disk_->space(dir_).available() < free_bytes_min_ + (paths_.size() + 1) * file_bytes_)
    return false;
  if (!disk_->overwrites_in_place(path)) return false;
  const auto file = disk_->open(path, OpenMode::kRead);
  return file && (*file)->size().value_or(0) == file_bytes_;
}

IoResult<std::optional<std::string>> SpareFiles::reuse(std::string_view bytes) {
  while (!paths_.empty()) {
    std::string spare = take();
    const auto done = overwrite_front(*disk_, spare, bytes);
    if (done) return spare;
    std::ignore = disk_->remove(spare);
    // If the file is gone, try the next: a snapshot may have removed it to free disk space.
    if (done.error().kind != IoError::Kind::kNotFound) return std::unexpected(done.error());
  }
  return std::nullopt;
}

void SpareFiles::log_grew(std::uint64_t bytes) {
  growth_bytes_ += bytes;
  if (growth_bytes_ < std::min(kBusyLogBytes, file_bytes_)) return;
  growth_bytes_ = 0;
  idle_checks_ = 0;
}

void SpareFiles::log_is_compacted() {
  surplus_ = std::max(surplus_, paths_.size() - std::min(paths_.size(), kSparesCarriedOver));
}

void SpareFiles::check_idleness() {
  idle_checks_ = std::min(idle_checks_ + 1, checks_until_idle_);
  if (idle_checks_ == checks_until_idle_) surplus_ = paths_.size();
}

void SpareFiles::check_space() {
  if (paths_.empty()) return;
  const std::uint64_t free = disk_->space(dir_).available();
  if (free < free_bytes_min_) {
    clear();
    return;
  }
  // The spare files may take at most as much space as is free beyond free_bytes_min_. Each removal
  // also frees space, so removing half of the excess is enough. For example, with 10 files and free
  // space for 4, removing 3 leaves 7 files and free space for 7.
  const std::size_t allowed = std::min(paths_.size(), (free - free_bytes_min_) / file_bytes_);
  surplus_ = std::max(surplus_, (paths_.size() - allowed + 1) / 2);
}

// A failed removal is ignored, because the node removes all spare files at its next start.
void SpareFiles::shrink() {
  if (has_surplus()) std::ignore = disk_->remove_durably(take());
}

bool SpareFiles::clear() {
  const bool had_files = !paths_.empty();
  while (!paths_.empty()) std::ignore = disk_->remove(take());
  return had_files;
}

std::string SpareFiles::take() {
  std::string path = std::move(paths_.back());
  paths_.pop_back();
  if (has_surplus()) --surplus_;
  return path;
}

std::uint64_t bytes_of_spare_files(Disk& disk, const std::string& dir) {
  std::uint64_t count = 0;
  std::uint64_t file_bytes = 0;  // all spare files have the same size
  for (const std::string& name : disk.list(dir).value_or(std::vector<std::string>())) {
    if (!name.ends_with(kSpareSuffix)) continue;
    ++count;
    if (file_bytes != 0) continue;
    if (const auto file = disk.open(fmt::format("{}/{}", dir, name), OpenMode::kRead))
      file_bytes = (*file)->size().value_or(0);
  }
  return count * file_bytes;
}

bool remove_a_spare_file(Disk& disk, const std::string& dir) {
  const auto names = disk.list(dir);
  return names && std::ranges::any_of(*names, [&](const std::string& name) {
           return name.ends_with(kSpareSuffix) && disk.remove(dir + "/" + name).has_value();
         });
}

}  // namespace holdfast::storage
