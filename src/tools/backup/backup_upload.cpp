#include "tools/backup/backup_upload.hpp"

#include <optional>
#include <utility>

#include "tools/backup/archive_format.hpp"
#include "tools/backup/backup_parts.hpp"
#include "tools/bucket/bucket_disk.hpp"
#include "tools/bucket/upload.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {
namespace {

bucket::Upload begin_upload(Environment& environment, const std::string& url, bool replaces) {
  return {bucket::session_of(environment), bucket::Path::of(url),
          replaces ? bucket::Headers() : bucket::if_absent()};
}

class UploadSink final : public StoreSink {
 public:
  UploadSink(Environment& environment, bucket::Upload& upload)
      : environment_(environment), upload_(upload) {}

  BackupSummary fetch_whole(Cluster& cluster) override {
    begin_parts(1);
    return fetch(cluster, [](std::uint64_t) { return std::string(); });
  }
  void begin_parts(std::size_t count) override {
    upload_.go_back({});
    stored.parts.clear();
    count_ = count;
  }
  BackupSummary fetch_part(Cluster& cluster, ShardId shard) override {
    return fetch(cluster, [&](std::uint64_t bytes) { return part_head(shard, count_, bytes); });
  }

  UploadedStore stored;

 private:
  BackupSummary fetch(Cluster& cluster, const std::function<std::string(std::uint64_t)>& head) {
    const bucket::Upload::Mark begin = upload_.mark();
    const auto begin_anew = [&](std::uint64_t bytes) {
      upload_.go_back(begin);
      const std::string front = head(bytes);
      expect(upload_.size() + front.size() + bytes);
      upload_.append(front);
    };
    auto [source, summary] = pass_backup(environment_, cluster, begin_anew,
                                         [&](std::string_view bytes) { upload_.append(bytes); });
    stored.source = std::move(source);
    return *stored.parts.insert(stored.parts.begin(), std::move(summary));
  }

  // A shard's size is known only when its download begins. `bytes` counts the shards up to this
  // one, and each later shard gets room for twice their average.
  void expect(std::uint64_t bytes) {
    const std::size_t known = stored.parts.size() + 1;
    upload_.expect(bytes, bytes + 2 * (bytes / known) * (count_ - known));
  }

  Environment& environment_;
  bucket::Upload& upload_;
  std::size_t count_ = 0;
};

}  // namespace

Failure exists_already(const std::string& path) {
  return Failure(path + " already exists; use --force to replace it");
}

UploadedStore upload_store(Environment& environment, Cluster& cluster, const std::string& url,
                           bool replaces, bool is_partial) {
  bucket::Upload upload = begin_upload(environment, url, replaces);
  UploadSink sink(environment, upload);
  std::string shards;
  upload.fill([&] { shards = fetch_store(environment, cluster, sink, is_partial); });
  if (!upload.finish()) throw exists_already(url);
  UploadedStore stored = std::move(sink.stored);
  if (!shards.empty()) stored.source = shards;
  stored.summary = stored.parts.front();
  stored.summary.file_bytes = upload.size();
  stored.summary.state.keys = 0;
  for (const BackupSummary& part : stored.parts) stored.summary.state.keys += part.state.keys;
  return stored;
}

// The object's name contains the snapshot's log index and time. Both are in the snapshot's first
// bytes, so the upload starts only when those bytes arrive.
BackupSummary upload_base(Environment& environment, Cluster& cluster, const std::string& dir,
                          const std::function<void(const BackupSummary&)>& approve) {
  std::optional<bucket::Upload> upload;
  std::uint64_t snapshot_bytes = 0;
  const auto begin = [&](std::uint64_t bytes) {
    upload.reset();
    snapshot_bytes = bytes;
  };
  const auto write = [&](std::string_view bytes) {
    if (!upload) {
      BytesFile front{std::string(bytes)};
      const BackupSummary head = read_backup_head(front, "the snapshot", NewerState::kAccepted);
      upload.emplace(bucket::session_of(environment),
                     bucket::Path::of(base_file_path(dir, head.file.meta.last.index,
                                                     head.state.cluster_time_ms)));
      upload->expect(snapshot_bytes);
    }
    upload->append(bytes);
  };
  BackupSummary summary = pass_backup(environment, cluster, begin, write).second;
  approve(summary);
  if (!upload.value().finish()) throw exists_already(dir);
  return summary;
}

void upload_draft(Environment& environment, storage::SnapshotDraft& draft, const std::string& url,
                  bool replaces) {
  bucket::Upload upload = begin_upload(environment, url, replaces);
  upload.expect(draft.size());
  copy_draft(environment, draft, [&](std::string_view bytes) { upload.append(bytes); });
  if (!upload.finish()) throw exists_already(url);
}

}  // namespace holdfast::tools
