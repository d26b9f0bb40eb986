#include "storage/snapshot/snapshot_draft.hpp"

namespace holdfast::storage {

IoResult<SnapshotDraft> SnapshotDraft::create(Disk& disk, std::string path, ReserveLoan loan) {
  auto file = loan.run(0, [&] { return disk.open(path, OpenMode::kCreate); });
  if (!file) return std::unexpected(file.error());
  return SnapshotDraft(disk, std::move(path), std::move(*file), std::move(loan));
}

SnapshotDraft::~SnapshotDraft() {
  if (!file_) return;
  file_.reset();
  // If the removal fails, the next start removes the file.
  (void)disk_->remove(path_);
  loan_.repay();
}

IoResult<void> SnapshotDraft::append(std::string_view bytes, std::uint64_t sync_bytes) {
  const auto write = [&] { return file_->write_at(size_, bytes); };
  if (auto done = loan_.run(bytes.size(), write); !done) return done;
  size_ += bytes.size();
  if (size_ - synced_ < sync_bytes) return {};
  synced_ = size_;
  return file_->sync();
}

IoResult<void> SnapshotDraft::publish(const std::string& name) {
  if (auto done = file_->sync(); !done) return done;
  if (auto done = disk_->rename(path_, name); !done) return done;
  path_ = name;
  if (auto done = disk_->sync_dir(parent_dir(name)); !done) return done;
  file_.reset();
  return {};
}

}  // namespace holdfast::storage
