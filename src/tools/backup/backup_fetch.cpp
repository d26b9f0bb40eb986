#include "tools/backup/backup_fetch.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>

#include "base/check.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {

namespace {

constexpr std::uint64_t kPartBytesMin = 16 << 10;
constexpr std::uint64_t kPartBytesMax = 1 << 20;
constexpr std::size_t kPartsAhead = 4;  // maximum requests in flight
constexpr auto kPartSilenceMax = std::chrono::seconds(30);
// The maximum time spent reconnecting. A node keeps the snapshot file for only this long after the
// last request for it.
constexpr Duration kReconnectTimeMax = std::chrono::minutes(1);
constexpr auto kReconnectPause = std::chrono::milliseconds(500);

// The node does not have the snapshot any more.
struct SnapshotReplaced : LinkLost {
  using LinkLost::LinkLost;
};

// Downloads a node's newest snapshot file in parts. The node keeps the file only while requests for
// it keep coming, so each part is sized to transfer in about a second.
//
// The methods throw LinkLost if the backup must start over. After SnapshotReplaced, the link has no
// replies outstanding.
class SnapshotDownload {
 public:
  // `link` is a connection to a member of the cluster. A reconnect replaces the caller's `link`.
  SnapshotDownload(Environment& environment, Cluster& cluster, Link& link)
      : environment_(environment),
        cluster_(cluster),
        link_(link),
        line_(environment),
        begin_(environment.now()) {
    request_part();
    first_part_ = receive_part();
  }

  Link& link() { return link_; }
  std::uint64_t last_entry() const { return last_entry_; }
  std::uint64_t size() const { return size_; }
  bool is_done() const { return first_part_.empty() && received_ == size_; }

  // Whether the node has compressed the file. REQUIRES: next_part() has not been called.
  bool is_compressed() const {
    const auto header = storage::decode_snapshot_header(first_part_);
    if (!header || first_part_.size() < header->bytes + storage::kBlockHeadBytes) return true;
    const auto head = storage::decode_block_head(
        std::string_view(first_part_).substr(header->bytes, storage::kBlockHeadBytes), header->seed,
        header->bytes);
    return !head || head->stored_bytes != storage::uncompressed_frame_bytes(head->chunk_bytes);
  }

  // REQUIRES: !is_done().
  std::string next_part() {
    if (!first_part_.empty()) return std::exchange(first_part_, {});
    for (;;) {
      try {
        while (requested_ends_.empty() ||
               (requested_ends_.size() < kPartsAhead && requested_ends_.back() < size_)) {
          request_part();
        }
        return receive_part();
      } catch (const SnapshotReplaced&) {
        throw;
      } catch (const LinkLost& lost) {
        reconnect(lost);
      }
    }
  }

  // Makes the download try to reconnect for the full kReconnectTimeMax. Call this once the backup
  // can no longer start over at another node.
  void insist() { insists_ = true; }

 private:
  void request_part() {
    const std::uint64_t offset = requested_ends_.empty() ? received_ : requested_ends_.back();
    const auto taken_ms = (environment_.now() - begin_) / std::chrono::milliseconds(1);
    const std::uint64_t per_second = 1000 * received_ / static_cast<std::uint64_t>(taken_ms + 1);
    const std::uint64_t bytes = std::clamp(per_second, kPartBytesMin, kPartBytesMax);
    Words words{"RAFT", "FETCH", std::to_string(offset), std::to_string(bytes)};
    if (!number_.empty()) words.push_back(number_);
    link_.send_command(words);
    requested_ends_.push_back(offset + bytes);
  }

