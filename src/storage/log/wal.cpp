#include "storage/log/wal.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <future>
#include <tuple>
#include <utility>

#include "base/check.hpp"
#include "raft/log.hpp"
#include "storage/disk/temporary_file.hpp"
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

// Chores per sync() if they can't wait; more would delay the group too long.
constexpr std::size_t kUrgentChores = 4;
// The log counts as idle from this call of sync() without batches on. A busy log gets a single
// such call between two groups now and then.
constexpr std::uint64_t kSyncsUntilIdle = 2;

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
    log_.logged_commit = state.committed();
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

IoResult<void> write_group(File& file, std::uint64_t offset, SplicedText& group) {
  return group.has_pieces() ? file.write_parts_at(offset, group.parts_from(0))
                            : file.write_at(offset, group.text());
}

StorageError lost_end(const std::string& dir, Index last, Index committed) {
  return {StorageError::Kind::kDamaged,
          fmt::format("Acknowledged writes are lost: {} ends with entry {}, but had entry {} when "
                      "the node was stopped, which no crash can cause. If no other node or copy "
                      "has them, accept the loss by deleting {}/committed.",
                      log_dir(dir), last.value(), committed.value(), dir)};
}

}  // namespace

std::expected<Wal::Opened, StorageError> Wal::open(Disk& disk, const std::string& dir,
                                                   WalOptions options, const EntryVisitor& visit) {
  Collector collector(options.memory_bytes, visit);
  const auto end = read_log(disk, dir, collector, options.identity);
  if (!end) return std::unexpected(end.error());
  if (const Index last = end->state.summary().next.prev(); last < options.reaches)
    return std::unexpected(lost_end(dir, last, options.reaches));
  std::vector<std::string> notes;
  auto file = repair_log(disk, dir, *end, notes);
  if (!file) return std::unexpected(file.error());

  Wal wal(disk, dir, std::move(options), std::move(*file), *end);
  if (end->has_records && (!end->marked || end->rest_end != 0)) wal.mark();
  return Opened{std::move(wal), collector.take(end->state), std::move(notes)};
}

Wal::Wal(Disk& disk, const std::string& dir, WalOptions options, std::unique_ptr<File> file,
         const LogEnd& end)
    : disk_(&disk),
      dir_(log_dir(dir)),
      options_(std::move(options)),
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
      reserve_(disk, dir, options_.reserve_bytes),
      spares_(disk, dir_, options_.reuses_segments ? page_end(options_.segment_bytes) : 0,
              2 * full_reserve_size(disk, dir, options_.reserve_bytes), options_.identity.node) {}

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
  auto applied = state_.apply(batch.first, batch.entries);
  if (applied) applied = state_.commit(batch.committed);
  CHECK_MSG(applied, applied.error());
  if (batch.first_needed > first_needed_) spares_.log_is_compacted();
  first_needed_ = std::max(first_needed_, batch.first_needed);
  queued_.push_back(std::move(batch));
  return {};
}

IoResult<void> Wal::sync() {
  if (failure_) return std::unexpected(*failure_);
  if (queued_.empty() || needs_sync()) {
    if (auto found = check_files(); !found) return found;
  }
  if (queued_.empty() && !needs_sync()) spares_.check_idleness();
  if (queued_.empty()) ++idle_syncs_;
  encode_queued();
  if (auto done = do_chores(chores_allowed()); !done) return done;
  if (queued_.empty()) check_space();
  auto written = write_queued();
  const auto lacks_space = [&] {
    const bool lacks_descriptor = !written && written.error().kind == IoError::Kind::kNoDescriptor;
    return !written && !failure_ && !lacks_descriptor && room_ != DiskRoom::kLost;
  };
  if (lacks_space() && count_unneeded() > 0) {
    if (auto done = drop_unneeded(kUrgentChores); !done) return done;
    written = write_queued();
  }
  if (lacks_space() && spares_.clear()) written = write_queued();
  while (lacks_space() &&
         reserve_.take(std::max<std::uint64_t>(group_.size(), reserve_.segment_bytes()))) {
    written = write_queued();
  }
  if (failure_ || room_ == DiskRoom::kLost) return written;
  if (written) queued_.clear();
  CHECK(!written || written_ == state_.summary());
  const auto reserved = written ? reserve_.make() : written;
  room_ = !written ? DiskRoom::kNone : reserved ? DiskRoom::kEnough : DiskRoom::kReserve;
  shortage_ = reserved ? std::string() : reserved.error().message();
  return written;
}

