#include "tools/backup/backup_fetch.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.hpp"
#include "base/planted.hpp"
#include "tools/backup/snapshot_download.hpp"

namespace holdfast::tools {

namespace {

constexpr int kSnapshotsTried = 5;
constexpr auto kAnswerTime = std::chrono::seconds(30);
// Enough for a node that writes many gigabytes to a slow disk.
constexpr auto kSnapshotTime = std::chrono::hours(1);

using DownloadReader = std::function<void(SnapshotDownload&)>;

// Throws an error reply as LinkLost, because another node may do better.
resp::Value ask_source(Link& link, const Words& words, Duration time = kAnswerTime) {
  resp::Value reply = link.call(words, time);
  if (const std::string* error = error_in(reply)) throw LinkLost(link.name() + ": " + *error);
  return reply;
}

// Returns the name of the node.
std::string download_from(Environment& environment, Cluster& cluster, Link& link,
                          const DownloadReader& read) {
  // DBSIZE is a linearizable read: once the node answers, it has applied every write that was
  // acknowledged before. The snapshot must reach at least as far.
  if (!planted(Bug::kBackupOfStaleNode)) ask_source(link, {"DBSIZE"});
  const Fields status = Fields::of_pairs(ask_source(link, {"RAFT", "STATUS"}));
  environment.notice(fmt::format("fetching a snapshot from node {} at {} ({})", status.number("id"),
                                 link.name(), status.text("role")));
  for (int tried = 0; tried < kSnapshotsTried; ++tried) {
    ask_source(link, {"RAFT", "SNAPSHOT"}, kSnapshotTime);
    try {
      SnapshotDownload download(environment, cluster, link);
      if (download.last_entry() < status.number("applied_index")) continue;
      read(download);
      return fmt::format("node {} ({})", status.number("id"),
                         status.leads() ? "the leader" : "a follower");
    } catch (const SnapshotReplaced& replaced) {
      environment.notice(std::string(replaced.what()) + "; fetching that");
    }
  }
  throw LinkLost("it replaced each snapshot with a newer one before it could be fetched");
}

// A cluster that is down refuses at once, and the command ends at once. If the first round has
// taken long, the line may be slow or have stalled, and more patience may help.
std::string download_snapshot(Environment& environment, Cluster& cluster,
                              const DownloadReader& read) {
  const Instant begin = environment.now();
  for (Duration patience{};;) {
    try {
      return cluster.run({Choice::kFollowerFirst, patience}, [&](Cluster::Node& node) {
        return download_from(environment, cluster, node.link, read);
      });
    } catch (const LinkLost& lost) {
      if (patience != Duration()) {
        throw Failure(
            fmt::format("no node could send a snapshot, and nothing was written: {}", lost.what()));
      }
      patience = std::clamp<Duration>(5 * (environment.now() - begin), Duration(1), kAnswerTime);
    }
  }
}

BackupSummary verify_arrival(storage::File& file, const std::string& name) {
  auto summary = read_backup(file, name);
  if (summary) return std::move(*summary);
  throw LinkLost("the snapshot arrived damaged or incomplete: " + summary.error().message);
}

// A download as a file that is read once from front to back. What its reader has left behind is
// verified, and is passed on.
class PassingFile final : public storage::File {
 public:
  PassingFile(SnapshotDownload& download, const std::function<void(std::string_view)>& out)
      : download_(download), out_(out) {}

  storage::IoResult<std::string> read(std::uint64_t offset, std::size_t size) override {
    constexpr std::uint64_t kPassedAtOnceMin = 256 << 10;
    CHECK(offset >= passed_);
    while (passed_ + held_.size() < offset + size && !download_.is_done())
      held_ += download_.next_part();
    if (offset - passed_ >= kPassedAtOnceMin) pass_up_to(offset);
    return held_.substr(offset - passed_, size);
  }
  storage::IoResult<std::uint64_t> size() override { return download_.size(); }
  storage::IoResult<void> write_at(std::uint64_t, std::string_view) override { return refuse(); }
  storage::IoResult<void> allocate(std::uint64_t) override { return refuse(); }
  storage::IoResult<void> sync() override { return refuse(); }

  void pass_up_to(std::uint64_t offset) {
    download_.insist();
    out_(std::string_view(held_).substr(0, offset - passed_));
    held_.erase(0, offset - passed_);
    passed_ = offset;
  }
  bool has_passed_any() const { return passed_ > 0; }

 private:
  static storage::IoResult<void> refuse() {
    return std::unexpected(storage::IoError{storage::IoError::Kind::kPermission, "the snapshot",
                                            "write", "it can only be read"});
  }

  SnapshotDownload& download_;
  const std::function<void(std::string_view)>& out_;
  std::uint64_t passed_ = 0;
  std::string held_;
};

}  // namespace

DraftedBackup fetch_backup(Environment& environment, Cluster& cluster,
                           const DraftMaker& make_draft) {
  std::optional<storage::SnapshotDraft> draft;
  BackupSummary summary;
  std::string source = download_snapshot(environment, cluster, [&](SnapshotDownload& download) {
    draft.reset();  // the next one may have the same name
    draft.emplace(make_draft());
    while (!download.is_done()) written(draft->append(download.next_part()));
    summary = verify_arrival(draft->file(), draft->path());
  });
  return {std::move(source), std::move(summary), std::move(draft).value()};
}

std::pair<std::string, BackupSummary> stream_backup(
    Environment& environment, Cluster& cluster, const std::function<void(std::string_view)>& out) {
  BackupSummary summary;
  std::string source = download_snapshot(environment, cluster, [&](SnapshotDownload& download) {
    PassingFile file(download, out);
    try {
      summary = verify_arrival(file, "the snapshot");
    } catch (const LinkLost& lost) {
      if (!file.has_passed_any()) throw;
      throw Failure(fmt::format("the output is cut off, and is no backup: {}", lost.what()));
    }
    file.pass_up_to(download.size());
  });
  return {std::move(source), std::move(summary)};
}

}  // namespace holdfast::tools
