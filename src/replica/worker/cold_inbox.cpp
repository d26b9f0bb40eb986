#include "replica/worker/cold_inbox.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "storage/cold/cold_format.hpp"

namespace holdfast::replica {
namespace {

constexpr std::uint64_t kReceivedStepBytes = 4 << 20;  // bytes synced or verified at once

}  // namespace

std::vector<MissingColdFile> ColdInbox::expect(ColdFolder& folder,
                                               std::span<const kv::ListedFile> listed) {
  present_.clear();
  expected_bytes_ = 0;
  std::vector<MissingColdFile> missing;
  for (const kv::ListedFile& file : listed) {
    expected_bytes_ += file.bytes;
    const auto own = folder.files().find(file.id);
    // A file that has arrived damaged twice is damaged at the sender.
    const bool is_usable = own != folder.files().end() && own->second->handle() != nullptr &&
                           own->second->bytes == file.bytes &&
                           (!own->second->is_suspect() || arrived_damaged_.contains(file.id));
    if (is_usable) {
      present_[file.id] = own->second;
    } else if (partial_ && partial_->file == file) {
      missing.insert(missing.begin(), {file, partial_->draft.size()});
    } else {
      missing.push_back({file, 0});
    }
  }
  for (const auto& [id, file] : folder.files()) file->is_spare &= present_.contains(id);
  folder.remove_unused();
  return missing;
}

result::ColdBytesReceived ColdInbox::receive(ColdFolder& folder, const job::ReceiveColdBytes& job) {
  result::ColdBytesReceived result;
  storage::IoResult<void> done;
  if (job.offset == 0) done = begin_file(folder, job.file, result.warnings);
  const bool fits = partial_ && partial_->file == job.file && partial_->draft.size() == job.offset;
  if (done && !fits) {
    result.failure = "an earlier part of " + folder.path_of(job.file.id) + " was not written";
    return result;
  }
  if (done) done = partial_->draft.append(job.bytes.view(), kReceivedStepBytes);
  if (done) result.bytes = partial_->draft.size();
  if (done && result.bytes == job.file.bytes) done = finish_file(folder);
  if (!done) {
    partial_.reset();
    result.failure = done.error().message();
  }
  return result;
}

storage::IoResult<void> ColdInbox::begin_file(ColdFolder& folder, const kv::ListedFile& file,
                                              std::vector<std::string>& warnings) {
  partial_.reset();
  if (auto room = check_room(folder); !room) return room;
  make_room(folder, file.bytes, warnings);
  if (auto made = folder.make_dir(); !made) return made;
  auto draft = storage::SnapshotDraft::create(
      *disk_, folder.path_of(file.id) + std::string(storage::kTemporarySuffix),
      folder.loan_of_spare_files());
  if (!draft) return std::unexpected(draft.error());
  partial_.emplace(file, std::move(*draft));
  return {};
}

// A file that is damaged at the sender is accepted at the second attempt. Its damaged values are
// then fetched one by one, from any node.
storage::IoResult<void> ColdInbox::finish_file(ColdFolder& folder) {
  auto& [file, draft] = *partial_;
  const std::uint64_t id = file.id;
  const storage::ColdRecords records{draft.file(), draft.path(), id};
  storage::IoResult<std::uint64_t> verified = 0;
  while (verified && *verified < file.bytes)
    verified = records.verify(*verified, kReceivedStepBytes, file.bytes);
  if (!verified && arrived_damaged_.insert(id).second) return std::unexpected(verified.error());
  if (auto published = draft.publish(folder.path_of(id)); !published) return published;
  partial_.reset();
  if (auto opened = folder.open(id, true); !opened) return opened;
  present_[id] = folder.file(id);
  if (!verified) present_[id]->suspect();
  return {};
}

// If the files can't all fit, this node keeps its old ones, and the space that its log needs.
storage::IoResult<void> ColdInbox::check_room(const ColdFolder& folder) const {
  if (folder.available_bytes() + folder.bytes() >= expected_bytes_) return {};
  return std::unexpected(storage::IoError{
      storage::IoError::Kind::kNoSpace, "the cold files", "receive",
      fmt::format("they take {} MiB, and the disk has no room for them", expected_bytes_ >> 20)});
}

// Deletes old cold files until the new one fits, so that the disk need not hold the data twice.
// That is safe, because they belong to a state that the snapshot replaces, and votes need only the
// log. If the transfer fails, their values count as damaged.
void ColdInbox::make_room(ColdFolder& folder, std::uint64_t bytes,
                          std::vector<std::string>& warnings) {
  // The log needs room too, and the disk must not count as full.
  const std::uint64_t needed = bytes + 2 * folder.options().file_bytes + folder.reserve_bytes();
  // The disk is asked only once, because XFS and btrfs report freed space late.
  std::uint64_t room = folder.available_bytes();
  for (const auto& [id, file] : folder.files()) {
    if (room >= needed) return;
    if (present_.contains(id) || file->handle() == nullptr) continue;
    folder.sacrifice(*file);
    room += file->bytes;
    if (std::exchange(has_sacrificed_, true)) continue;
    warnings.emplace_back(
        "the disk has no room for the old and the new cold files, so this node deletes the old "
        "ones while the new ones arrive. Until then, reads at this node may get TRYAGAIN");
  }
}

void ColdInbox::end() {
  present_.clear();
  partial_.reset();
  arrived_damaged_.clear();
  has_sacrificed_ = false;
}

}  // namespace holdfast::replica
