#include "tools/backup/backup_fetch.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/planted.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {

namespace {

constexpr std::uint64_t kChunkBytes = 1 << 20;
constexpr std::uint64_t kChunksAhead = 4;  // requested before earlier ones have arrived
constexpr int kSnapshotsTried = 5;
constexpr auto kFetchPatience = std::chrono::seconds(3);
constexpr auto kAnswerTime = std::chrono::seconds(30);
// Enough for a node that writes many gigabytes to a slow disk.
constexpr auto kSnapshotTime = std::chrono::hours(1);

// Fetches the newest snapshot of one node. It throws LinkLost if another node is to be tried.
class Fetcher {
 public:
  Fetcher(Environment& environment, Link& link) : environment_(environment), link_(link) {}

  DraftedBackup run(const DraftMaker& make_draft) {
    // DBSIZE is a linearizable read: once the node answers, it has applied every write that was
    // acknowledged before. The snapshot must reach at least as far.
    if (!planted(Bug::kBackupOfStaleNode)) checked(link_.call({"DBSIZE"}, kAnswerTime));
    const Fields status = Fields::of_pairs(checked(link_.call({"RAFT", "STATUS"})));
    const std::string source = fmt::format("node {} ({})", status.number("id"),
                                           status.leads() ? "the leader" : "a follower");
    environment_.notice(fmt::format("fetching a snapshot from node {} at {} ({})",
                                    status.number("id"), link_.name(), status.text("role")));
    for (int tried = 0; tried < kSnapshotsTried; ++tried) {
      checked(link_.call({"RAFT", "SNAPSHOT"}, kSnapshotTime));
      storage::SnapshotDraft draft = make_draft();
      if (fetch_into(draft, status.number("applied_index"))) {
        auto summary = read_backup(draft.file(), draft.path());
        if (summary) return {source, std::move(*summary), std::move(draft)};
        throw lost("the snapshot arrived damaged or incomplete: " + summary.error().message);
      }
      environment_.notice("the node has replaced its snapshot with a newer one; fetching that");
      for (; chunks_due_ > 0; --chunks_due_) link_.receive();
    }
    throw lost("it replaced each snapshot with a newer one before it could be fetched");
  }

 private:
  // The reply to RAFT FETCH.
  struct Chunk {
    std::uint64_t index = 0;  // of the snapshot's last log entry
    std::string number;       // identifies the snapshot
    std::uint64_t total = 0;  // bytes of the whole file
    std::string bytes;
  };

  LinkLost lost(const std::string& reason) const { return LinkLost(link_.name() + ": " + reason); }

  resp::Value checked(resp::Value reply) const {
    if (const std::string* error = error_in(reply)) throw lost(*error);
    return reply;
  }

  // Returns false if the snapshot ends before the entry `floor`, or if the node has replaced it.
  bool fetch_into(storage::SnapshotDraft& draft, std::uint64_t floor) {
    request_chunk(0, {});
    const std::optional<Chunk> first = receive_chunk();
    if (!first || first->index < floor) return false;
    StatusLine line(environment_);
    or_throw(draft.append(first->bytes));
    for (std::uint64_t requested = draft.size(); draft.size() < first->total;) {
      for (; requested < first->total && chunks_due_ < kChunksAhead; requested += kChunkBytes) {
        request_chunk(requested, first->number);
      }
      const std::optional<Chunk> chunk = receive_chunk();
      if (!chunk) return false;
      if (chunk->number != first->number ||
          chunk->bytes.size() != std::min(kChunkBytes, first->total - draft.size())) {
        throw lost("it sent another chunk than the requested one");
      }
      or_throw(draft.append(chunk->bytes));
      line.show_progress("fetching", draft.size(), first->total);
    }
    return true;
  }

  void request_chunk(std::uint64_t offset, const std::string& number) {
    Words words{"RAFT", "FETCH", std::to_string(offset), std::to_string(kChunkBytes)};
    if (!number.empty()) words.push_back(number);
    link_.send_command(words);
    ++chunks_due_;
  }

  std::optional<Chunk> receive_chunk() {
    resp::Value reply = link_.receive(kAnswerTime);
    --chunks_due_;
    if (is_error(reply, resp::ErrorCode::kSnapshotGone)) return std::nullopt;
    reply = checked(std::move(reply));
    const auto& items = items_in(reply);
    if (items.size() < 5) throw lost("unexpected reply to RAFT FETCH");
    return Chunk{number_in(items[0]).value_or(0), text_in(items[2]),
                 number_in(items[3]).value_or(0), text_in(items[4])};
  }

  Environment& environment_;
  Link& link_;
  std::uint64_t chunks_due_ = 0;
};

}  // namespace

DraftedBackup fetch_backup(Environment& environment, Cluster& cluster,
                           const DraftMaker& make_draft) {
  try {
    return cluster.run({Choice::kFollowerFirst, kFetchPatience}, [&](Cluster::Node& node) {
      return Fetcher(environment, node.link).run(make_draft);
    });
  } catch (const LinkLost& lost) {
    throw Failure(
        fmt::format("no node could send a snapshot, and nothing was written: {}", lost.what()));
  }
}

}  // namespace holdfast::tools