  std::string receive_part() {
    const resp::Value reply = link_.receive(kPartSilenceMax);
    const std::uint64_t end = requested_ends_.front();
    requested_ends_.pop_front();
    if (is_error(reply, resp::ErrorCode::kSnapshotGone)) {
      for (; !requested_ends_.empty(); requested_ends_.pop_front()) link_.receive(kPartSilenceMax);
      throw SnapshotReplaced(link_.name() + ": it has replaced its snapshot with a newer one (" +
                             *error_in(reply) + ")");
    }
    if (const std::string* error = error_in(reply)) throw LinkLost(link_.name() + ": " + *error);
    const auto& items = items_in(reply);
    if (items.size() < 5) throw LinkLost(link_.name() + ": unexpected reply to RAFT FETCH");
    if (number_.empty()) {
      last_entry_ = number_in(items[0]).value_or(0);
      number_ = text_in(items[2]);
      size_ = number_in(items[3]).value_or(0);
    }
    std::string part = text_in(items[4]);
    if (text_in(items[2]) != number_ || received_ + part.size() != std::min(end, size_)) {
      throw LinkLost(link_.name() + ": it sent another part than the requested one");
    }
    received_ += part.size();
    received_at_ = environment_.now();
    environment_.note_progress({});
    line_.show_progress("fetching", received_, size_);
    return part;
  }

  // Reconnects to the same node, because at any other node the download would have to start over.
  // Unless insist() was called, it waits no longer than the download has taken so far, which is
  // about what starting over would cost.
  void reconnect(const LinkLost& cause) {
    const Duration patience =
        insists_ ? kReconnectTimeMax : std::min(received_at_ - begin_, kReconnectTimeMax);
    if (environment_.now() + kReconnectPause >= received_at_ + patience) throw LinkLost(cause);
    environment_.notice(std::string(cause.what()) + "; waiting for this node, to continue after " +
                        bytes_text(received_));
    requested_ends_.clear();
    for (const Address address = link_.address();;) {
      environment_.pause(kReconnectPause);
      try {
        link_ = cluster_.open(address, false).link;
        return;
      } catch (const LinkLost&) {
        if (environment_.now() >= received_at_ + patience) throw;
      }
    }
  }

