#include "storage/log/wal.hpp"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/check.hpp"
#include "base/planted.hpp"
#include "raft/log.hpp"
#include "storage/log/recovery.hpp"

namespace holdfast::storage {
namespace {

constexpr std::size_t kBufferBytesKept = 1 << 20;  // a larger buffer is freed after its group

// In a new file, a small group is now and then written together with this many zeros, which the
// next groups overwrite. In space that is only reserved, every sync must also make durable which
// part has been written: this takes a second write to the disk. For large groups, writing zeros
// would cost more than it saves.
constexpr std::uint64_t kZerosAhead = 512 << 10;
constexpr std::size_t kSmallGroup = 64 << 10;

constexpr std::size_t kDropsAtOnce = 4;  // segments per sync(); more would delay the next group

// Collects the entries that are in the log after all its records. Only the last `bytes_max` bytes
// of them stay in memory.
class Collector final : public LogVisitor {
 public:
  Collector(std::size_t bytes_max, const Wal::EntryVisitor& visit)
      : bytes_max_(bytes_max), visit_(visit) {}

  void segment(const std::string&, const SegmentHeader& header) override {
    if (!std::exchange(begun_, true)) begin_after(header.start.next.prev());
  }
  void record(ScannedRecord record) override {
    if (const auto* reset = std::get_if<ResetRecord>(&record.content))
      begin_after(reset->last.index);
    auto* replacing = std::get_if<EntriesRecord>(&record.content);
    if (replacing == nullptr) return;
    truncate_after(replacing->first.prev());
    for (raft::Entry& entry : replacing->entries) {
      if (visit_) visit_(entry);
      bytes_ += raft::Log::cost(entry);
      tail_.push_back(std::move(entry));
    }
    while (bytes_ > bytes_max_) evict_oldest();
  }
  raft::Restored take(const LogState& state) {
    log_.hard_state = state.summary().hard_state;
    log_.base = state.base();
    std::ranges::move(tail_, std::back_inserter(log_.entries));
    return std::move(log_);
  }

 private:
  void begin_after(Index base) {
    log_ = {};
    log_.base.index = base;
    tail_.clear();
    bytes_ = 0;
  }
  void truncate_after(Index last) {
    if (last <= log_.base.index) return begin_after(last);
    while (!tail_.empty() && log_.first_in_memory().plus(tail_.size()) > last.next()) {
      bytes_ -= raft::Log::cost(tail_.back());
      tail_.pop_back();
    }
    if (last >= log_.first_in_memory()) return;
    const auto group =
        std::ranges::find_if(log_.on_disk, [&](const auto& g) { return g.last.index >= last; });
    group->last.index = last;
    log_.on_disk.erase(group + 1, log_.on_disk.end());
    std::erase_if(log_.memberships_on_disk, [&](const auto& entry) { return entry.first > last; });
  }
  void evict_oldest() {
    const raft::Entry& entry = tail_.front();
    const Index index = log_.first_in_memory();
    auto& groups = log_.on_disk;
    const bool fits = !groups.empty() && groups.back().last.term == entry.term &&
                      groups.back().bytes < raft::EntriesOnDisk::kBytesMax;
    if (!fits) groups.emplace_back();
    groups.back().last = {index, entry.term};
    groups.back().bytes += raft::Log::cost(entry);
    bytes_ -= raft::Log::cost(entry);
    if (entry.kind == raft::EntryKind::kMembership) log_.memberships_on_disk.emplace(index, entry);
    tail_.pop_front();
  }