bool Wal::needs_sync() const {
  return failure_ || room_ != DiskRoom::kEnough || unsealed_ || count_unneeded() > 0 ||
         spares_.has_surplus();
}

// Returns how many chores may precede the encoded group. Each takes one sync.
std::size_t Wal::chores_allowed() const {
  const bool has_gap = segments_.front().sequence <= last_missing_;
  // With large groups, segments would begin faster than single chores remove them.
  if (room_ != DiskRoom::kEnough || has_gap || is_large_group()) return kUrgentChores;
  const bool is_idle = idle_syncs_ >= kSyncsUntilIdle;
  if (group_.empty()) return is_idle ? 1 : 0;
  // A group that ends an idle time may have waited for a chore already.
  return is_idle || unsealed_ || !fits(group_.size()) || is_last_group() ? 0 : 1;
}

IoResult<void> Wal::do_chores(std::size_t count) {
  if (count > 0 && unsealed_ && group_.empty()) {
    --count;
    // On a full disk, the other chores may make room for the seal.
    if (auto done = seal_previous(); failure_) return done;
  }
  if (count > 0 && spares_.has_surplus()) {
    --count;
    spares_.shrink();
  }
  return drop_unneeded(count);
}

void Wal::check_space() {
  spares_.check_space();
  reserve_.check();
}

IoResult<void> Wal::check_files() {
  if (!options_.check_folder) return {};
  std::string loss = find_loss();
  if (loss.empty()) {
    if (room_ == DiskRoom::kLost) room_ = DiskRoom::kNone;  // until the next write has succeeded
    return {};
  }
  room_ = DiskRoom::kLost;
  shortage_ = std::move(loss);
  return std::unexpected(IoError{IoError::Kind::kNotFound, dir_, "write", shortage_});
}

// Returns why a restart would lack something that this log has made durable; otherwise nothing.
// A disk that fails to answer proves no loss.
std::string Wal::find_loss() {
  const auto snapshot = options_.check_folder();
  if (!snapshot) return snapshot.error();
  const std::string path = segment_path(sequence_);
  if (!file_->is_at(path)) return path + " was deleted, moved or replaced";
  if (file_->size().value_or(file_bytes_) < file_bytes_) return path + " was cut short";
  const auto names = disk_->list(dir_);
  if (!names) return {};
  const auto missing = std::find_if(segments_.rbegin(), segments_.rend(), [&](const auto& segment) {
    return !std::ranges::binary_search(*names, segment_name(segment.sequence));
  });
  if (missing == segments_.rbegin()) return path + " is missing";
  const Index first =
      std::max({std::prev(missing)->next, state_.base().index.next(), first_needed_});
  const bool is_whole = missing == segments_.rend();
  if (snapshot->next() < first) {
    return is_whole ? "the newest snapshot in " + parent_dir(dir_) + " is missing"
                    : segment_path(missing->sequence) + " is missing";
  }
  // The segments before a gap must go too, or a start would refuse the log.
  if (!is_whole) last_missing_ = missing->sequence;
  return {};
}

std::string Wal::segment_path(std::uint64_t sequence) const {
  return dir_ + "/" + segment_name(sequence);
}

// REQUIRES: the queued batches are encoded.
IoResult<void> Wal::write_queued() {
  if (group_.empty()) return {};
  if (auto done = seal_previous(); !done) return done;
  const std::uint64_t group_bytes = group_.size();
  const bool is_last = is_last_group();
  if (is_last || !fits(group_bytes)) {
    if (auto found = check_files(); !found) return found;
  }
  if (!fits(group_bytes)) {
    if (auto done = roll(group_bytes); !done) return done;
    encode_queued();
    if (auto done = seal_previous(); !done) return done;
  }
  if (auto done = write_group_with_zeros(); !done) return done;
  end_ += group_bytes;
  written_ = state_.summary();
  largest_group_ = std::max(largest_group_, group_bytes);
  idle_syncs_ = 0;
  spares_.log_grew(group_bytes);
  queued_.clear();
  if (is_last) {
    // Without space for the next segment, the group is durable all the same.
    const auto rolled = roll(group_bytes);
    return failure_ || room_ == DiskRoom::kLost ? rolled : IoResult<void>();
  }
  if (auto done = file_->sync(); !done) return fail(done.error());
  synced_ = end_;
  return {};
}