  Environment& environment_;
  Cluster& cluster_;
  Link& link_;
  StatusLine line_;
  Instant begin_;
  Instant received_at_;
  std::string number_;  // identifies the snapshot
  std::uint64_t last_entry_ = 0;
  std::uint64_t size_ = 0;
  std::uint64_t received_ = 0;
  std::deque<std::uint64_t> requested_ends_;  // the end offsets of the requests in flight
  std::string first_part_;                    // emptied by the first next_part()
  bool insists_ = false;
};

constexpr int kSnapshotsTried = 5;
constexpr std::uint64_t kSlowDiskBytesPerSecond = 5 << 20;
constexpr auto kAnswerTime = std::chrono::seconds(30);

using DownloadReader = std::function<void(SnapshotDownload&)>;

// Sends a command and returns its reply. An error reply is thrown as LinkLost, so that another node
// is tried.
resp::Value ask_source(Link& link, const Words& words, Duration time = kAnswerTime) {
  resp::Value reply = link.call(words, time);
  if (const std::string* error = error_in(reply)) throw LinkLost(link.name() + ": " + *error);
  return reply;
}

// Estimates how long a slow disk needs to write the node's data. This is the timeout for RAFT
// SNAPSHOT on the first attempt at each node. A node with a hung disk still answers other commands,
// so only this timeout makes the backup move on to the next node.
Duration usual_snapshot_time(Link& link) {
  const Fields memory = Fields::of_info(link.call({"INFO", "memory"}, kAnswerTime));
  const auto bytes = memory.maybe_number("used_memory");
  if (!bytes) return kSnapshotTime;
  // A node whose folder was deleted writes its cold values into the snapshot, too.
  const std::uint64_t cold_bytes = memory.maybe_number("cold_bytes").value_or(0);
  return std::chrono::seconds(15 + (*bytes + cold_bytes) / kSlowDiskBytesPerSecond);
}

// Makes the node at `link` write a current snapshot, and passes its download to `read`. Returns the
// name of the node.
std::string download_from(Environment& environment, Cluster& cluster, Link& link,
                          bool is_first_round, const DownloadReader& read) {
  // DBSIZE is a linearizable read: once the node answers, it has applied every write that was
  // acknowledged before. The snapshot must reach at least as far.
  ask_source(link, {"DBSIZE"});
  const Fields status = Fields::of_pairs(ask_source(link, {"RAFT", "STATUS"}));
  environment.notice(label_of(cluster) + fmt::format("fetching a snapshot from node {} at {} ({})",
                                                     status.number("id"), link.name(),
                                                     status.text("role")));
  const Duration snapshot_time = is_first_round ? usual_snapshot_time(link) : kSnapshotTime;
  for (int tried = 0; tried < kSnapshotsTried; ++tried) {
    if (is_first_round) environment.note_progress(snapshot_time);
    ask_source(link, {"RAFT", "SNAPSHOT"}, snapshot_time);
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

// Downloads a snapshot from any node. The first round tries each node once. If all fail, retries go
// on for five times as long as that round took, up to kAnswerTime. So the command fails quickly if
// all connections are refused, but is more patient on a slow network.
std::string download_snapshot(Environment& environment, Cluster& cluster,
                              const DownloadReader& read) {
  const Instant begin = environment.now();
  for (Duration patience{};;) {
    try {
      return cluster.run({Choice::kFollowerFirst, patience}, [&](Cluster::Node& node) {
        return download_from(environment, cluster, node.link, patience == Duration(), read);
      });
    } catch (const LinkLost& lost) {
      if (patience != Duration()) {
        const bool lacks_quorum = std::string_view(lost.what()).contains("CLUSTERDOWN");
        throw Failure(fmt::format(
            "no node could send a snapshot, and nothing was written: {}{}", lost.what(),
            lacks_quorum ? "\nIf the majority is gone for good, `holdfast backup --without-quorum` "
                           "saves a remaining node"
                         : ""));
      }
      patience = std::clamp<Duration>(5 * (environment.now() - begin), Duration(1), kAnswerTime);
    }
  }
}

// Presents a download as a file that is read once, sequentially, by the code that verifies it. A
// read at some offset means that all earlier bytes are verified, so they are passed to `out` and
// dropped from the buffer.
class PassingFile final : public ReadOnlyFile {
 public:
  explicit PassingFile(
      SnapshotDownload& download,
      std::function<void(std::string_view)> out = [](std::string_view) {})
      : download_(download), out_(std::move(out)) {}

  storage::IoResult<std::string> read(std::uint64_t offset, std::size_t size) override {
    constexpr std::uint64_t kPassedAtOnceMin = 256 << 10;
    CHECK(offset >= passed_);
    while (passed_ + held_.size() < offset + size && !download_.is_done())
      held_ += download_.next_part();
    if (offset - passed_ >= kPassedAtOnceMin) pass_up_to(offset);
    return held_.substr(offset - passed_, size);
  }
  storage::IoResult<std::uint64_t> size() override { return download_.size(); }

  void pass_up_to(std::uint64_t offset) {
    out_(std::string_view(held_).substr(0, offset - passed_));
    held_.erase(0, offset - passed_);
    passed_ = offset;
  }
  bool has_passed_any() const { return passed_ > 0; }

 private:
  SnapshotDownload& download_;
  std::function<void(std::string_view)> out_;
  std::uint64_t passed_ = 0;
  std::string held_;
};

// Compresses the download into `draft`. A node with cold values sends uncompressed blocks, because
// it must know the file's size in advance.
void save_compressed(SnapshotDownload& download, storage::SnapshotDraft& draft) {
  PassingFile file(download);
  const std::string name = "the snapshot";
  storage::SnapshotEncoder encoder(or_throw(storage::read_snapshot_header(file, name)).header);
  written(draft.append(encoder.header()));
  const auto read = storage::read_snapshot(file, name, [&](std::string_view chunk) {
    written(draft.append(encoder.block(chunk)));
    return true;
  });
  if (!read) throw LinkLost("the snapshot arrived damaged or incomplete: " + read.error().message);
  written(draft.append(encoder.footer()));
}

}  // namespace

BackupSummary verify_arrival(Environment& environment, Link& link, storage::File& file,
                             const std::string& name) {
  const auto too_new = [&](const storage::StorageError& error) {
    return TooNew(fmt::format("this program is too old to save the node at {}: {}", link.name(),
                              error.message));
  };
  auto summary = visit_backup(file, name, {.newer = NewerState::kAccepted});
  if (!summary && summary.error().kind == storage::StorageError::Kind::kForeign)
    throw too_new(summary.error());
  if (!summary)
    throw LinkLost("the snapshot arrived damaged or incomplete: " + summary.error().message);
  if (!summary->is_newer) return std::move(*summary);
  // A shard whose slots are unknown would pass for a whole store.
  if (summary->state.shards.empty() && client::shard_in(ask_source(link, {"RAFT", "ID"})))
    throw too_new(storage::too_new(name, "the list of shards has an unknown format"));
  environment.notice(fmt::format(
      "the node at {} runs a newer version of Holdfast. All checksums of its snapshot are correct, "
      "but the keys and other records in it were not checked. `verify`, `restore` and `export` "
      "need that version",
      link.name()));
  return std::move(*summary);
}

DraftedBackup fetch_backup(Environment& environment, Cluster& cluster,
                           const DraftMaker& make_draft) {
  std::optional<storage::SnapshotDraft> draft;
  BackupSummary summary;
  std::string source = download_snapshot(environment, cluster, [&](SnapshotDownload& download) {
    draft.reset();  // delete the old temporary file first; the new one may have its name
    draft.emplace(make_draft());
    if (!download.is_compressed()) save_compressed(download, *draft);
    while (!download.is_done()) written(draft->append(download.next_part()));
    environment.note_progress(std::chrono::seconds(download.size() / kSlowDiskBytesPerSecond));
    summary = verify_arrival(environment, download.link(), draft->file(), draft->path());
  });
  return {std::move(source), std::move(summary), std::move(draft).value()};
}

void read_newest_snapshot(Environment& environment, Cluster& cluster, Link& link,
                          const std::function<void(storage::File&)>& read) {
  SnapshotDownload download(environment, cluster, link);
  PassingFile file(download);
  read(file);
}

// Tells the cluster that a backup was saved, for its health checks. An error reply is ignored.
void report_saved(Environment& environment, Cluster& cluster) {
  constexpr auto kReportTime = std::chrono::seconds(5);
  try {
    cluster.run({Choice::kAny, Duration()}, [&](Cluster::Node& node) {
      node.link.call({"RAFT", "FETCH", "0", "0", "SAVED"}, kReportTime);
    });
  } catch (const Interrupted&) {
    throw;
  } catch (const Failure& failure) {
    environment.notice(std::string("the cluster has not learned of this backup: ") +
                       failure.what());
  }
}

std::pair<std::string, BackupSummary> stream_backup(
    Environment& environment, Cluster& cluster, const std::function<void(std::string_view)>& out) {
  BackupSummary summary;
  std::string source = download_snapshot(environment, cluster, [&](SnapshotDownload& download) {
    PassingFile file(download, [&](std::string_view bytes) {
      download.insist();
      out(bytes);
    });
    try {
      summary = verify_arrival(environment, download.link(), file, "the snapshot");
    } catch (const LinkLost& lost) {
      if (!file.has_passed_any()) throw;
      throw Failure(fmt::format("the output is cut off, and is no backup: {}", lost.what()));
    }
    file.pass_up_to(download.size());
  });
  return {std::move(source), std::move(summary)};
}

std::pair<std::string, BackupSummary> pass_backup(
    Environment& environment, Cluster& cluster, const std::function<void(std::uint64_t)>& begin,
    const std::function<void(std::string_view)>& out) {
  BackupSummary summary;
  std::string source = download_snapshot(environment, cluster, [&](SnapshotDownload& download) {
    begin(download.size());
    PassingFile file(download, out);
    summary = verify_arrival(environment, download.link(), file, "the snapshot");
    file.pass_up_to(download.size());
  });
  return {std::move(source), std::move(summary)};
}

}  // namespace holdfast::tools