  const std::size_t bytes_max_;
  const Wal::EntryVisitor& visit_;
  bool begun_ = false;
  raft::Restored log_;            // without the entries of tail_
  std::deque<raft::Entry> tail_;  // the entries from log_.first_in_memory() on
  std::size_t bytes_ = 0;         // of tail_
};

IoResult<void> sync_group(File& file) {
  if (planted(Bug::kSyncSkipped)) return {};
  auto done = file.sync();
  if (!done && planted(Bug::kFailedSyncIgnored)) done = file.sync();
  return done;
}

IoResult<void> write_group(File& file, std::uint64_t offset, SplicedText& group) {
  return group.has_pieces() ? file.write_parts_at(offset, group.parts_from(0))
                            : file.write_at(offset, group.text());
}

}  // namespace

std::expected<Wal::Opened, StorageError> Wal::open(Disk& disk, const std::string& dir,
                                                   WalOptions options, const EntryVisitor& visit) {
  Collector collector(options.memory_bytes, visit);
  const auto end = read_log(disk, dir, collector, options.identity);
  if (!end) return std::unexpected(end.error());
  std::vector<std::string> notes;
  auto file = repair_log(disk, dir, *end, notes);
  if (!file) return std::unexpected(file.error());

  Wal wal(disk, dir, options, std::move(*file), *end);
  if (end->has_records && (!end->marked || end->rest_end != 0)) wal.mark();
  return Opened{std::move(wal), collector.take(end->state), std::move(notes)};
}

Wal::Wal(Disk& disk, const std::string& dir, WalOptions options, std::unique_ptr<File> file,
         const LogEnd& end)
    : disk_(&disk),
      dir_(log_dir(dir)),
      options_(options),
      file_(std::move(file)),
      sequence_(end.header.sequence),
      file_bytes_(end.header.file_bytes),
      seed_(segment_seed(end.header.identity, end.header.sequence)),
      end_(end.offset),
      // If the last record is a mark, it may not be durable itself, but all records before it are.
      synced_(end.marked && end.rest_end == 0 ? end.proven : end.offset),
      written_to_(std::max(end.offset, end.rest_end)),
      segments_(end.segments.begin(), end.segments.end()),
      state_(end.state),
      written_(end.state.summary()),
      reserve_(disk, dir, options.reserve_bytes),
      spares_(disk, dir_, options.reuses_segments ? page_end(options.segment_bytes) : 0,
              2 * std::min(options.reserve_bytes, disk.space(dir).size / 16)) {}

IoResult<void> Wal::append(raft::Persist batch) {
  if (failure_) return std::unexpected(*failure_);
  if (batch.hard_state) {
    const auto applied = state_.apply(*batch.hard_state);
    CHECK_MSG(applied, applied.error());
  }
  if (batch.reset) {
    const auto applied = state_.reset(*batch.reset);
    CHECK_MSG(applied, applied.error());
  }
  const auto applied = state_.apply(batch.first, batch.entries);
  CHECK_MSG(applied, applied.error());
  if (batch.first_needed > first_needed_) spares_.log_is_compacted();
  first_needed_ = std::max(first_needed_, batch.first_needed);
  queued_.push_back(std::move(batch));
  return {};
}

IoResult<void> Wal::sync() {
  if (failure_) return std::unexpected(*failure_);
  if (queued_.empty() && !needs_sync()) spares_.check_idleness();
  spares_.shrink();
  if (auto done = drop_unneeded(); !done) return done;
  if (queued_.empty()) check_space();
  auto written = write_queued();
  if (!written && !failure_ && spares_.clear()) written = write_queued();
  while (!written && !failure_ &&
         reserve_.take(std::max<std::uint64_t>(group_.size(), reserve_.segment_bytes()))) {
    written = write_queued();
  }
  if (failure_) return written;
  if (written) queued_.clear();
  const auto reserved = written ? reserve_.make() : written;
  room_ = !written ? DiskRoom::kNone : reserved ? DiskRoom::kEnough : DiskRoom::kReserve;
  shortage_ = reserved ? std::string() : reserved.error().message();
  return written;
}

bool Wal::needs_sync() const {
  return failure_ || room_ != DiskRoom::kEnough || count_unneeded() > 0 || spares_.has_surplus();
}

void Wal::check_space() {
  spares_.check_space();
  reserve_.check();
}

IoResult<void> Wal::write_queued() {
  encode_queued();
  if (group_.empty()) return {};
  if (!fits(group_.size())) {
    if (auto done = roll(group_.size()); !done) return done;
    encode_queued();
  }
  const auto group_end = end_ + group_.size();
  std::string& text = group_.text();
  const std::size_t text_bytes = text.size();
  text.append(zeros_after_group(), '\0');
  auto written = write_group(*file_, end_, group_);
  if (!written && written.error().kind == IoError::Kind::kNoSpace &&
      group_end < end_ + group_.size()) {
    // On a file system that never overwrites data in place, there may be enough space for the group
    // without the zeros.
    text.resize(text_bytes);
    written = write_group(*file_, end_, group_);
  }
  if (!written) return fail_unless_full(written.error());
  if (auto done = sync_group(*file_); !done) return fail(done.error());
  written_to_ = std::max(written_to_, end_ + group_.size());
  spares_.log_grew(group_end - end_);
  end_ = group_end;
  synced_ = end_;
  written_ = state_.summary();
  if (text.capacity() > kBufferBytesKept) std::string().swap(text);
  return {};
}

std::uint64_t Wal::zeros_after_group() const {
  const std::uint64_t group_end = end_ + group_.size();
  if (is_reused_) {
    // The kernel would have to read a page that is written only in part. These zeros also tell a
    // reader that the old contents after them are no torn group.
    const std::uint64_t zeros_end = page_end(group_end + kTrailerBytes);
    return zeros_end > written_to_ ? zeros_end - group_end : 0;
  }
  if (group_end <= written_to_ || group_.size() > kSmallGroup) return 0;
  return std::min(kZerosAhead, file_bytes_ - group_end);
}

IoResult<void> Wal::close() {
  if (auto done = sync(); !done) return done;
  mark();
  if (failure_) return std::unexpected(*failure_);
  if (auto done = file_->sync(); !done) return fail(done.error());
  spares_.clear();
  return {};
}

bool Wal::fits(std::uint64_t group_bytes) const {
  return end_ + group_bytes + kTrailerBytes <= file_bytes_;
}

// Encodes all queued batches for the current end of the log. After kNoSpace, the next call produces
// the same bytes, perhaps followed by more. So a part that was written before is overwritten with
// the same bytes.
void Wal::encode_queued() {
  group_.clear();
  RecordWriter writer(group_, seed_, end_, synced_);
  for (const auto& batch : queued_) {
    // The term comes first, because no entry may have a higher term than the node (see LogState).
    if (batch.hard_state) writer.hard_state(*batch.hard_state);
    if (batch.reset) writer.reset(*batch.reset);
    writer.entries(batch.first, batch.entries);
  }
}

// Creates a new segment with space for the group, and continues there. After kNoSpace the current
// segment stays in use, and the next attempt replaces the incomplete new one.
IoResult<void> Wal::roll(std::uint64_t group_bytes) {
  // The header of the new segment says where this one ends, so all its records must be durable
  // first.
  if (auto done = file_->sync(); !done) return fail(done.error());
  synced_ = end_;

  check_space();
  auto next = make_segment(kHeaderBytes + group_bytes + kTrailerBytes);
  if (!next) return fail_unless_full(next.error());

  // The seal says that the new segment exists, so that a start notices if it is missing. The seal
  // must be durable before any record in the new segment is acknowledged.
  std::string seal;
  RecordWriter(seal, seed_, end_, synced_).seal();
  if (auto done = file_->write_at(end_, seal); !done) return fail_unless_full(done.error());
  if (auto done = file_->sync(); !done) return fail(done.error());

  file_ = std::move(next->file);
  file_bytes_ = next->bytes;
  is_reused_ = next->is_reused;
  segments_.push_back({++sequence_, written_.next});
  seed_ = segment_seed(options_.identity, sequence_);
  end_ = synced_ = written_to_ = kHeaderBytes;
  return {};
}

// Makes the file of the next segment durable, with its header.
IoResult<Wal::NextSegment> Wal::make_segment(std::uint64_t bytes_min) {
  SegmentHeader header{.identity = options_.identity,
                       .sequence = sequence_ + 1,
                       .file_bytes = spares_.file_bytes(),
                       .previous_end = end_,
                       .start = written_};
  const std::string path = dir_ + "/" + segment_name(header.sequence);
  if (bytes_min <= header.file_bytes) {
    std::string first_page = encode(header);
    first_page.resize(page_end(kHeaderBytes));
    auto reused = spares_.reuse_as(path, first_page);
    if (!reused) return std::unexpected(reused.error());
    if (*reused) return NextSegment{std::move(*reused), header.file_bytes, true};
  }
  // On a nearly full disk, a large segment would take the space that a snapshot needs.
  const auto bytes_max = std::min(options_.segment_bytes,
                                  std::max(disk_->space(dir_).free / 8, reserve_.segment_bytes()));
  header.file_bytes = page_end(std::max(bytes_max, bytes_min));
  auto created = create_durably(*disk_, path, encode(header), header.file_bytes);
  if (!created) return std::unexpected(created.error());
  return NextSegment{std::move(*created), header.file_bytes, false};
}

// Does not sync the mark: it becomes durable with the next group, with close(), or when the
// operating system writes it back.
void Wal::mark() {
  const bool is_marked = end_ != synced_ || end_ == kHeaderBytes;
  if (failure_ || !queued_.empty() || is_marked || end_ + kTrailerBytes > file_bytes_) return;
  std::string mark;
  RecordWriter(mark, seed_, end_, synced_).mark();
  if (auto done = file_->write_at(end_, mark); done) {
    end_ += mark.size();
  } else if (done.error().kind != IoError::Kind::kNoSpace) {
    (void)fail(done.error());
  }
}

// Returns how many segments at the front of the log can be removed. A segment is not needed if the
// log had not reached the entry before `first_needed_` when the next segment was created.
//
// That entry itself may be the last one of the newest snapshot. If the log began right after it, a
// start would compare the two terms and refuse to start if they differ. They do differ if the entry
// has replaced another one, and a crash comes before the new one is durable in the log.
std::size_t Wal::count_unneeded() const {
  std::size_t unneeded = 0;
  for (std::size_t i = 1; i < segments_.size(); ++i) {
    if (segments_[i].next < first_needed_) unneeded = i;
  }
  return unneeded;
}

// Each removal is durable before the next one, from the oldest segment on, so that a power loss
// never leaves a gap in the log.
IoResult<void> Wal::drop_unneeded() {
  for (auto count = std::min(count_unneeded(), kDropsAtOnce); count > 0; --count) {
    const auto path = dir_ + "/" + segment_name(segments_.front().sequence);
    if (const auto removed = spares_.retire(path); !removed) {
      // On some file systems, such as btrfs, a removal needs space. The next call tries it again.
      if (removed.error().kind == IoError::Kind::kNoSpace) return {};
      return fail(removed.error());
    }
    segments_.pop_front();
  }
  return {};
}

std::unexpected<IoError> Wal::fail(const IoError& error) {
  failure_ = error;
  return std::unexpected(error);
}

std::unexpected<IoError> Wal::fail_unless_full(const IoError& error) {
  if (error.kind == IoError::Kind::kNoSpace) return std::unexpected(error);
  return fail(error);
}

}  // namespace holdfast::storage
