// Stores an archive in an S3 bucket, which has neither appends nor locks. One object, `archive`,
// holds both the ArchiveHead (where the archive ends) and the newest log file. New entries are
// committed by replacing that object, on the condition that its ETag is unchanged. If two archivers
// race, the write of the slower one fails.
//
// All other objects hold only entries that were already committed in this way. Each object is named
// after the indexes of its entries, so one name always stands for the same entries. Even an
// archiver that has lost the race therefore can't write wrong data.

#include <deque>
#include <map>
#include <utility>

#include "tools/backup/archive_head_object.hpp"
#include "tools/backup/archive_store.hpp"
#include "tools/backup/backup_upload.hpp"
#include "tools/bucket/bucket_disk.hpp"

namespace holdfast::tools {
namespace {

// The newest log file is stored inside the S3 object named `archive`, so the archiver uploads the
// whole file again whenever it adds entries. The file becomes a separate S3 object once its size
// reaches kLogObjectBytes, or once the repeated uploads add up to kResentBytesMax.
constexpr std::uint64_t kLogObjectBytes = 1 << 20;
constexpr std::uint64_t kResentBytesMax = 4 << 20;
// One write_head() removes at most this many objects, so that removals don't delay new entries.
constexpr int kRemovalsPerHead = 16;
// A full bucket takes no new entries, so nothing is more urgent than the removals.
constexpr int kRemovalsWhenFull = 1000;
// A listing costs as much as about twelve reads, so a few objects are measured one by one.
constexpr std::size_t kMeasuredByReadsMax = 4;

std::string name_of_object(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

class BucketStore final : public ArchiveStore {
 public:
  BucketStore(Environment& environment, std::string dir)
      : environment_(environment),
        session_(bucket::session_of(environment)),
        dir_(std::move(dir)),
        head_(environment, dir_) {
    if (bucket::is_known_to_exist(session_, bucket::Path::of(dir_)))
      throw Failure(dir_ + " is a file, and no archive. Name a path that does not exist yet.");
    // The folder is listed only once, because it vanishes if its only object is a temporary one.
    if (const auto names = disk().list(dir_))
      refuse_other_files(sort_archive_files(disk(), dir_, *names), dir_);
  }

  storage::Disk& disk() override { return bucket::disk_for(environment_, dir_); }
  std::uint64_t size_of(const std::string& path) override {
    const std::string name = name_of_object(path);
    if (name == "archive") return log_.size();
    if (!sizes_.contains(name)) sizes_ = bucket::list(session_, bucket::Path::of(dir_));
    return sizes_[name];
  }
  std::vector<std::uint64_t> measure(const std::vector<std::string>& paths) override {
    std::map<std::string, std::uint64_t> found;
    if (paths.size() > kMeasuredByReadsMax) {
      found = bucket::list(session_, bucket::Path::of(dir_),
                           {name_of_object(paths.front()), name_of_object(paths.back())});
    } else {
      for (const std::string& path : paths) {
        if (const auto piece = bucket::peek(session_, bucket::Path::of(path), 1))
          found[name_of_object(path)] = piece->object_bytes;
      }
    }
    std::vector<std::uint64_t> sizes;
    sizes.reserve(paths.size());
    for (const std::string& path : paths) sizes.push_back(found[name_of_object(path)]);
    return sizes;
  }
  bool has_head(const ArchiveHead& /*head*/) override { return head_.is_unchanged(); }

  void await_other_writer() override { found_ = head_.acquire(); }

  bool resume(const Archive& archive) override {
    if (!archive.has_log_in_head()) {
      throw Failure(dir_ +
                    " is a copy of an archive in a folder, and can't be continued in a bucket. "
                    "Keep it for restores, and name a new path");
    }
    const std::string found = std::exchange(found_, {});
    if (found.empty()) throw head_.has_other_writer();
    log_ = decode_archive_head(found, archive_head_path(dir_)).log.value_or("");
    if (found == encode(archive.head(), log_)) return true;
    head_.acquire();  // throws if the change is another archiver's
    throw HeadOutdated(archive_head_path(dir_) + " has changed while it was being read");
  }

  bool is_log_full(const ArchiveHead& head) const override {
    return head.last >= head.log &&
           (log_.size() >= kLogObjectBytes || resent_bytes_ >= kResentBytesMax);
  }
  std::optional<ClosedLog> begin_log(const ArchiveHead& head,
                                     const ArchiveLogHeader& header) override {
    std::optional<ClosedLog> closed;
    if (head.log) {
      closed = {log_file_path(dir_, head.log, head.last), log_.size(), head.last};
      bucket::Write(session_, bucket::Path::of(closed->path)).put(log_);
    }
    log_ = encode(header);
    resent_bytes_ = 0;
    return closed;
  }
  void append(const ArchiveHead& /*head*/, std::string_view block) override { log_ += block; }
  void write_head(const ArchiveHead& head) override {
    head_.write(encode(head, log_));
    resent_bytes_ += log_.size();
    remove_some(kRemovalsPerHead);
  }
  bool stand_by() override {
    if (head_.needs_write()) return true;
    remove_some(kRemovalsPerHead);
    return false;
  }
  void announce_stop() override { head_.announce_stop(); }

  storage::SnapshotDraft draft_base(std::string_view /*name*/) override {
    return make_spool_or_memory(environment_);
  }
  void publish_base(storage::SnapshotDraft& draft, const std::string& path) override {
    upload_draft(environment_, draft, path, true);
  }
  void remove(std::vector<std::string> paths, bool is_full) override {
    unneeded_.assign(paths.begin(), paths.end());
    remove_some(is_full ? kRemovalsWhenFull : kRemovalsPerHead);
  }

 private:
  // Removes the next few files in `unneeded_`. If the bucket refuses a removal, the rest are kept
  // too, so that a base backup that stays does not lose its log files.
  void remove_some(int count_max) {
    for (int count = 0; count < count_max && !unneeded_.empty(); ++count) {
      const std::string path = std::move(unneeded_.front());
      unneeded_.pop_front();
      if (bucket::remove(session_, bucket::Path::of(path))) continue;
      unneeded_.clear();
      if (std::exchange(was_removal_refused_, true)) return;
      environment_.notice("warning: the bucket refuses to remove " + path +
                          ", so the archive grows beyond --keep and --max-size");
    }
  }

  Environment& environment_;
  bucket::Session& session_;
  std::string dir_;
  HeadObject head_;
  std::string found_;  // the head that await_other_writer() read, kept for resume()
  std::string log_;    // the newest log file
  std::uint64_t resent_bytes_ = 0;
  std::map<std::string, std::uint64_t> sizes_;  // caches the sizes of immutable objects, by name
  std::deque<std::string> unneeded_;
  bool was_removal_refused_ = false;
};

}  // namespace

std::unique_ptr<ArchiveStore> store_in_bucket(Environment& environment, const std::string& dir) {
  return std::make_unique<BucketStore>(environment, dir);
}

}  // namespace holdfast::tools
