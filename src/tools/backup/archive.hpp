#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tools/backup/archive_format.hpp"
#include "tools/backup/backup_file.hpp"
#include "tools/backup/moment.hpp"

namespace holdfast::tools {

struct ArchivedEntry {
  Index index;
  std::uint64_t time_ms = 0;  // the Unix time after the entry
  replica::EntryView entry;
};

// The moments that can be restored from a base backup and the entries that follow it without a gap.
struct ArchiveSpan {
  BaseFile base;
  Index last;
  std::uint64_t until_ms = 0;

  bool ends_before(const Moment& moment) const {
    return moment.index ? moment.index > last.next() : moment.unix_ms > until_ms;
  }
  bool contains(const Moment& moment) const {
    return !moment.is_reached_by(base.index, base.time_ms) && !ends_before(moment);
  }
};

// Reads an archive as it was when this object was constructed, without a lock or write permission.
// Errors are thrown as Failure. All times except those in head() are Unix times; see OffsetHistory.
//
// `backup --follow` may remove files meanwhile. On a disk that is harmless, because this class
// holds the files open. In a bucket, reading a removed object throws bucket::Removed.
class Archive {
 public:
  // Returns false to end the reading.
  using EntryVisitor = std::function<bool(const ArchivedEntry&)>;
  using DamageVisitor = std::function<void(const Damage&)>;

  struct Log {
    LogFile file;
    Index last;  // a reader expects the entries up to here in this file
  };

  // A recorded end time that is far after `now_ms` is ignored, because release 0.3.0 took end times
  // from the nodes' wall clocks, which may be wrong. `archives` is the number of archives that
  // share this process's limit on open files.
  Archive(storage::Disk& disk, std::string dir, std::uint64_t now_ms = UINT64_MAX,
          std::size_t archives = 1);

  const std::string& dir() const { return dir_; }
  // Returns the contents of the head file, which says where the archive ends. If that file is
  // damaged, `last` and `complete_ms` are INT64_MAX.
  const ArchiveHead& head() const { return head_; }
  std::uint64_t complete_ms() const { return complete_ms_; }  // see ArchiveHead::complete_ms
  const std::optional<Damage>& head_damage() const { return head_damage_; }
  bool has_log_in_head() const { return has_log_in_head_; }
  Index first_entry() const { return logs_.empty() ? Index() : logs_.front().file.first; }
  Index last_known() const { return head_damage_ ? Index() : head_.last; }
  const std::vector<BaseFile>& bases() const { return bases_; }
  const std::vector<Log>& logs() const { return logs_; }
  // The header of each log file that follows a gap. If the archive does not begin at the start of
  // the Raft log, that counts as a gap too, with `previous` set to zero.
  const std::vector<ArchiveLogHeader>& gaps() const { return gaps_; }

  std::shared_ptr<storage::File> open(const std::string& path) const;
  ArchiveSpan span_of(const BaseFile& base) const;
  std::vector<ArchiveSpan> spans() const;  // omits spans that lie within another span
  bool contains(const Moment& moment) const;
  // Describes what can be restored, with one line per span and per gap.
  std::string describe() const;
  // Like describe(), for the log of one shard among several. It lists no restorable times,
  // because those also depend on the other shards' logs.
  std::string describe_as_part() const;

  // Visits the entries from `first` on, across gaps. After damage, the reading continues with the
  // next file, unless `damaged` throws.
  void read(Index first, const EntryVisitor& visit, const DamageVisitor& damaged) const;
  // Throws if the backup read from `base` does not match its file name or this archive.
  void check_base(const BaseFile& base, const raft::SnapshotMeta& meta,
                  std::uint64_t cluster_ms) const;

 private:
  struct BlockPlace {
    Index log;
    Index first;
    std::uint64_t offset = 0;
    std::shared_ptr<storage::File> file = nullptr;
  };
  std::string describe_gaps() const;
  // Returns false if one of the archive's files was removed during the call.
  bool load();
  std::shared_ptr<storage::File> open_if_present(const std::string& path) const;
  bool load_logs(std::vector<LogFile> files, std::optional<std::string> newest);
  // `opened` is null if the file is known to follow the previous log file without a gap.
  void add_log(const LogFile& file, storage::File* opened);
  void correct_ends(std::uint64_t now_ms);
  bool read_log(const Log& log, Index first, const EntryVisitor& visit) const;

  storage::Disk* disk_;
  std::string dir_;
  std::size_t archives_;
  ArchiveHead head_;
  std::uint64_t complete_ms_ = 0;
  std::optional<Damage> head_damage_;
  bool has_log_in_head_ = false;
  std::vector<BaseFile> bases_;
  std::vector<Log> logs_;
  std::vector<ArchiveLogHeader> gaps_;
  std::map<std::string, std::shared_ptr<storage::File>> held_;  // by path
  // Lets the next read() resume at this block without scanning its file again.
  mutable BlockPlace last_read_;
};

// Describes the gap before a log file, in a sentence without a full stop.
// REQUIRES: header.follows_gap().
std::string describe_gap(const ArchiveLogHeader& header);

}  // namespace holdfast::tools
