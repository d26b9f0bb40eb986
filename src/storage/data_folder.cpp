#include "storage/data_folder.hpp"

#include <algorithm>

#include "storage/legacy_formats.hpp"
#include "storage/log/scan.hpp"
#include "storage/snapshot/snapshot_store.hpp"

namespace holdfast::storage {
namespace {

using Kind = StorageError::Kind;
using Outcome = std::expected<void, StorageError>;

std::unexpected<StorageError> refuse(Kind kind, std::string message) {
  return std::unexpected(StorageError(kind, std::move(message)));
}

std::unexpected<StorageError> refuse_identity(const std::string& dir, const IdentityFlaw& flaw) {
  if (flaw.version) {
    return refuse(Kind::kForeign, "data folder " + dir + " has format version " +
                                      std::to_string(*flaw.version) +
                                      ", but this program reads only versions " +
                                      std::to_string(legacy::kOldFolderVersion) + " to " +
                                      std::to_string(kConvertedFolderVersion) +
                                      ". Start the version of Holdfast that wrote the folder.");
  }
  return refuse(
      Kind::kDamaged,
      identity_path(dir) +
          " is damaged. This text file names the node that the folder belongs to. Check the disk. "
          "Put the file back from a backup, or start the node with --repair and --join, so that "
          "the cluster adds it again.");
}

// Creates `dir` and its missing parents durably. Returns true if `dir` did not exist.
IoResult<bool> make_dirs(Disk& disk, const std::string& dir) {
  auto made = disk.make_dir(dir);
  if (!made && made.error().kind == IoError::Kind::kNotFound && parent_dir(dir) != dir) {
    if (auto parent = make_dirs(disk, parent_dir(dir)); !parent) return parent;
    made = disk.make_dir(dir);
  }
  if (!made) {
    if (made.error().kind == IoError::Kind::kExists) return false;
    return std::unexpected(made.error());
  }
  if (auto done = disk.sync_dir(parent_dir(dir)); !done) return std::unexpected(done.error());
  return true;
}

// Makes the names of `dir` and its parents durable: an earlier start may have been killed after it
// created these directories and before it synced them. If Holdfast may not read a directory, or its
// file system can't sync it, Holdfast has created nothing in it.
IoResult<void> sync_parents(Disk& disk, std::string dir) {
  for (auto parent = parent_dir(dir); parent != dir; parent = parent_dir(dir)) {
    if (auto synced = disk.sync_dir(parent); !synced) {
      const auto kind = synced.error().kind;
      if (kind == IoError::Kind::kPermission || kind == IoError::Kind::kOther) return {};
      return synced;
    }
    dir = parent;
  }
  return {};
}

// Returns no names if the directory does not exist.
IoResult<std::vector<std::string>> list_if_exists(Disk& disk, const std::string& dir) {
  auto names = disk.list(dir);
  if (!names && names.error().kind == IoError::Kind::kNotFound) return std::vector<std::string>();
  return names;
}

// Returns an error if DIR/log or DIR/snapshot contain data. An interrupted creation leaves at most
// the first segment, without records.
Outcome expect_unused(Disk& disk, const std::string& dir) {
  const auto names = list_if_exists(disk, log_dir(dir));
  if (!names) return std::unexpected(names.error());
  const auto snapshots = list_if_exists(disk, snapshot_dir(dir));
  if (!snapshots) return std::unexpected(snapshots.error());
  bool used = !snapshots->empty();
  for (const auto& name : *names) {
    const auto sequence = parse_segment_name(name);
    if (!sequence) continue;
    auto file = disk.open(log_dir(dir) + "/" + name, OpenMode::kRead);
    if (!file) return std::unexpected(file.error());
    const auto records = (*file)->read(kHeaderBytes, kFirstSegmentBytes);
    if (!records) return std::unexpected(records.error());
    used |= *sequence != kFirstSequence || records->find_first_not_of('\0') != std::string::npos;
  }
  if (!used) return {};
  return refuse(Kind::kDamaged,
                "data folder " + dir +
                    " has a log or snapshots, but the file `identity` is missing, which names the "
                    "node that they belong to. Put the file back. If the data belongs to another "
                    "node, start this one with an empty folder. If the folder was deleted while "
                    "the node ran, see docs/disasters.md, \"A data folder that was deleted\".");
}

IoResult<bool> has_set_aside_data(Disk& disk, const std::string& dir) {
  const auto names = disk.list(dir);
  if (!names) return std::unexpected(names.error());
  return std::ranges::any_of(*names, [](const auto& name) { return !!parse_damaged_name(name); });
}

IoResult<void> make_first_segment(Disk& disk, const std::string& dir, const Identity& identity) {
  const SegmentHeader header{.identity = identity};
  return create_durably(disk, log_dir(dir) + "/" + segment_name(header.sequence), encode(header),
                        header.file_bytes);
}

// Creates the contents of the data folder. REQUIRES: its directory exists.
Outcome create(Disk& disk, const std::string& dir, const Identity& identity,
               const DataFolder::Filler& fill = {}) {
  if (auto done = sync_parents(disk, dir); !done) return done;
  for (const auto& path : {log_dir(dir), snapshot_dir(dir)}) {
    auto made = disk.make_dir(path);
    if (!made && made.error().kind != IoError::Kind::kExists) return made;
  }
  if (auto done = disk.sync_dir(dir); !done) return done;
  if (auto done = make_first_segment(disk, dir, identity); !done) return done;
  if (auto done = fill ? fill() : Outcome(); !done) return done;
  // The identity is created after the log. A folder that has an identity but no log has therefore
  // lost its log, and is refused.
  return create_durably(disk, identity_path(dir), encode(identity));
}

Outcome expect_empty(Disk& disk, const std::string& dir, std::string_view own_name = {}) {
  auto names = disk.list(dir);
  if (!names) return std::unexpected(names.error());
  std::erase(*names, own_name);
  std::erase(*names, "lost+found");  // a new file system has it
  if (names->empty()) return {};
  return refuse(Kind::kForeign, dir + " is not empty: it contains " + names->front() +
                                    ". Name an empty folder, or one that does not exist yet.");
}

// Looks for records other than the note that a node has asked to join.
class UseFinder final : public LogVisitor {
 public:
  void segment(const std::string& /*path*/, const SegmentHeader& /*header*/) override {}
  void record(ScannedRecord record) override {
    const auto* state = std::get_if<raft::HardState>(&record.content);
    const bool only_joins = state != nullptr && state->is_joining() && !state->term;
    is_used = is_used || !(only_joins || std::holds_alternative<MarkRecord>(record.content));
  }

