// Stores an archive in an S3 bucket, which has neither appends nor locks. One object, `archive`,
// holds both the ArchiveHead (where the archive ends) and the newest log file. New entries are
// committed by replacing that object, on the condition that its ETag is unchanged. If two archivers
// race, the write of the slower one fails.
//
// All other objects hold only entries that were already committed in this way. Each object is named
// after the indexes of its entries, so one name always stands for the same entries. Even an
// archiver that has lost the race therefore can't write wrong data.

#include <fmt/format.h>

#include <deque>
#include <map>
#include <utility>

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
// A running archiver rewrites the object `archive` at least this often, so watching the object for
// this long reveals whether another archiver is running.
constexpr auto kHeadWatchTime = std::chrono::seconds(2);

class BucketStore final : public ArchiveStore {
 public:
  BucketStore(Environment& environment, std::string dir)
      : environment_(environment),
        session_(bucket::session_of(environment)),
        dir_(std::move(dir)),
        head_path_(bucket::Path::of(archive_head_path(dir_))) {
    if (bucket::is_known_to_exist(session_, bucket::Path::of(dir_)))
      throw Failure(dir_ + " is a file, and no archive. Name a path that does not exist yet.");
    if (disk().list(dir_)) refuse_other_files(list_archive(disk(), dir_), dir_);
  }

  storage::Disk& disk() override { return bucket::disk_for(environment_, dir_); }
  std::uint64_t size_of(const std::string& path) override {
    const std::string name = path.substr(path.rfind('/') + 1);
    if (name == "archive") return log_.size();
    if (!sizes_.contains(name)) sizes_ = bucket::list(session_, bucket::Path::of(dir_));
    return sizes_[name];
  }

  // Watches the head (the S3 object named `archive`), and throws if another archiver keeps changing
  // it. One change is tolerated, because the last request of a killed archiver may arrive late.
  void await_other_writer() override {
    for (int pauses = 0;; ++pauses) {
      auto stored = bucket::get(session_, head_path_, 0, kArchiveHeadBytesMax);
      if (!stored) return;  // the caller reports the missing head when it reads the archive
      found_ = std::move(stored->bytes);
      if (std::exchange(etag_, stored->etag) == stored->etag) return;
      if (decode_archive_head(found_, head_path_.url()).head.cluster == 0) return;
      if (pauses == 2) throw has_other_writer();
      environment_.pause(kHeadWatchTime);
    }
  }

  void resume(const Archive& archive) override {
    if (!archive.has_log_in_head()) {
      throw Failure(dir_ +
                    " is a copy of an archive in a folder, and can't be continued in a bucket. "
                    "Keep it for restores, and name a new path");
    }
    if (found_.empty()) throw has_other_writer();
    log_ = decode_archive_head(found_, head_path_.url()).log.value_or("");
    if (found_ != encode(archive.head(), log_)) throw has_other_writer();
    check_conditions(std::exchange(found_, {}));
  }

  bool is_log_full(const ArchiveHead& head) const override {
    return head.last >= head.log &&
           (log_.size() >= kLogObjectBytes || resent_bytes_ >= kResentBytesMax);
  }
  void begin_log(const ArchiveHead& head, const ArchiveLogHeader& header) override {
    if (head.log)
      bucket::Write(session_, bucket::Path::of(log_file_path(dir_, head.log, head.last))).put(log_);
    log_ = encode(header);
    resent_bytes_ = 0;
  }
  void append(const ArchiveHead& /*head*/, std::string_view block) override { log_ += block; }
  void write_head(const ArchiveHead& head) override {
    const std::string bytes = encode(head, log_);
    const bool is_new = etag_.empty();
    const bucket::Headers condition = is_new ? bucket::if_absent() : bucket::if_version(etag_);
    const auto etag = bucket::Write(session_, head_path_, condition).put(bytes);
    if (!etag) throw has_other_writer();
    etag_ = *etag;
    resent_bytes_ += log_.size();
    if (is_new) check_conditions(bytes);
    remove_some();
  }

  storage::SnapshotDraft draft_base(std::string_view /*name*/) override {
    return make_spool_or_memory(environment_);
  }
  void publish_base(storage::SnapshotDraft& draft, const std::string& path) override {
    upload_draft(environment_, draft, path, true);
  }
  void remove(std::vector<std::string> paths) override {
    unneeded_.assign(paths.begin(), paths.end());
    remove_some();
  }

 private:
  Failure has_other_writer() const {
    return Failure("another `holdfast backup --follow` writes to " + dir_);
  }

  // Throws if the server does not enforce conditional writes. The test sends writes whose
  // conditions are false. `bytes` is the object's current content, so a write that wrongly succeeds
  // does no harm.
  void check_conditions(const std::string& bytes) {
    for (const bucket::Headers& unmet :
         {bucket::if_version(R"("00000000000000000000000000000000")"), bucket::if_absent()}) {
      if (!bucket::Write(session_, head_path_, unmet).put(bytes)) continue;
      throw Failure(fmt::format(
          "the server of {} ignores the header {}, so two archivers could overwrite each other. "
          "--follow needs conditional writes; single backups don't",
          dir_, unmet.begin()->first));
    }
  }

  // Removes the next few files in `unneeded_`. If the bucket refuses a removal, the rest are kept
  // too, so that a base backup that stays does not lose its log files.
  void remove_some() {
    for (int count = 0; count < kRemovalsPerHead && !unneeded_.empty(); ++count) {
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
  bucket::Path head_path_;
  std::string etag_;   // the head's ETag; empty if there is no head yet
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
