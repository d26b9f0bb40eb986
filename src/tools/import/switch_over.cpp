#include <fmt/format.h>
#include <fmt/ranges.h>

#include "tools/import/replica_link.hpp"
#include "tools/import/server_import.hpp"

namespace holdfast::tools::importing {
namespace {

using namespace std::chrono_literals;

// The writers of the source wait for at most this long.
constexpr std::chrono::milliseconds kPauseMax = 10s;

Position position_in(const Fields& replication) {
  return {replication.text("master_replid"), replication.number("master_repl_offset")};
}

// Returns false if the cluster has not reached the position by that time.
bool await_position(Environment& environment, Cluster& cluster, const Position& position,
                    Instant end) {
  for (;; environment.pause(2ms)) {
    environment.stop_if_interrupted();
    const Fields status =
        Fields::of_pairs(cluster.call({"IMPORT", "STATUS"}, {.patience = end - environment.now()}));
    if (status.text("replication-id") == position.id &&
        status.number("offset") >= position.offset) {
      return true;
    }
    if (environment.now() >= end) return false;
  }
}

// Waits until the cluster is only a moment behind, so that the pause is short.
void await_small_lag(Environment& environment, Link& source, Cluster& cluster) {
  const auto end = environment.now() + 60s;
  for (Duration enough = 100ms;; enough += 50ms) {
    const auto begin = environment.now();
    if (!await_position(environment, cluster, position_in(info_of(source, "replication")), end)) {
      throw Failure(
          "the cluster has not caught up within a minute, so nothing was changed. Is `holdfast "
          "import --follow` running? Add --follow to let this process follow too");
    }
    if (environment.now() - begin <= enough) return;
  }
}

// Makes a server refuse all writes. A pause would end by itself, so the server is told to need more
// replicas than it can have. Its keys still expire, and a sentinel sees no reason for a failover.
class Fence {
 public:
  explicit Fence(Link& source) : source_(source) {
    const auto replicas = setting_of(source, kReplicas);
    const auto lag = setting_of(source, kLag);
    if (!replicas || !lag) {
      throw Failure(
          "the source does not allow CONFIG, so it can't be made to refuse writes. Stop its "
          "writers, "
          "wait until the lag is zero, and run `holdfast import --end`");
    }
    if (*replicas != kTooMany) replicas_before_ = *replicas;
    ignored_lag_ = *lag == "0";
    has_unchecked_scripts_ = info_of(source, "server").number("redis_version") < 7;
  }

  // Returns the position after the last write, except for those of unchecked scripts.
  Position close() {
    // Writers that wait notice nothing if the switch-over fails. Redis 6.0 refuses this command.
    source_.call({"CLIENT", "PAUSE", std::to_string(2 * kPauseMax.count()), "WRITE"});
    if (ignored_lag_) source_.demand({"CONFIG", "SET", kLag, "10"});
    source_.demand({"CONFIG", "SET", kReplicas, kTooMany});
    return position_in(info_of(source_, "replication"));
  }

  // Before Redis 7, scripts can write although replicas are missing. So the server also becomes a
  // replica of a port that can't exist. This disconnects the import, and therefore comes last.
  bool has_unchecked_scripts() const { return has_unchecked_scripts_; }
  Position stop_scripts() {
    source_.demand({"CONFIG", "SET", "replica-read-only", "yes"});
    is_replica_ = true;
    source_.demand({"REPLICAOF", "127.0.0.1", "0"});
    return position_in(info_of(source_, "replication"));
  }

  void end_pause() { source_.call({"CLIENT", "UNPAUSE"}); }

  std::vector<Words> undo_commands() const {
    std::vector<Words> commands{{"CONFIG", "SET", kReplicas, replicas_before_}};
    if (ignored_lag_) commands.push_back({"CONFIG", "SET", kLag, "0"});
    if (is_replica_) commands.push_back({"REPLICAOF", "NO", "ONE"});
    return commands;
  }
  std::string undo_text() const {
    std::string text;
    for (const Words& words : undo_commands()) text += fmt::format("  {}\n", fmt::join(words, " "));
    return text;
  }

