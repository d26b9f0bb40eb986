#include "tools/backup/restore_chain.hpp"

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "tools/bucket/path.hpp"

namespace holdfast::tools {
namespace {

// One read_back() checks at most this many log files, so that it does not delay new entries. A
// bucket lists that many objects in one answer.
constexpr std::ptrdiff_t kLogsPerReadBack = 1000;

// In a bucket, an object appears whole or not at all, and its name says where it ends. Downloads
// cost time and money, so only this many of the newest log objects are searched for their ends.
constexpr std::ptrdiff_t kSearchedObjectsMax = 16;

bool reaches_its_end(const Archive& archive, const Archive::Log& log) {
  if (log.file.last && &archive.logs().back() - &log > kSearchedObjectsMax)
    return *log.file.last >= log.last;
  try {
    return has_block_with(*archive.open(log.file.path), log.last, archive.head().cluster);
  } catch (const bucket::Removed&) {
    return false;
  }
}

}  // namespace

RestoreChain::RestoreChain(ArchiveStore& store, const Archive& archive,
                           const std::optional<BaseFile>& base) {
  if (archive.first_entry()) cut_after(archive.first_entry().prev());
  if (!archive.gaps().empty()) cut_after(archive.gaps().back().first.prev());
  if (base) {
    cut_after(base->index);
    if (is_whole_base(store.disk(), base->path)) add_base(*base, store.size_of(base->path));
  }
  for (const Archive::Log& log : archive.logs()) {
    if (log.last < std::max(first_, log.file.first) || log.file.first == archive.head().log)
      continue;
    if (reaches_its_end(archive, log)) {
      add_log({log.file.path, store.size_of(log.file.path), log.last});
    } else {
      cut_after(log.last);
    }
  }
}

std::uint64_t RestoreChain::log_bytes() const {
  std::uint64_t bytes = 0;
  for (const ClosedLog& log : logs_) bytes += log.bytes;
  return bytes;
}

void RestoreChain::add_base(const BaseFile& base, std::uint64_t bytes) {
  if (base.index.next() < first_ || bytes == 0) return;
  cut_after(base.index);
  base_ = base;
  base_bytes_ = bytes;
}

void RestoreChain::add_log(ClosedLog log) {
  if (log.last >= first_) logs_.push_back(std::move(log));
}

void RestoreChain::cut_after(Index last) {
  first_ = std::max(first_, last.next());
  if (base_ && base_->index < last) base_.reset();
  while (!logs_.empty() && logs_.front().last <= last) logs_.pop_front();
}

std::optional<std::string> RestoreChain::read_back(ArchiveStore& store) {
  std::optional<std::string> lost;
  if (base_ && store.measure({base_->path}).front() != base_bytes_)
    lost = std::exchange(base_, std::nullopt)->path;

  const auto begin = std::ranges::lower_bound(logs_, next_read_, {}, &ClosedLog::last);
  const std::ranges::subrange slice(begin, std::ranges::next(begin, kLogsPerReadBack, logs_.end()));
  const auto paths = slice | std::views::transform(&ClosedLog::path);
  const std::vector<std::uint64_t> sizes = store.measure({paths.begin(), paths.end()});
  next_read_ = slice.end() == logs_.end() ? Index() : slice.end()->last;
  Index last_lost;
  for (auto size = sizes.begin(); const ClosedLog& log : slice) {
    if (*size++ == log.bytes) continue;
    lost = log.path;
    last_lost = log.last;
  }
  cut_after(last_lost);
  return lost;
}

bool is_whole_base(storage::Disk& disk, const std::string& path) {
  const auto file = disk.open(path, storage::OpenMode::kRead);
  if (!file) return false;
  try {
    const auto header = storage::read_snapshot_header(**file, path);
    const std::uint64_t size = (*file)->size().value_or(0);
    if (!header || size < storage::kFooterBytes) return false;
    const std::uint64_t offset = size - storage::kFooterBytes;
    const auto bytes = (*file)->read(offset, storage::kBlockHeadBytes);
    const auto head =
        bytes ? storage::decode_block_head(*bytes, header->seed, offset) : std::nullopt;
    return head && head->type == storage::BlockType::kFooter;
  } catch (const bucket::Removed&) {
    return false;
  }
}

}  // namespace holdfast::tools
