#include "tools/backup/archive_writer.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "tools/bucket/path.hpp"

namespace holdfast::tools {

namespace {

// A new base backup is due after a quarter of the period --keep. Old data can be removed only up to
// a base backup, so the archive spans at most 1.25 times that period. To keep restores fast, a base
// backup is also due after a day, or when the log has grown a lot.
constexpr std::uint64_t kBasesInKeep = 4;
constexpr std::uint64_t kBaseAgeMinMs = 1000;
constexpr std::uint64_t kBaseAgeMaxMs = 24 * 3600 * 1000;
constexpr std::uint64_t kLogBytesPerBaseMin = 256 << 20;
constexpr std::uint64_t kLogBytesPerBaseByte = 4;
// A base backup is also due when the log has grown by a quarter of --max-size.
constexpr std::uint64_t kBasesInLimit = 4;
// On a nearly full disk, a base backup is made early, while there is still space for it. That lets
// the operator free the older log by lowering --keep. Even then, at least this much log lies
// between two base backups.
constexpr std::uint64_t kLogBytesOnFullDiskMin = 1 << 20;
// The cluster time may go back by a second when the leader changes. Tolerate twice as much.
constexpr std::uint64_t kTimeGoesBackMaxMs = 2000;

std::uint64_t in_ms(Duration time) {
  return static_cast<std::uint64_t>(time / std::chrono::milliseconds(1));
}

}  // namespace

ArchiveWriter::ArchiveWriter(std::unique_ptr<ArchiveStore> store, std::string dir,
                             std::optional<Duration> keep, std::optional<std::uint64_t> bytes_max,
                             LostEnd lost_end)
    : store_(std::move(store)), dir_(std::move(dir)) {
  head_.keep_ms = in_ms(kDefaultKeep);
  const bool is_new = !is_archive(store_->disk(), dir_);
  try {
    if (!is_new) open_existing(lost_end);
  } catch (const Damage& error) {
    throw Damage(std::string(error.what()) +
                 " Nothing can be added to this archive: keep it for restores, and "
                 "begin a new one in another folder.");
  }
  if (keep) head_.keep_ms = in_ms(*keep);
  if (bytes_max) head_.bytes_max = *bytes_max;
  if (is_new) write_head();
}

void ArchiveWriter::reopen() {
  const ArchiveHead settings = head_;
  is_head_stored_ = false;
  for (bool is_open = false; !is_open;) {
    try {
      open_existing(LostEnd::kBridged);
      is_open = true;
    } catch (const HeadOutdated&) {  // NOLINT(bugprone-empty-catch): the loop reads it again
    }
  }
  is_writing_ = false;
  head_.keep_ms = settings.keep_ms;
  head_.bytes_max = settings.bytes_max;
  head_.oldest_base = std::max(head_.oldest_base, settings.oldest_base);
}

void ArchiveWriter::open_existing(LostEnd lost_end) {
  store_->expect_in_place();
  store_->await_other_writer();
  Archive archive = read();
  if (archive.head_damage()) throw Damage(*archive.head_damage());
  head_ = archive.head();
  if (!store_->resume(archive)) {
    if (lost_end == LostEnd::kRefused)
      throw Damage(log_file_path(dir_, head_.log) + " is missing or cut off.");
    begin_log(head_.last.next());
    write_head();
    archive = read();
  }
  const std::vector<BaseFile> bases = list_files().bases;
  const bool has_any = !bases.empty() && bases.back().index >= head_.oldest_base;
  chain_ = RestoreChain(*store_, archive, has_any ? std::optional(bases.back()) : std::nullopt);
  log_bytes_since_base_ = chain_.log_bytes() + head_.log_bytes;
}

std::optional<std::string> ArchiveWriter::read_back() {
  if (!store_->has_head(head_)) write_head();
  return chain_.read_back(*store_);
}

// Lists the archive's files. In a bucket, the newest log file is embedded in the head object (named
// `archive`), so the head object is listed as a log file.
ArchiveFiles ArchiveWriter::list_files() const {
  ArchiveFiles files = list_archive(store_->disk(), dir_);
  std::erase_if(files.bases, [this](const BaseFile& base) { return base.index > head_.last; });
  if (head_.log && (files.logs.empty() || files.logs.back().first < head_.log))
    files.logs.push_back({head_.log, archive_head_path(dir_)});
  return files;
}

ArchiveLogHeader ArchiveWriter::skip_to(Index first, std::uint64_t cluster,
                                        std::uint64_t generation, std::uint64_t skipped_checksum) {
  head_.cluster = cluster;
  head_.generation = std::max(head_.generation, generation);
  const ArchiveLogHeader gap{cluster, first, head_.last, head_.offsets.unix_ms(head_.complete_ms)};
  begin_log(first);
  head_.last_checksum = skipped_checksum;
  write_head();
  chain_.cut_after(first.prev());
  return gap;
}

void ArchiveWriter::append(std::string_view entries, std::uint64_t complete_ms) {
  const ArchiveHead before = head_;
  if (store_->is_log_full(head_)) begin_log(head_.last.next());
  if (!entries.empty()) {
    ArchiveBlock block{.first = head_.last.next(), .before_ms = head_.last_ms};
    replica::EntryView last;
    for (Reader in(entries); !in.at_end(); ++block.count) {
      const auto entry = replica::get_entry_view(in);
      CHECK(entry.has_value());
      head_.last_ms = cluster_time_after(last = *entry, head_.last_ms);
      if (const auto offset_ms = clock_offset_in(last)) note_offset({head_.last_ms, *offset_ms});
    }
    const std::string bytes = encode_archive_block(block, entries, head_.cluster, compressor_);
    store_->append(head_, bytes);
    head_.last = head_.last.plus(block.count);
    head_.last_checksum = entry_checksum(last);
    head_.log_bytes += bytes.size();
    log_bytes_since_base_ += bytes.size();
    spare_bytes_ -= std::min<std::uint64_t>(spare_bytes_, bytes.size());
  }
  // head_.complete_ms normally only grows. But if it is much later than the time that the cluster
  // has just reported (`reached_ms`), then head_.complete_ms came from a wrong clock, so lower it.
  const std::uint64_t reached_ms = std::max(head_.last_ms, complete_ms);
  const bool is_disproved = (complete_ms != 0 || head_.last_ms != before.last_ms) &&
                            head_.complete_ms > reached_ms + kTimeGoesBackMaxMs;
  head_.complete_ms = is_disproved ? reached_ms : std::max(head_.complete_ms, reached_ms);
  if (!entries.empty() || head_.complete_ms != before.complete_ms || !is_head_stored_) write_head();
}

bool ArchiveWriter::needs_base() const {
  if (!head_.log) return false;
  const std::optional<BaseFile>& base = chain_.base();
  if (!base) return true;
  const std::uint64_t base_bytes = chain_.base_bytes();
  const auto age_ms = std::clamp(head_.keep_ms / kBasesInKeep, kBaseAgeMinMs, kBaseAgeMaxMs);
  std::uint64_t log_bytes = std::max(
      std::clamp(store_->disk().space(dir_).free, kLogBytesOnFullDiskMin, kLogBytesPerBaseMin),
      kLogBytesPerBaseByte * base_bytes);
  if (head_.bytes_max != 0) {
    log_bytes = std::min(log_bytes, std::max(head_.bytes_max / kBasesInLimit, base_bytes / 2));
  }
  return head_.last > base->index &&
         (head_.complete_ms > base->time_ms + age_ms || log_bytes_since_base_ > log_bytes);
}

storage::SnapshotDraft ArchiveWriter::draft_base(std::string_view name) const {
  return store_->draft_base(name);
}

void ArchiveWriter::add_base(storage::SnapshotDraft& draft, const BackupSummary& backup) {
  const Index index = backup.file.meta.last.index;
  const std::uint64_t time_ms = backup.state.cluster_time_ms;
  CHECK(index <= head_.last);
  store_->publish_base(draft, base_file_path(dir_, index, time_ms));
  note_base(backup);
}

void ArchiveWriter::note_base(const BackupSummary& backup) {
  const Index index = backup.file.meta.last.index;
  const std::uint64_t time_ms = backup.state.cluster_time_ms;
  const std::string path = base_file_path(dir_, index, time_ms);
  chain_.add_base({index, time_ms, path}, store_->measure({path}).front());
  if (!backup.is_newer) note_offset({time_ms, backup.state.clock_offset_ms});
  log_bytes_since_base_ = 0;
  end_log_file();
}

void ArchiveWriter::end_log_file() {
  if (head_.last < head_.log) return;
  begin_log(head_.last.next());
  write_head();
}

ArchiveWriter::SizeState ArchiveWriter::fit_limit(const ArchiveFiles& files, std::size_t& oldest) {
  // Sum the file sizes from newest to oldest, after reserving space for the next base backup.
  std::uint64_t bytes = chain_.base_bytes();
  std::size_t log = files.logs.size();
  for (std::size_t base = files.bases.size(); base-- > oldest;) {
    bytes += store_->size_of(files.bases[base].path);
    const Index first = files.bases[base].index.next();
    while (log > 0 && (log == files.logs.size() || files.logs[log].first > first)) {
      bytes += store_->size_of(files.logs[--log].path);
    }
    if (bytes > head_.bytes_max) {
      const bool is_newest = base + 1 == files.bases.size();
      oldest = is_newest ? base : base + 1;
      return is_newest ? SizeState::kTooSmall : SizeState::kShortensKeep;
    }
    spare_bytes_ = head_.bytes_max - bytes + 1;
  }
  return SizeState::kEnough;
}

// Removes the files beyond --keep or --max-size. Their age is measured by the local clock or the
// cluster time, whichever is earlier. So files do not expire while the cluster is down, or when one
// of the two clocks jumps ahead.
ArchiveWriter::SizeState ArchiveWriter::prune(std::uint64_t now_ms, std::uint64_t cluster_ms,
                                              bool is_full) {
  ArchiveFiles files = list_files();
  // A later base backup may come from an overtaken archiver. It must not displace the chain.
  if (const auto& own = chain_.base())
    std::erase_if(files.bases, [&](const BaseFile& base) { return base.path > own->path; });
  spare_bytes_ = head_.bytes_max;
  if (files.bases.empty()) return SizeState::kEnough;
  const std::uint64_t end_ms =
      std::min(now_ms, head_.offsets.unix_ms(std::max(head_.last_ms, cluster_ms)));
  std::size_t needed = 0;  // the newest base backup that is older than --keep
  while (needed + 1 < files.bases.size() &&
         (files.bases[needed].index < head_.oldest_base ||
          head_.offsets.unix_ms(files.bases[needed + 1].time_ms) + head_.keep_ms < end_ms)) {
    ++needed;
  }
  const SizeState size_state = head_.bytes_max == 0 ? SizeState::kEnough : fit_limit(files, needed);
  // A base backup that was cut off does not make the older ones needless.
  while (needed > 0 && !is_whole_base(store_->disk(), files.bases[needed].path)) --needed;
  // Base backups are removed first, so that none is left without the log files that follow it.
  std::vector<std::string> unneeded;
  unneeded.reserve(needed);
  for (std::size_t i = 0; i < needed; ++i) unneeded.push_back(files.bases[i].path);
  const Index first = files.bases[needed].index.next();
  for (std::size_t i = 0; i + 1 < files.logs.size() && files.logs[i + 1].first <= first; ++i)
    unneeded.push_back(files.logs[i].path);
  if (bucket::is_url(dir_) && !unneeded.empty() && first.prev() > head_.oldest_base) {
    head_.oldest_base = first.prev();
    is_head_stored_ = false;
    if (!is_full) write_head();
  }
  store_->remove(std::move(unneeded), is_full);
  return size_state;
}

void ArchiveWriter::begin_log(Index first) {
  const ArchiveLogHeader header{head_.cluster, first, head_.last, head_.complete_ms};
  if (auto closed = store_->begin_log(head_, header)) chain_.add_log(std::move(*closed));
  head_.last = first.prev();
  head_.log = first;
  head_.log_bytes = kArchiveLogHeaderBytes;
  is_head_stored_ = false;
}

void ArchiveWriter::write_head() {
  is_writing_ = true;
  store_->write_head(head_);
  is_writing_ = false;
  is_head_stored_ = true;
}

}  // namespace holdfast::tools
