#include "storage/snapshot/snapshot_store.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>

#include "base/check.hpp"

namespace holdfast::storage {
namespace {

constexpr std::size_t kSnapshotsKept = 2;
constexpr std::string_view kSuffix = ".snap";
constexpr std::string_view kMaking = "/making.tmp";
constexpr std::string_view kReceiving = "/receiving.tmp";
// These steps take 4 and 34 ms of a disk with 125 MB/s. A received file gets the large ones,
// because no write waits for that node. They are half of the sender's window, so the transfer never
// pauses.
constexpr std::uint64_t kSmallStepBytes = 500'000;
constexpr std::uint64_t kLargeStepBytes = 4 << 20;

// Returns the number for a snapshot that replaces one of the same position. It must be higher,
// because recovery and prune() treat the name that sorts last as the newest. The step is random,
// since another node may replace the same file. It changes the upper 32 bits, in which a backup may
// have a tag.
std::uint64_t number_after(std::uint64_t replaced, std::uint64_t random) {
  constexpr std::uint64_t kStepMin = std::uint64_t{1} << 32;
  return random > replaced ? random : replaced + kStepMin + random % kStepMin;
}

}  // namespace

std::string snapshot_dir(const std::string& dir) {
  return dir + "/snapshot";
}

std::string snapshot_name(raft::Position last, std::uint64_t number) {
  return fmt::format("{:016x}-{:016x}-{:016x}{}", last.index.value(), last.term.value(), number,
                     kSuffix);
}

Index last_entry_of_snapshot(std::string_view name) {
  std::uint64_t index = 0;
  if (name.ends_with(kSuffix)) std::from_chars(name.data(), name.data() + name.size(), index, 16);
  return Index(index);
}

std::expected<SnapshotStore, StorageError> SnapshotStore::open(Disk& disk, const std::string& dir) {
  SnapshotStore store(disk, snapshot_dir(dir));
  if (auto done = store.load(); !done) return std::unexpected(done.error());
  return store;
}

std::expected<void, StorageError> SnapshotStore::load() {
  const auto names = disk_->list(dir_);
  if (!names) {
    if (names.error().kind != IoError::Kind::kNotFound) return std::unexpected(names.error());
    return std::unexpected(StorageError(StorageError::Kind::kDamaged,
                                        dir_ + " is missing: the folder has no snapshots."));
  }
  for (const auto& name : *names) {
    if (name.ends_with(kTemporarySuffix)) {
      const auto done = disk_->remove(dir_ + "/" + name);
      if (!done) return std::unexpected(done.error());
    } else if (name.ends_with(kSuffix)) {
      auto snapshot = load_snapshot(name);
      if (!snapshot) return std::unexpected(snapshot.error());
      snapshots_.push_back(std::move(*snapshot));
    }
  }
  // An earlier process may have been killed after it renamed a file and before the name was
  // durable.
  if (auto done = disk_->sync_dir(dir_); !done) {
    return std::unexpected(done.error());
  }
  prune(kSnapshotsKept);
  return {};
}

std::expected<Snapshot, StorageError> SnapshotStore::load_snapshot(const std::string& name) const {
  Snapshot snapshot{.path = dir_ + "/" + name};
  auto file = disk_->open(snapshot.path, OpenMode::kRead);
  if (!file) return std::unexpected(file.error());
  auto decoded = read_snapshot_header(**file, snapshot.path);
  if (!decoded) return std::unexpected(decoded.error());
  const auto size = (*file)->size();
  if (!size) return std::unexpected(size.error());
  SnapshotHeader& header = decoded->header;
  snapshot.id = {header.meta.last, header.number, *size};
  snapshot.meta = std::move(header.meta);
  const auto right_name = snapshot_name(snapshot.id.last, snapshot.id.number);
  if (name != right_name) {
    return std::unexpected(damaged_at(
        snapshot.path, 0,
        "the file contains snapshot " + right_name + " and must have been renamed or copied"));
  }
  return snapshot;
}

std::optional<Snapshot> SnapshotStore::newest() const {
  return snapshots_.empty() ? std::nullopt : std::optional(snapshots_.back());
}

IoResult<void> SnapshotStore::begin(const raft::SnapshotMeta& meta, std::uint64_t number) {
  making_.reset();
  prune(1);
  if (!snapshots_.empty() && snapshots_.back().id.last == meta.last)
    number = number_after(snapshots_.back().id.number, number);
  auto draft =
      SnapshotDraft::create(*disk_, dir_ + std::string(kMaking), {*disk_, parent_dir(dir_)});
  if (!draft) return std::unexpected(draft.error());
  making_.emplace(SnapshotEncoder({number, meta}), std::move(*draft),
                  Snapshot{.id = {meta.last, number}, .meta = meta});
  // The log is dropped once this file exists, so the next start must be able to read it.
  CHECK(decode_snapshot_header(making_->encoder.header()).has_value());
  return write(making_->encoder.header());
}

IoResult<void> SnapshotStore::add(std::string_view chunk, bool is_urgent) {
  CHECK(making_);
  const auto block = making_->encoder.try_block(chunk);
  if (block) return write(*block, is_urgent);
  making_.reset();
  return std::unexpected(block.error());
}

IoResult<Snapshot> SnapshotStore::finish() {
  CHECK(making_);
  CHECK(making_->draft.size() == making_->encoder.offset());
  if (auto done = write(making_->encoder.footer()); !done) return std::unexpected(done.error());
  auto published = publish(making_->draft, std::move(making_->snapshot));
  making_.reset();
  return published;
}

IoResult<void> SnapshotStore::write(std::string_view bytes, bool is_urgent) {
  auto done = making_->draft.append(bytes, is_urgent ? kLargeStepBytes : kSmallStepBytes);
  if (!done) making_.reset();
  return done;
}

IoResult<std::string> SnapshotStore::read(const SnapshotId& id, std::uint64_t offset,
                                          std::size_t size) const {
  const auto found = std::ranges::find(snapshots_, id, &Snapshot::id);
  if (found == snapshots_.end()) {
    return std::unexpected(IoError{IoError::Kind::kNotFound,
                                   dir_ + "/" + snapshot_name(id.last, id.number), "read",
                                   "a newer snapshot has replaced it"});
  }
  auto file = disk_->open(found->path, OpenMode::kRead);
  if (!file) return std::unexpected(file.error());
  auto bytes = (*file)->read(offset, size);
  const std::uint64_t available = id.bytes - std::min(id.bytes, offset);
  if (bytes && bytes->size() < std::min<std::uint64_t>(size, available)) {
    return std::unexpected(
        IoError{IoError::Kind::kIo, found->path, "read", "the file is shorter than it was"});
  }
  return bytes;
}

IoResult<std::uint64_t> SnapshotStore::begin_receive(const SnapshotId& id) {
  if (receiving_ && receiving_->id == id) return receiving_->draft.size();
  receiving_.reset();
  prune(1);
  auto draft =
      SnapshotDraft::create(*disk_, dir_ + std::string(kReceiving), {*disk_, parent_dir(dir_)});
  if (!draft) return std::unexpected(draft.error());
  receiving_.emplace(id, std::move(*draft));
  return 0;
}

IoResult<std::uint64_t> SnapshotStore::receive(std::uint64_t offset, std::string_view bytes) {
  if (!receiving_) return 0;
  SnapshotDraft& draft = receiving_->draft;
  const auto received = draft.size();
  CHECK(received <= receiving_->id.bytes);
  if (offset > received || bytes.size() <= received - offset) return received;
  bytes.remove_prefix(static_cast<std::size_t>(received - offset));
  bytes = bytes.substr(0, static_cast<std::size_t>(receiving_->id.bytes - received));
  if (auto done = draft.append(bytes, kLargeStepBytes); !done) {
    receiving_.reset();
    return std::unexpected(done.error());
  }
  return draft.size();
}

std::expected<raft::SnapshotMeta, StorageError> SnapshotStore::check_received(
    const ChunkVisitor& visit) {
  CHECK(receiving_);
  return verify(*receiving_, visit);
}

std::expected<Snapshot, StorageError> SnapshotStore::finish_receive(const ChunkVisitor& visit,
                                                                    const StateCheck& is_state) {
  CHECK(receiving_);
  auto receiving = std::move(*receiving_);
  receiving_.reset();
  auto meta = verify(receiving, visit);
  if (!meta) return std::unexpected(meta.error());
  // Check this before the file gets its final name, because the next start would load it.
  if (!is_state(*meta)) return std::unexpected(incomplete_state(receiving.draft.path()));
  return publish(receiving.draft, {.id = receiving.id, .meta = std::move(*meta)});
}

// Checks that the received file is valid, and that it is the announced one.
std::expected<raft::SnapshotMeta, StorageError> SnapshotStore::verify(
    Receiving& receiving, const ChunkVisitor& visit) const {
  SnapshotDraft& draft = receiving.draft;
  auto header = read_snapshot(*disk_, draft.path(), visit);
  if (!header) return std::unexpected(header.error());
  if (SnapshotId{header->meta.last, header->number, draft.size()} != receiving.id) {
    return std::unexpected(
        damaged_at(draft.path(), 0, "the file is not the snapshot that the sender announced"));
  }
  return std::move(header->meta);
}

IoResult<Snapshot> SnapshotStore::publish(SnapshotDraft& draft, Snapshot snapshot) {
  // If the same snapshot was received again, keep the existing file: replacing it could fail.
  snapshot.path = dir_ + "/" + snapshot_name(snapshot.id.last, snapshot.id.number);
  const auto known = std::ranges::find(snapshots_, snapshot.path, &Snapshot::path);
  if (known != snapshots_.end()) return *known;

  snapshot.id.bytes = draft.size();
  if (auto done = draft.publish(snapshot.path); !done) return std::unexpected(done.error());
  snapshots_.insert(std::ranges::upper_bound(snapshots_, snapshot.path, {}, &Snapshot::path),
                    snapshot);
  prune(kSnapshotsKept, snapshot.id);
  return snapshot;
}

// Removes the oldest snapshots, but neither the newest nor `spared`. If a removal fails, a later
// call repeats it.
void SnapshotStore::prune(std::size_t kept_max, const SnapshotId& spared) {
  if (snapshots_.empty()) return;
  // On a nearly full disk, the log and the next snapshot need the space of an older snapshot.
  const bool is_full = disk_->space(dir_).available() < snapshots_.front().id.bytes;
  const std::size_t kept = is_full || keeps_only_newest_ ? 1 : kept_max;
  auto excess = snapshots_.size() - std::min(snapshots_.size(), kept);
  const SnapshotId newest = snapshots_.back().id;
  for (auto it = snapshots_.begin(); excess > 0 && it != snapshots_.end();) {
    if (it->id == spared || it->id == newest || std::ranges::contains(pinned_, it->id)) {
      ++it;
      continue;
    }
    --excess;
    it = remove(it);
  }
}

std::vector<Snapshot>::iterator SnapshotStore::remove(std::vector<Snapshot>::iterator at) {
  CHECK(snapshots_.size() > 1);
  return disk_->remove_durably(at->path) ? snapshots_.erase(at) : std::next(at);
}

void SnapshotStore::drop(const SnapshotId& id) {
  const auto found = std::ranges::find(snapshots_, id, &Snapshot::id);
  if (found != snapshots_.end() && snapshots_.size() > 1) remove(found);
}

void SnapshotStore::pin(std::vector<SnapshotId> ids) {
  pinned_ = std::move(ids);
  prune(making_ || receiving_ ? 1 : kSnapshotsKept);
}

void SnapshotStore::keep_only_newest() {
  keeps_only_newest_ = true;
  prune(1);
}

}  // namespace holdfast::storage
