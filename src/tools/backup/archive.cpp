#include "tools/backup/archive.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tools/bucket/path.hpp"

namespace holdfast::tools {

namespace {

constexpr std::uint64_t kUnknownEnd = INT64_MAX;
// How many files are held open, so that they stay readable if the archiver removes them. The oldest
// files are chosen, because the archiver removes those first. The sum of both numbers is below the
// usual limit of 1024 descriptors.
constexpr std::size_t kLogsHeldMax = 600;
constexpr std::size_t kBasesHeldMax = 200;
constexpr int kLoadsMax = 10;
constexpr std::uint64_t kClockErrorMaxMs = 10'000;

}  // namespace

Archive::Archive(storage::Disk& disk, std::string dir, std::uint64_t now_ms, std::size_t archives)
    : disk_(&disk), dir_(std::move(dir)), archives_(archives) {
  for (int loads = 1; !load() && loads < kLoadsMax;) ++loads;
  correct_ends(now_ms);
}

// Finds the archive's files. Returns false if a running archiver has removed a file meanwhile.
//
// The archiver may add and remove files at any time, so the order matters:
//  1. Read the head file, which says where the archive ends.
//  2. List the directory. Every file that the head refers to was created by now.
//  3. Open the log files.
//  4. Open the base backups.
// The archiver removes a base backup before the log files that follow it. So if step 4 finds a base
// backup, step 3 has found those log files.
bool Archive::load() {
  head_ = {};
  head_damage_.reset();
  bases_.clear();
  logs_.clear();
  gaps_.clear();
  held_.clear();
  StoredHead stored;
  try {
    stored = read_stored_head(*disk_, dir_);
    head_ = stored.head;
  } catch (const Damage& error) {
    head_damage_ = error;
    head_.last = head_.log = Index(kUnknownEnd);
    head_.complete_ms = kUnknownEnd;
  }
  const ArchiveFiles files = list_archive(*disk_, dir_);
  bool has_all = files.bases.empty() || files.bases.front().index <= head_.last;
  has_log_in_head_ = stored.log.has_value();
  has_all = load_logs(files.logs, std::move(stored.log)) && has_all;
  for (const BaseFile& base : files.bases) {
    if (base.index > head_.last) break;
    if (base.index < head_.oldest_base) continue;
    const auto opened = open_if_present(base.path);
    has_all = has_all && opened;
    if (!opened) continue;
    if (!bucket::is_url(dir_) && bases_.size() < kBasesHeldMax / archives_)
      held_[base.path] = opened;
    bases_.push_back({base.index, head_.offsets.unix_ms(base.time_ms), base.path});
  }
  return has_all;
}

// Fills `logs_`, and returns false if a file has been removed meanwhile. `newest` is the content of
// the newest log file, if that is stored inside the head file.
//
// After a crash of the archiver, a bucket may have two files with the same first index. The one
// that sorts last is longer, and is used. If the head was set back to an older version, a file may
// also lie within an earlier one, and is then skipped. To save requests, a file in a bucket is not
// opened if the indexes in the file names show that it directly follows the previous file.
bool Archive::load_logs(std::vector<LogFile> files, std::optional<std::string> newest) {
  std::erase_if(files, [this](const LogFile& file) { return file.first > head_.log; });
  if (newest && head_.log) {
    files.push_back({head_.log, archive_head_path(dir_)});
    held_[files.back().path] = std::make_shared<BytesFile>(std::move(*newest));
  }
  bool has_all = true;
  for (auto file = files.begin(); file != files.end(); ++file) {
    if (std::next(file) != files.end() && std::next(file)->first == file->first) continue;
    if (file->last && !logs_.empty() && file->last <= logs_.back().file.last) continue;
    if (bucket::is_url(dir_) && !logs_.empty() && logs_.back().file.last == file->first.prev()) {
      add_log(*file, nullptr);
      continue;
    }
    const auto opened = open_if_present(file->path);
    has_all = has_all && opened;
    if (!opened) continue;
    if (!bucket::is_url(dir_) && logs_.size() < kLogsHeldMax / archives_)
      held_[file->path] = opened;
    add_log(*file, opened.get());
  }
  return has_all;
}

std::shared_ptr<storage::File> Archive::open_if_present(const std::string& path) const {
  if (const auto held = held_.find(path); held != held_.end()) return held->second;
  auto opened = disk_->open(path, storage::OpenMode::kRead);
  if (!opened && opened.error().kind == storage::IoError::Kind::kNotFound) return nullptr;
  std::shared_ptr<storage::File> file = or_throw(std::move(opened));
  return bucket::is_url(path) && !file->size() ? nullptr : file;
}

std::shared_ptr<storage::File> Archive::open(const std::string& path) const {
  if (auto file = open_if_present(path)) return file;
  throw bucket::Removed(path);
}

// Corrects end times that came from a wrong clock. The archive records an end time for each
// gap-free run of entries. An end time is wrong if it is in the future, or after the start of the
// next run. It is then replaced with the time of the run's last entry.
void Archive::correct_ends(std::uint64_t now_ms) {
  const auto is_after = [](std::uint64_t ms, std::uint64_t other_ms) {
    return ms > other_ms && ms - other_ms > kClockErrorMaxMs;
  };
  const std::uint64_t last_ms = head_.offsets.unix_ms(head_.last_ms);
  complete_ms_ = head_.offsets.unix_ms(head_.complete_ms);
  if (!head_damage_ && is_after(complete_ms_, now_ms)) complete_ms_ = last_ms;
  for (ArchiveLogHeader& gap : gaps_) {
    gap.previous_ms = head_.offsets.unix_ms(gap.previous_ms);
    const auto next = std::ranges::lower_bound(bases_, gap.first.prev(), {}, &BaseFile::index);
    if (!is_after(gap.previous_ms, next == bases_.end() ? complete_ms_ : next->time_ms)) continue;
    gap.previous_ms = head_.last < gap.first ? last_ms : 0;
    if (head_.last < gap.first) continue;
    try {
      const auto first_of = [](const Log& log) { return log.file.first; };
      const std::string& path = std::ranges::find(logs_, gap.first, first_of)->file.path;
      gap.previous_ms = head_.offsets.unix_ms(
          read_archive_block(*open(path), path, kArchiveLogHeaderBytes, head_.cluster).before_ms);
    } catch (const Damage&) {  // NOLINT(bugprone-empty-catch): read_log() reports it
    }
  }
}

void Archive::add_log(const LogFile& file, storage::File* opened) {
  Index previous = file.first.prev();
  try {
    const ArchiveLogHeader header =
        opened == nullptr ? ArchiveLogHeader() : read_archive_log_header(*opened, file.path);
    if (head_.cluster == 0) head_.cluster = header.cluster;
    if (header.cluster == head_.cluster && header.first == file.first && header.follows_gap()) {
      previous = header.previous;
      gaps_.push_back(header);
    }
  } catch (const Damage&) {  // NOLINT(bugprone-empty-catch): read_log() reports it
  }
  if (!logs_.empty()) logs_.back().last = previous;
  logs_.push_back({file, head_.last});
}

ArchiveSpan Archive::span_of(const BaseFile& base) const {
  const auto gap = std::ranges::upper_bound(gaps_, base.index.next(), {}, &ArchiveLogHeader::first);
  const bool is_last = gap == gaps_.end();
  const Index last = is_last ? head_.last : gap->previous;
  const std::uint64_t until_ms = is_last ? complete_ms_ : gap->previous_ms;
  return {base, std::max(last, base.index), std::max(until_ms, base.time_ms + 1)};
}

std::vector<ArchiveSpan> Archive::spans() const {
  std::vector<ArchiveSpan> all;
  for (const BaseFile& base : bases_) {
    if (all.empty() || base.index > all.back().last) all.push_back(span_of(base));
  }
  return all;
}

bool Archive::contains(const Moment& moment) const {
  return std::ranges::any_of(bases_,
                             [&](const BaseFile& base) { return span_of(base).contains(moment); });
}

std::string Archive::describe() const {
  std::string text;
  for (const ArchiveSpan& span : spans()) {
    const auto limit = [](std::uint64_t time_ms, Index last) {
      return fmt::format("{} (--until {})", local_time_text(time_ms), last.next().value());
    };
    const bool has_end = span.last.value() != kUnknownEnd;
    text +=
        fmt::format("can restore from {} to {}\n", limit(span.base.time_ms + 1, span.base.index),
                    has_end ? limit(span.until_ms, span.last) : "an unknown end");
  }
  return text + describe_gaps();
}

std::string Archive::describe_as_part() const {
  std::string text;
  for (const ArchiveSpan& span : spans()) {
    text += fmt::format("has the states after the entries {} to {}\n", span.base.index.value(),
                        span.last.value());
  }
  return text + describe_gaps();
}

std::string Archive::describe_gaps() const {
  std::string text;
  if (bases_.empty()) text += "can't restore anything yet: the first base backup is not complete\n";
  for (const ArchiveLogHeader& gap : gaps_) {
    if (gap.previous) text += "gap: " + describe_gap(gap) + "\n";
  }
  return text;
}

void Archive::read(Index first, const EntryVisitor& visit, const DamageVisitor& damaged) const {
  // Report damage if the entries between the oldest base backup and the oldest log file are
  // missing.
  const Index first_in_files = logs_.empty() ? head_.last.next() : logs_.front().file.first;
  const bool begins_after_gap = !gaps_.empty() && gaps_.front().first == first_in_files;
  const Index last_removed = begins_after_gap ? gaps_.front().previous : first_in_files.prev();
  if (!bases_.empty()) {
    const Index needed = std::max(first, bases_.front().index.next());
    if (needed <= last_removed) {
      damaged(Damage(fmt::format("{} lacks the log file with entry {}.", dir_, needed.value())));
    }
  }
  for (const Log& log : logs_) {
    try {
      if (first <= log.last && !read_log(log, first, visit)) return;
    } catch (const Damage& error) {
      // An overtaken archiver may upload a log file again after it was pruned. The entries between
      // that file and the next one are then missing, but no restore needs them.
      if (log.last <= head_.oldest_base) continue;
      damaged(head_damage_ && &log == &logs_.back() ? *head_damage_ : error);
    } catch (const bucket::Removed&) {
      // A removed file is no error if all its entries precede the oldest base backup. No restore
      // needs such files, and the archiver removes them gradually.
      if (bases_.empty() || log.last > bases_.front().index) throw;
    }
  }
}

bool Archive::read_log(const Log& log, Index first, const EntryVisitor& visit) const {
  const std::string& path = log.file.path;
  const bool goes_on =
      last_read_.file && last_read_.log == log.file.first && last_read_.first <= first;
  const auto file = goes_on ? last_read_.file : open(path);
  if (!goes_on) {
    const ArchiveLogHeader header = read_archive_log_header(*file, path);
    if (header.cluster != head_.cluster || header.first != log.file.first) {
      throw Damage(path, 0, "the file has another name or another archive");
    }
  }
  std::uint64_t offset = goes_on ? last_read_.offset : kArchiveLogHeaderBytes;
  for (Index next = goes_on ? last_read_.first : log.file.first; next <= log.last;) {
    last_read_ = {log.file.first, next, offset, file};
    const ArchiveBlock block = read_archive_block(*file, path, offset, head_.cluster);
    const auto misplaced = [&] { return Damage(path, offset, "a block has the wrong entries"); };
    if (block.first != next) throw misplaced();
    const Index end = std::min(next.plus(block.count), log.last.next());
    if (end > first) {
      const std::string entries = read_archive_entries(*file, path, offset, block);
      Reader in(entries);
      for (std::uint64_t time_ms = block.before_ms; next < end; ++next) {
        const auto entry = replica::get_entry_view(in);
        if (!entry) throw misplaced();
        time_ms = cluster_time_after(*entry, time_ms);
        if (next >= first && !visit({next, head_.offsets.unix_ms(time_ms), *entry})) return false;
      }
    }
    next = end;
    offset += kArchiveBlockHeadBytes + block.stored_bytes;
  }
  return true;
}

void Archive::check_base(const BaseFile& base, const raft::SnapshotMeta& meta,
                         std::uint64_t cluster_ms) const {
  const std::uint64_t time_ms = head_.offsets.unix_ms(cluster_ms);
  const bool is_of_cluster = head_.cluster == 0 || meta.membership.cluster == head_.cluster;
  if (is_of_cluster && meta.last.index == base.index && time_ms == base.time_ms) return;
  throw Damage(base.path, 0, "the file has another name or another archive");
}

std::string describe_gap(const ArchiveLogHeader& header) {
  return fmt::format(
      "the entries {} to {} are missing, after {}", header.previous.next().value(),
      header.first.prev().value(),
      header.previous_ms == 0 ? "the start of the archive" : local_time_text(header.previous_ms));
}

}  // namespace holdfast::tools
