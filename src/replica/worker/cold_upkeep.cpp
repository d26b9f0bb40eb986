#include "replica/worker/cold_upkeep.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "storage/cold/cold_format.hpp"

namespace holdfast::replica {
namespace {

constexpr int kRunsBetweenScans = 30;
// The buffer of a scan counts in the heap, so a large one would make a small node cool its values.
constexpr std::size_t kScannedAtOnceMax = 256 << 10;
// Each snapshot ends a file early. Beyond this number, such small files are merged.
constexpr std::size_t kSmallFilesMax = 16;

std::uint64_t garbage_in(const OpenColdFile& file) {
  return file.bytes - std::min(file.bytes, storage::kColdHeaderBytes + file.live_bytes());
}

double garbage_share(const OpenColdFile* file) {
  return static_cast<double>(garbage_in(*file)) / static_cast<double>(file->bytes + 1);
}

// Returns the space for the live values of the first file that a round empties. On a full disk, it
// may take half of the reserve. But while the newest snapshot lists a file without live values, the
// next snapshot needs the space, because only that can free the file.
std::uint64_t room_for_one_file(const ColdFolder& folder, const job::TidyColdFiles& job,
                                const kv::ColdFiles& listed) {
  const bool awaits_snapshot = std::ranges::any_of(
      listed | std::views::values, [](const auto& file) { return file->live_bytes() == 0; });
  const std::uint64_t free = folder.free_bytes();
  if (job.is_disk_full)
    return free + (awaits_snapshot && !job.is_replaying ? 0 : folder.reserve_bytes() / 2);
  return free - (awaits_snapshot ? std::min(free, job.kept_free_bytes) : 0);
}

// A suspect file keeps its space until all its values are copied or repaired. So only as many are
// emptied at once as the disk has room for, but at least one. Missing files take no space.
void choose_suspect_files(const ColdFolder& folder, std::uint64_t room) {
  std::uint64_t to_copy = 0;
  bool has_begun = false;
  for (const auto& file : folder.files() | std::views::values) {
    if (!file->is_suspect() || !file->is_being_emptied() || file->handle() == nullptr) continue;
    to_copy += file->live_bytes();
    has_begun = true;
  }
  for (const auto& named : folder.files()) {
    OpenColdFile& file = *named.second;
    if (!file.is_suspect() || file.is_being_emptied()) continue;
    if (file.handle() != nullptr && file.live_bytes() > 0) {
      if (std::exchange(has_begun, true) && to_copy + file.live_bytes() > room) continue;
      to_copy += file.live_bytes();
    }
    file.begin_emptying();
  }
}

}  // namespace

result::ColdFilesTidied ColdUpkeep::run(ColdFolder& folder, const job::TidyColdFiles& job,
                                        const kv::ColdFiles& listed) {
  result::ColdFilesTidied tidied;
  for (const auto& file : folder.files() | std::views::values) {
    if (job.drops_spare_files) file->is_spare = false;
    if (!job.scanned_bytes || file->is_suspect() || file->handle()->is_at(file->path())) continue;
    file->suspect();
    tidied.warnings.push_back(
        file->path() + " was deleted while it was open: this node copies its values to a new file");
  }
  folder.remove_unused();
  if (job.scanned_bytes) scan(folder, *job.scanned_bytes, tidied.warnings);
  choose_files_to_empty(folder, job, listed);
  std::uint64_t live_bytes = 0;
  for (const auto& [id, file] : folder.files()) {
    live_bytes += file->live_bytes();
    const bool is_empty = file->live_bytes() == 0;
    tidied.has_files_to_empty |= file->is_being_emptied() && !is_empty;
    tidied.frees_garbage |= file->is_being_emptied() && !is_empty && !file->is_suspect();
    if (!is_empty || !listed.contains(id)) continue;
    tidied.bytes_kept_by_snapshot += file->bytes;
    tidied.snapshot_lists_suspect_file |= file->is_suspect();
  }
  tidied.files = folder.files().size();
  tidied.bytes = folder.bytes();
  tidied.is_behind = tidied.bytes > live_bytes / 5 * 7 + folder.options().file_bytes;
  tidied.free_bytes = folder.free_bytes();
  tidied.freeing_bytes = folder.freeing_bytes();
  tidied.reserve_bytes = folder.reserve_bytes();
  tidied.bytes_per_file = folder.options().file_bytes;
  return tidied;
}

// The emptiest files go first, because they free the most space for each byte that is copied.
//
// A replay on a full disk has only the space that the previous process has left, and may lack that
// for a snapshot. So it empties only unlisted files, whose space is free at once.
void ColdUpkeep::choose_files_to_empty(ColdFolder& folder, const job::TidyColdFiles& job,
                                       const kv::ColdFiles& listed) {
  const std::uint64_t small_bytes = folder.options().file_bytes / 8;
  std::vector<OpenColdFile*> files;
  std::uint64_t bytes = 0, garbage = 0, to_copy = 0;
  std::size_t small_files = 0;
  for (const auto& file : folder.files() | std::views::values) {
    if (file->is_being_emptied() && !file->is_suspect()) to_copy += file->live_bytes();
    if (file->is_being_emptied() || file->is_suspect() || file->live_bytes() == 0) continue;
    if (job.is_disk_full && job.is_replaying && listed.contains(file->id())) continue;
    files.push_back(file.get());
    bytes += file->bytes;
    garbage += garbage_in(*file);
    if (file->bytes < small_bytes) ++small_files;
  }
  const bool hurries = job.is_disk_full || job.is_disk_tight;
  const std::uint64_t garbage_max = hurries ? bytes / 32 : bytes / 4 + small_bytes;
  // Emptying files needs a walk through all keys, so each round frees more than the minimum.
  const std::uint64_t goal = garbage > garbage_max ? garbage_max - garbage_max / 16 : garbage;
  const std::uint64_t free = folder.free_bytes();
  const std::uint64_t spare = free - std::min(free, job.kept_free_bytes);
  choose_suspect_files(folder, spare / 2);
  const std::uint64_t room_for_one = room_for_one_file(folder, job, listed);
  std::ranges::stable_sort(files, std::greater(), garbage_share);
  for (OpenColdFile* file : files) {
    const bool is_merged = small_files > kSmallFilesMax && file->bytes < small_bytes;
    if ((garbage <= goal || garbage_in(*file) == 0) && !is_merged) continue;
    if (to_copy > 0 && to_copy + file->live_bytes() > spare / 2) return;
    // A copy that can't be finished would only take space.
    if (file->live_bytes() > room_for_one) continue;
    file->begin_emptying();
    to_copy += file->live_bytes();
    garbage -= std::min(garbage, garbage_in(*file));
  }
}

void ColdUpkeep::scan(const ColdFolder& folder, std::size_t bytes,
                      std::vector<std::string>& warnings) {
  // Damage seldom comes alone, and the operator must learn its extent, so it ends the pause.
  const bool has_damage = std::ranges::any_of(
      folder.files() | std::views::values,
      [](const auto& file) { return file->is_suspect() && file->live_bytes() > 0; });
  if (runs_until_scan_ > 0 && --runs_until_scan_ > 0 && !has_damage) return;
  for (auto at = folder.files().lower_bound(scanned_id_); at != folder.files().end(); ++at) {
    OpenColdFile& file = *at->second;
    if (std::exchange(scanned_id_, file.id()) != file.id()) scanned_offset_ = 0;
    if (file.is_suspect() || file.is_being_emptied()) continue;
    while (scanned_offset_ < file.bytes && file.live_bytes() > 0) {
      if (bytes < storage::kColdHeaderBytes) return;
      const auto handle = file.handle();
      const storage::ColdRecords records{*handle, file.path(), file.id()};
      const auto next =
          records.verify(scanned_offset_, std::min(bytes, kScannedAtOnceMax), file.bytes);
      if (!next && next.error().is_shortage()) return;
      if (!next) {
        file.suspect();
        warnings.push_back("a scan has found a damaged cold file (" + next.error().message() +
                           "): this node moves its values to a new file. Check the disk");
        break;
      }
      bytes -= std::min<std::uint64_t>(bytes, *next - scanned_offset_);
      scanned_offset_ = *next;
    }
  }
  scanned_id_ = scanned_offset_ = 0;
  runs_until_scan_ = kRunsBetweenScans;
}

}  // namespace holdfast::replica