// Writes the encoded group at the end of the log, without a sync. Afterwards, the group is empty if
// it was written, and otherwise unchanged.
IoResult<void> Wal::write_group_with_zeros() {
  CHECK(!failure_ && !unsealed_ && fits(group_.size()));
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
  if (!written) {
    text.resize(text_bytes);
    return fail_unless_passing(written.error());
  }
  written_to_ = std::max(written_to_, end_ + group_.size());
  group_.clear();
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
  std::ignore = seal_previous();  // on a full disk, the next start writes the seal
  mark();
  if (failure_) return std::unexpected(*failure_);
  if (auto done = file_->sync(); !done) return fail(done.error());
  spares_.clear();
  return {};
}

bool Wal::fits(std::uint64_t group_bytes) const {
  return end_ + group_bytes + kTrailerBytes <= file_bytes_;
}

bool Wal::is_large_group() const {
  return group_.size() > options_.segment_bytes / 4;
}

// Whether the segment should end with the encoded group, because the next one may not fit.
bool Wal::is_last_group() const {
  const std::uint64_t bytes = group_.size();
  const bool is_first = end_ == kHeaderBytes;  // it waits for the seal already
  if (is_first || !fits(bytes) || is_large_group() || room_ != DiskRoom::kEnough) return false;
  const std::uint64_t next_bytes = std::max(bytes, std::min(largest_group_, file_bytes_ / 8));
  // The seed differs between nodes and between segments. So nodes with the same entries end their
  // segments at different ones, and a majority commits without waiting for that.
  const std::uint64_t margin = file_bytes_ / 128 + seed_ % (file_bytes_ / 32 + 1);
  return !fits(bytes + next_bytes + margin);
}

// Encodes all queued batches for the current end of the log. After kNoSpace, the next call produces
// the same bytes, perhaps followed by more. So a part that was written before is overwritten with
// the same bytes.
void Wal::encode_queued() {
  group_.clear();
  RecordWriter writer(group_, seed_, end_, synced_);
  for (const auto& batch : queued_) {
    // The term comes first, because no entry may have a higher term than the node (see LogState).
    // A crash may keep only that record, so it must not commit entries that the batch replaces.
    const bool changes_log = batch.reset || !batch.entries.empty();
    if (batch.hard_state)
      writer.hard_state(*batch.hard_state, changes_log ? Index() : batch.committed);
    if (batch.reset) writer.reset(*batch.reset);
    writer.entries(batch.first, batch.entries, batch.committed);
  }
}

// Syncs the current segment, creates a new one with space for `group_bytes`, and continues there.
// After kNoSpace the current segment is durable and stays in use, and the next attempt replaces the
// incomplete new one. REQUIRES: the segment before the current one is sealed.
IoResult<void> Wal::roll(std::uint64_t group_bytes) {
  check_space();
  // The header of the new segment says where this one ends, so all records must be durable before
  // that segment gets its name. Until then a start ignores it, so both syncs may run at once.
  const auto launch =
      file_->allows_threads() ? std::launch::async | std::launch::deferred : std::launch::deferred;
  auto drafting =
      std::async(launch, [&] { return draft_segment(kHeaderBytes + group_bytes + kTrailerBytes); });
  const auto synced = file_->sync();
  const auto draft = drafting.get();
  if (!synced) return fail(synced.error());
  synced_ = end_;
  if (!draft) return fail_unless_passing(draft.error());
  return continue_in(*draft);
}

