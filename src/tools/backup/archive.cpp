#include "tools/backup/archive.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace holdfast::tools {

namespace {

constexpr std::uint64_t kUnknownEnd = INT64_MAX;

Failure missing_entries(const std::string& dir, Index first) {
  return damage(fmt::format("{} lacks the log file with entry {}.", dir, first.value()));
}

}  // namespace

// The head is read first. The files that it counts on are older, so the list has them.
Archive::Archive(storage::Disk& disk, std::string dir) : disk_(&disk), dir_(std::move(dir)) {
  try {
    head_ = read_archive_head(disk, dir_);
  } catch (const Failure& error) {
    if (!is_damage(error)) throw;
    head_damage_ = error;
    head_.last = head_.log = Index(kUnknownEnd);
    head_.complete_ms = kUnknownEnd;
  }
  ArchiveFiles files = list_archive(disk, dir_);
  bases_ = std::move(files.bases);
  std::erase_if(bases_, [this](const BaseFile& base) { return base.index > head_.last; });
  for (const LogFile& file : files.logs) {
    if (file.first <= head_.log) add_log(file);
  }
}

void Archive::add_log(const LogFile& file) {
  const auto opened = disk_->open(file.path, storage::OpenMode::kRead);
  if (!opened && opened.error().kind == storage::IoError::Kind::kNotFound) return;  // just pruned
  if (!opened) throw failure_of(opened.error());
  Index previous = file.first.prev();
  try {
    const ArchiveLogHeader header = read_archive_log_header(**opened, file.path);
    if (head_.cluster == 0) head_.cluster = header.cluster;
    if (header.cluster == head_.cluster && header.first == file.first && header.follows_gap()) {
      previous = header.previous;
      gaps_.push_back(header);
    }
  } catch (const Failure& error) {
    // read_log() reports the damage if the file is needed.
    if (!is_damage(error)) throw;
  }
  if (!logs_.empty()) logs_.back().last = previous;
  logs_.push_back({file, head_.last});
}

ArchiveSpan Archive::span_of(const BaseFile& base) const {
  const auto gap = std::ranges::upper_bound(gaps_, base.index.next(), {}, &ArchiveLogHeader::first);
  const bool is_last = gap == gaps_.end();
  const Index last = is_last ? head_.last : gap->previous;
  const std::uint64_t until_ms = is_last ? head_.complete_ms : gap->previous_ms;
  return {base, std::max(last, base.index), std::max(until_ms, base.time_ms + 1)};
}

std::vector<ArchiveSpan> Archive::spans() const {
  std::vector<ArchiveSpan> all;
  for (const BaseFile& base : bases_) {
    if (all.empty() || base.index > all.back().last) all.push_back(span_of(base));
  }
  return all;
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
  if (bases_.empty()) text += "can't restore anything yet: the first base backup is not complete\n";
  for (const ArchiveLogHeader& gap : gaps_) {
    if (gap.previous) text += "gap: " + describe_gap(gap) + "\n";
  }
  return text;
}

void Archive::read(Index first, const EntryVisitor& visit, const DamageVisitor& damaged) const {
  // The oldest base backup may need entries before those of the oldest log file.
  const Index first_in_files = logs_.empty() ? head_.last.next() : logs_.front().file.first;
  const bool begins_after_gap = !gaps_.empty() && gaps_.front().first == first_in_files;
  const Index last_removed = begins_after_gap ? gaps_.front().previous : first_in_files.prev();
  if (!bases_.empty()) {
    const Index needed = std::max(first, bases_.front().index.next());
    if (needed <= last_removed) damaged(missing_entries(dir_, needed));
  }
  for (const Log& log : logs_) {
    try {
      if (first <= log.last && !read_log(log, first, visit)) return;
    } catch (const Failure& error) {
      if (!is_damage(error)) throw;
      damaged(head_damage_ && &log == &logs_.back() ? *head_damage_ : error);
    }
  }
}

bool Archive::read_log(const Log& log, Index first, const EntryVisitor& visit) const {
  const std::string& path = log.file.path;
  const auto file = or_throw(disk_->open(path, storage::OpenMode::kRead));
  const ArchiveLogHeader header = read_archive_log_header(*file, path);
  if (header.cluster != head_.cluster || header.first != log.file.first) {
    throw failure_of(storage::damaged_at(path, 0, "the file has another name or another archive"));
  }
  std::uint64_t offset = kArchiveLogHeaderBytes;
  for (Index next = header.first; next <= log.last;) {
    const ArchiveBlock block = read_archive_block(*file, path, offset, head_.cluster);
    const auto misplaced = [&] {
      return failure_of(storage::damaged_at(path, offset, "a block has the wrong entries"));
    };
    if (block.first != next) throw misplaced();
    const Index end = std::min(next.plus(block.count), log.last.next());
    if (end > first) {
      const std::string entries = read_archive_entries(*file, path, offset, block);
      Reader in(entries);
      for (std::uint64_t time_ms = block.before_ms; next < end; ++next) {
        const auto entry = replica::get_entry_view(in);
        if (!entry) throw misplaced();
        time_ms = cluster_time_after(*entry, time_ms);
        if (next >= first && !visit({next, time_ms, *entry})) return false;
      }
    }
    next = end;
    offset += kArchiveBlockHeadBytes + block.stored_bytes;
  }
  return true;
}

void Archive::check_base(const BaseFile& base, const raft::SnapshotMeta& meta,
                         std::uint64_t time_ms) const {
  const bool is_of_cluster = head_.cluster == 0 || meta.membership.cluster == head_.cluster;
  if (is_of_cluster && meta.last.index == base.index && time_ms == base.time_ms) return;
  throw failure_of(
      storage::damaged_at(base.path, 0, "the file has another name or another archive"));
}

std::string describe_gap(const ArchiveLogHeader& header) {
  return fmt::format("the entries {} to {} are missing, after {}", header.previous.next().value(),
                     header.first.prev().value(), local_time_text(header.previous_ms));
}

}  // namespace holdfast::tools