 private:
  static constexpr const char* kReplicas = "min-replicas-to-write";
  static constexpr const char* kLag = "min-replicas-max-lag";  // zero turns the other one off
  static constexpr const char* kTooMany = "1000000";

  Link& source_;
  std::string replicas_before_ = "0";
  bool ignored_lag_ = false;
  bool has_unchecked_scripts_ = false;
  bool is_replica_ = false;
};

// Returns the position after the last write that the source will ever acknowledge.
Position stop_writers(Environment& environment, Fence& fence, Link& source, Cluster& cluster) {
  const auto end = environment.now() + kPauseMax;
  try {
    Position last = fence.close();
    bool has_all = await_position(environment, cluster, last, end);
    if (has_all && fence.has_unchecked_scripts()) {
      last = fence.stop_scripts();
      has_all = await_position(environment, cluster, last, std::min(end, environment.now() + 1s));
    }
    if (!has_all) throw Failure("the cluster did not get the last writes in time");
    return last;
  } catch (const Failure& failure) {
    environment.forget_interruption();
    try {
      for (const Words& words : fence.undo_commands()) source.call(words);
      fence.end_pause();
    } catch (const LinkLost&) {
      throw Failure(std::string(failure.what()) +
                    ". The source may still refuse writes; these commands undo that:\n" +
                    fence.undo_text());
    }
    throw Failure(std::string(failure.what()) +
                  ". Nothing was switched: the source takes writes as before. Try again");
  }
}

}  // namespace

int switch_over(Environment& environment, const Server& source, Cluster& cluster) {
  const std::string phase = import_status(cluster).text("phase");
  if (phase == "switched") throw Failure("the cluster has been switched over already");
  if (phase == "none") {
    throw Failure("the cluster follows no server. Run `holdfast import " + source.url() +
                  " --follow` first, or add --follow");
  }
  Link link(environment, source);
  if (info_of(link, "replication").text("role") != "master") {
    throw Failure(link.name() + " is a replica. Name its master, whose writers must be stopped");
  }
  Fence fence(link);
  await_small_lag(environment, link, cluster);
  const auto begin = environment.now();
  const Position last = stop_writers(environment, fence, link, cluster);
  // From here on the cluster may take writes, so the source stays closed whatever happens.
  std::chrono::duration<double, std::milli> pause{};
  bool is_saved = false;
  try {
    const resp::Value reply = cluster.call({"IMPORT", "END", last.id, std::to_string(last.offset)});
    if (reply.is_error()) throw Failure(*error_in(reply));
    pause = environment.now() - begin;
    fence.end_pause();
    is_saved = !link.call({"CONFIG", "REWRITE"}).is_error();
  } catch (const Failure& failure) {
    throw Failure(
        std::string(failure.what()) +
        ". The source refuses writes. If `holdfast status` still shows the import, repeat "
        "this command, or send these to the source:\n" +
        fence.undo_text());
  }
  environment.print(
      fmt::format("Switched over at offset {}, with a pause of {:.0f} ms. Point your clients to "
                  "the cluster.\n"
                  "The source now refuses writes{}.\nTo undo that, send it:\n{}{}",
                  last.offset, pause.count(),
                  is_saved ? ", also after a restart"
                           : ", until it is restarted: it could not save its settings",
                  fence.undo_text(), is_saved ? "  CONFIG REWRITE\n" : ""));
  return 0;
}

int end_import(Environment& environment, Cluster& cluster) {
  const resp::Value reply = cluster.call({"IMPORT", "END"});
  if (reply.is_error()) throw Failure("the cluster refuses IMPORT END: " + *error_in(reply));
  if (text_in(reply) == "1") {
    environment.print(
        "The import has ended. The cluster keeps what it has got, and takes writes again.\n");
    return 0;
  }
  // The import of a file may have been killed while it held deadlines back.
  Link node = connect(cluster);
  for (const std::uint32_t database : databases_of(node)) {
    scan(node, database, [&](Words words) {
      words.insert(words.begin(), {"IMPORT", "RELEASE"});
      node.demand(words);
    });
  }
  environment.print("The cluster follows no server, and no expiry is held back any more.\n");
  return 0;
}

}  // namespace holdfast::tools::importing