// Runs beside the sync of `file_`, perhaps on another thread.
IoResult<Wal::Draft> Wal::draft_segment(std::uint64_t bytes_min) {
  SegmentHeader header{.identity = options_.identity,
                       .sequence = sequence_ + 1,
                       .file_bytes = spares_.file_bytes(),
                       .previous_end = end_,
                       .start = written_};
  if (bytes_min <= header.file_bytes) {
    std::string first_page = encode(header);
    first_page.resize(page_end(kHeaderBytes));
    auto reused = spares_.reuse(first_page);
    if (!reused) return std::unexpected(reused.error());
    if (*reused) return Draft{std::move(**reused), header.file_bytes, true};
  }
  // On a nearly full disk, a large segment would take the space that a snapshot needs.
  const auto bytes_max =
      std::min(options_.segment_bytes,
               std::max(disk_->space(dir_).available() / 8, reserve_.segment_bytes()));
  header.file_bytes = page_end(std::max(bytes_max, bytes_min));
  std::string path = segment_path(header.sequence) + std::string(kTemporarySuffix);
  const auto created = write_temporary(*disk_, path, encode(header), header.file_bytes);
  if (!created) return std::unexpected(created.error());
  return Draft{std::move(path), header.file_bytes, false};
}

// Gives the draft its name, and makes it the current segment.
IoResult<void> Wal::continue_in(const Draft& draft) {
  CHECK(synced_ == end_ && !unsealed_);
  // Even after an error the draft may have its name, and a start would then ignore further records
  // in the current segment. So that segment keeps space only for its seal.
  file_bytes_ = end_ + kRecordHeadBytes;
  const std::string path = segment_path(sequence_ + 1);
  if (auto named = rename_durably(*disk_, draft.path, path); !named) {
    std::ignore = disk_->remove(draft.path);
    // A snapshot on a full disk may have removed the spare file for its space.
    if (draft.is_reused && named.error().kind == IoError::Kind::kNotFound && check_files())
      named.error().kind = IoError::Kind::kNoSpace;
    return fail_unless_passing(named.error());
  }
  auto file = disk_->open(path, OpenMode::kWrite);
  if (!file) return fail_unless_passing(file.error());
  unsealed_ = Unsealed{std::exchange(file_, std::move(*file)), end_};
  file_bytes_ = draft.file_bytes;
  is_reused_ = draft.is_reused;
  largest_group_ = 0;
  segments_.push_back({++sequence_, written_.next});
  seed_ = segment_seed(options_.identity, sequence_);
  end_ = synced_ = written_to_ = kHeaderBytes;
  return {};
}

// The seal says that the current segment exists, so that a start notices if it is missing. The seal
// must be durable before any record is written to that segment.
IoResult<void> Wal::seal_previous() {
  if (!unsealed_) return {};
  const auto& [file, end] = *unsealed_;
  std::string seal;
  RecordWriter(seal, segment_seed(options_.identity, sequence_ - 1), end, end).seal();
  if (auto done = file->write_at(end, seal); !done) return fail_unless_passing(done.error());
  if (auto done = file->sync(); !done) return fail(done.error());
  unsealed_.reset();
  return {};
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
    if (segments_[i].next < first_needed_ || segments_[i - 1].sequence <= last_missing_)
      unneeded = i;
  }
  return unneeded;
}

// Each removal is durable before the next one, from the oldest segment on, so that a power loss
// never leaves a gap in the log.
IoResult<void> Wal::drop_unneeded(std::size_t count_max) {
  for (auto count = std::min(count_unneeded(), count_max); count > 0; --count) {
    CHECK(segments_.front().sequence < sequence_);
    const auto path = segment_path(segments_.front().sequence);
    if (const auto removed = spares_.retire(path); !removed) {
      // On some file systems, such as btrfs, a removal needs space. The next call tries it again.
      if (removed.error().is_shortage()) return {};
      return fail_unless_passing(removed.error());
    }
    segments_.pop_front();
    if (segments_.size() == 1) unsealed_.reset();
  }
  return {};
}

std::unexpected<IoError> Wal::fail(const IoError& error) {
  failure_ = error;
  return std::unexpected(error);
}

std::unexpected<IoError> Wal::fail_unless_passing(const IoError& error) {
  const bool is_lost = error.kind == IoError::Kind::kNotFound && !check_files();
  if (is_lost || error.is_shortage()) return std::unexpected(error);
  return fail(error);
}

}  // namespace holdfast::storage