  bool is_used = false;
};

}  // namespace

bool is_unused(Disk& disk, const std::string& dir) {
  const auto found = read_identity(disk, dir);
  const auto names = list_if_exists(disk, dir);
  if (!found || !names) return false;
  if (!names->empty() && has_set_aside_data(disk, dir).value_or(true)) return false;
  if (!*found) return expect_unused(disk, dir).has_value();
  const auto segments = disk.list(log_dir(dir));
  const auto snapshots = disk.list(snapshot_dir(dir));
  if ((*found)->version != kFolderVersion || !segments || !snapshots || !snapshots->empty() ||
      *segments != std::vector{segment_name(kFirstSequence)}) {
    return false;
  }
  UseFinder finder;
  return read_log(disk, dir, finder, (*found)->identity).has_value() && !finder.is_used;
}

// After each step, the folder is either unused or new, so a crash does no harm.
Outcome release_if_unused(Disk& disk, const std::string& dir, NodeId node) {
  const auto found = read_identity(disk, dir).value_or(std::nullopt);
  if (!found || found->identity.node == node) return {};
  const auto lock = disk.lock(dir + "/lock");
  if (!lock) return std::unexpected(lock.error());
  if (!is_unused(disk, dir)) return {};
  if (auto done = make_first_segment(disk, dir, found->identity); !done) return done;
  return disk.remove_durably(identity_path(dir));
}

StorageError foreign_folder(const std::string& dir, NodeId found, NodeId expected) {
  return {Kind::kForeign, "data folder " + dir + " belongs to node " +
                              std::to_string(found.value()) + ", but this is node " +
                              std::to_string(expected.value()) +
                              ". Start each node with its own folder."};
}

std::expected<DataFolder, StorageError> DataFolder::open(Disk& disk, const std::string& dir,
                                                         const Identity& identity,
                                                         const legacy::Report& report) {
  const auto made = make_dirs(disk, dir);
  if (!made) return std::unexpected(made.error());
  auto lock = disk.lock(dir + "/lock");
  if (!lock) return std::unexpected(lock.error());

  auto found = read_identity(disk, dir);
  if (!found) return std::unexpected(found.error());
  if (!*found) {
    // This comes first, because a refused folder must stay as it is. If set_aside() was
    // interrupted, its next call would take a new DIR/log for a part of other data.
    if (auto unused = expect_unused(disk, dir); !unused) return std::unexpected(unused.error());
    if (auto done = create(disk, dir, identity); !done) return std::unexpected(done.error());
    *found = IdentityFile{identity};
  }
  const IdentityFile& file = **found;
  if (file.identity.node != identity.node) {
    return std::unexpected(foreign_folder(dir, file.identity.node, identity.node));
  }
  if (file.version == legacy::kOldFolderVersion) {
    if (auto done = legacy::convert_folder(disk, dir, file, report); !done) {
      return std::unexpected(done.error());
    }
  }
  // An earlier start may have created the identity and been killed before it synced the directory.
  if (auto done = disk.sync_dir(dir); !done) return std::unexpected(done.error());
  if (file.version != kFolderVersion) {
    if (auto done = legacy::finish_conversion(disk, dir); !done) {
      return std::unexpected(done.error());
    }
  }
  const auto was_set_aside = has_set_aside_data(disk, dir);
  if (!was_set_aside) return std::unexpected(was_set_aside.error());
  return DataFolder(std::move(*lock), file.identity, *was_set_aside);
}

std::expected<DataFolder, StorageError> DataFolder::create_filled(Disk& disk,
                                                                  const std::string& dir,
                                                                  const Identity& identity,
                                                                  const Filler& fill) {
  const auto made = make_dirs(disk, dir);
  if (!made) return std::unexpected(made.error());
  if (auto empty = expect_empty(disk, dir); !empty) return std::unexpected(empty.error());
  auto lock = disk.lock(dir + "/lock");
  if (!lock) return std::unexpected(lock.error());
  // Another process may have filled the folder before this one got the lock.
  if (auto empty = expect_empty(disk, dir, "lock"); !empty) return std::unexpected(empty.error());
  if (auto done = create(disk, dir, identity, fill); !done) return std::unexpected(done.error());
  if (auto done = disk.sync_dir(dir); !done) return std::unexpected(done.error());
  return DataFolder(std::move(*lock), identity, false);
}

std::expected<std::optional<IdentityFile>, StorageError> read_identity(Disk& disk,
                                                                       const std::string& dir) {
  auto file = disk.open(identity_path(dir), OpenMode::kRead);
  if (!file) {
    if (file.error().kind == IoError::Kind::kNotFound) return std::optional<IdentityFile>();
    return std::unexpected(file.error());
  }
  const auto text = (*file)->read(0, kIdentityBytesMax);
  if (!text) return std::unexpected(text.error());
  auto identity = decode_identity(*text);
  if (!identity) return refuse_identity(dir, identity.error());
  return std::move(*identity);
}

}  // namespace holdfast::storage
