#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replica/snapshots/archive_feed.hpp"
#include "storage/disk/disk.hpp"
#include "storage/snapshot/compression.hpp"
#include "tools/backup/offset_history.hpp"
#include "tools/common/environment.hpp"

// The files of an archive; docs/internals/snapshot-format.md describes them. Errors are thrown as
// Failure.
namespace holdfast::tools {

inline constexpr std::uint32_t kArchiveVersion = 1;
inline constexpr std::uint32_t kHeadWithLogVersion = 2;
inline constexpr std::uint32_t kHeadWithOffsetsVersion = 3;
// While the store is idle, the end of an archive in a bucket moves on this often.
inline constexpr std::chrono::seconds kIdleSaveInterval{12};

// The contents of the head file, named `archive`, which says where the archive ends. The file is
// replaced only after new entries are durable. So entries after `last` are a write in progress,
// which readers ignore. A missing entry up to `last` is reported as damage.
struct ArchiveHead {
  std::uint64_t cluster = 0;  // zero until a node has answered
  Index last = {};
  std::uint64_t last_checksum = 0;  // entry_checksum() of entry `last`; zero if it is unknown
  std::uint64_t last_ms = 0;        // the cluster time after entry `last`
  std::uint64_t complete_ms = 0;    // the archive is up to date as of this cluster time
  Index log = {};                   // the first entry of the newest log file; zero: there is none
  std::uint64_t log_bytes = 0;      // the size of the newest log file up to entry `last`
  std::uint64_t keep_ms = 0;        // the setting --keep
  std::uint64_t bytes_max = 0;      // the setting --max-size; zero: no limit
  // Increases when a shard is rolled back to older data and continues with a different log.
  std::uint64_t generation = 0;
  // Used only in a bucket. Base backups before this index are ignored, because their log may be
  // gone. Such a backup can appear when an old archiver finishes an upload after another archiver
  // has taken over.
  Index oldest_base = {};
  OffsetHistory offsets = {};
};
std::string archive_head_path(const std::string& dir);
std::string encode(const ArchiveHead& head);
ArchiveHead read_archive_head(storage::Disk& disk, const std::string& dir);

// The head as it is stored. In a bucket, the object `archive` also contains the newest log file.
struct StoredHead {
  ArchiveHead head;
  std::optional<std::string> log = {};
};
inline constexpr std::uint64_t kArchiveHeadBytesMax = std::uint64_t{2} << 30;
std::string encode(const ArchiveHead& head, std::string_view log);
StoredHead decode_archive_head(std::string_view bytes, const std::string& path);
StoredHead read_stored_head(storage::Disk& disk, const std::string& dir);

// The beginning of a log file.
struct ArchiveLogHeader {
  std::uint64_t cluster = 0;
  Index first;
  // ArchiveHead::last and ArchiveHead::complete_ms when the file was created.
  Index previous;
  std::uint64_t previous_ms = 0;

  bool follows_gap() const { return previous.next() != first; }
};
inline constexpr std::uint64_t kArchiveLogHeaderBytes = 52;
std::string encode(const ArchiveLogHeader& header);
ArchiveLogHeader read_archive_log_header(storage::File& file, const std::string& path);

// The header of a block in a log file. The block's entries follow it: each is encoded as a
// replica::EntryView, and then all are compressed together.
struct ArchiveBlock {
  Index first;
  std::uint32_t count = 0;
  std::uint64_t before_ms = 0;  // the cluster time before the first entry
  std::uint32_t entries_bytes = 0;
  std::uint32_t stored_bytes = 0;
  std::uint64_t stored_checksum = 0;
};
inline constexpr std::uint64_t kArchiveBlockHeadBytes = 44;
// Returns a block's header followed by the compressed `entries`. The caller sets `first`, `count`
// and `before_ms` in `block`; the sizes and the checksum are computed here.
std::string encode_archive_block(ArchiveBlock block, std::string_view entries,
                                 std::uint64_t cluster, storage::Compressor& compressor);
// These read the header and the entries of the block at `offset`.
ArchiveBlock read_archive_block(storage::File& file, const std::string& path, std::uint64_t offset,
                                std::uint64_t cluster);
std::string read_archive_entries(storage::File& file, const std::string& path, std::uint64_t offset,
                                 const ArchiveBlock& block);
// Whether a log file has the block with entry `index`, in its full size. The search begins at the
// end of the file, and reads no entries.
bool has_block_with(storage::File& file, Index index, std::uint64_t cluster);

std::uint64_t entry_checksum(const replica::EntryView& entry);  // never zero
// Returns the cluster time after the entry. `before_ms` is the cluster time before the entry.
std::uint64_t cluster_time_after(const replica::EntryView& entry, std::uint64_t before_ms);

// Returns the offset that the entry sets, if any; see kv::SetClockOffset.
std::optional<std::uint64_t> clock_offset_in(const replica::EntryView& entry);

// A backup in an archive. Its name has the index and the cluster time of its last entry.
struct BaseFile {
  Index index;
  std::uint64_t time_ms = 0;
  std::string path = {};
};
struct LogFile {
  Index first;
  std::string path;
  std::optional<Index> last = {};  // known only in a bucket, from the object's name
};
std::string base_file_path(const std::string& dir, Index index, std::uint64_t time_ms);
std::string log_file_path(const std::string& dir, Index first);
std::string log_file_path(const std::string& dir, Index first, Index last);

// The contents of a folder, the oldest files first.
struct ArchiveFiles {
  bool has_head = false;
  std::vector<BaseFile> bases;
  std::vector<LogFile> logs;
  std::vector<std::string> others;  // the names of all other files

  bool is_archive() const { return has_head || !bases.empty() || !logs.empty(); }
};
ArchiveFiles list_archive(storage::Disk& disk, const std::string& dir);
// Does the same with the `names` from an earlier listing of `dir`.
ArchiveFiles sort_archive_files(storage::Disk& disk, const std::string& dir,
                                const std::vector<std::string>& names);
// Whether `path` is a readable directory that contains files of an archive.
bool is_archive(storage::Disk& disk, const std::string& path);
// The same check for a path from the user, which may also be a bucket URL.
bool is_archive(Environment& environment, const std::string& path);

}  // namespace holdfast::tools
