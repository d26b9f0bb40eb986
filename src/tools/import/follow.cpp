#include <fmt/format.h>

#include "tools/import/command_reader.hpp"
#include "tools/import/replica_link.hpp"
#include "tools/import/server_import.hpp"
#include "tools/import/step_writer.hpp"

namespace holdfast::tools::importing {
namespace {

using namespace std::chrono_literals;

// Leaves out the commands with which a server only watches its replicas.
class WithoutPings : public Destination {
 public:
  explicit WithoutPings(Destination& next) : next_(next) {}
  void add(const Place& place, Args args) override {
    if (!kv::same_word(args[0], "ping") && !kv::same_word(args[0], "replconf"))
      next_.add(place, args);
  }

 private:
  Destination& next_;
};

// The source does not allow PSYNC.
struct Forbidden : Failure {
  using Failure::Failure;
};

Failure cluster_is_not_empty() {
  return Failure(
      "the cluster has keys or functions, and following begins by deleting them. Add --replace if "
      "that is what you want");
}

class SourceFollower {
 public:
  SourceFollower(Environment& environment, const Server& source, Cluster& cluster,
                 const Options& options, bool switches)
      : environment_(environment),
        source_(source),
        cluster_(cluster),
        options_(options),
        switches_(switches) {}

  // Returns only by an exception: ImportEnded if all went well.
  [[noreturn]] void run();
  bool has_begun() const { return writer_.has_value(); }
  // Waits for the task that switches over, if there is one, and throws its failure.
  void finish_switch();

 private:
  void examine_both_sides();
  void begin();
  [[noreturn]] void follow_one_connection();
  void copy(ReplicaLink& replica, const Position& position);
  void wait_for_source(const LinkLost& lost);
  void show_lag(ReplicaLink& replica, StatusLine& line);
  void tend_switch();

  Environment& environment_;
  const Server& source_;
  Cluster& cluster_;
  const Options& options_;
  bool switches_;
  Target target_;
  std::optional<StepWriter> writer_;  // once the cluster is in import mode
  bool has_caught_up_ = false;
  bool replaces_other_source_ = false;
  std::string last_trouble_;
  std::unique_ptr<Task> switch_;
};

void SourceFollower::examine_both_sides() {
  Link node = connect(cluster_);
  target_ = examine_target(environment_, node);
  if (!target_.takes_import_commands) {
    throw Failure(
        "to follow a server, all nodes must run Holdfast 0.3 or later, and the user needs +import");
  }
  Link source(environment_, source_);
  source.demand({"PING"});
  if (Fields::of_info(source.call({"CLUSTER", "INFO"})).number("cluster_size") > 1) {
    throw Failure(source.name() + " has only a part of the keys of a Redis Cluster. Stop its " +
                  "writers, and import each of its masters without --follow");
  }
  const Fields replication = Fields::of_info(source.call({"INFO", "replication"}));
  const Fields status = import_status(cluster_);
  const std::string id = status.text("replication-id");
  // A replica of the source continues the same stream under another address.
  const bool is_same = status.text("source") == source_.url() ||
                       (!id.empty() && (id == replication.text("master_replid") ||
                                        id == replication.text("master_replid2")));
  if (status.text("phase") == "switched" && is_same) throw ImportEnded("it was switched over");
  if (status.text("phase") != "copying" && status.text("phase") != "following") {
    if (!options_.replaces && !databases_of(node).empty()) throw cluster_is_not_empty();
    return;
  }
  if (!is_same && !options_.replaces) {
    throw Failure("the cluster follows " + status.text("source") +
                  ". Add --replace to delete its data and follow this server instead");
  }
  replaces_other_source_ = !is_same;
  begin();
}

void SourceFollower::begin() {
  Words words{"IMPORT", "BEGIN", source_.url()};
  if (options_.replaces) words.emplace_back("REPLACE");
  const resp::Value reply = cluster_.call(words);
  if (const std::string* error = error_in(reply)) {
    if (error->starts_with("NOTEMPTY")) throw cluster_is_not_empty();
    throw Failure("the cluster refuses IMPORT BEGIN: " + *error);
  }
  writer_.emplace(environment_, cluster_, Fields::of_pairs(reply), target_,
                  options_.skips_unsupported);
}

void SourceFollower::run() {
  examine_both_sides();
  for (;;) {
    try {
      follow_one_connection();
    } catch (const LinkLost& lost) {
      wait_for_source(lost);
    }
  }
}

// An empty step shows that this process is alive, and tells it if the import has been ended.
void SourceFollower::wait_for_source(const LinkLost& lost) {
  if (std::exchange(last_trouble_, lost.what()) != lost.what()) {
    environment_.notice("trying again: " + last_trouble_);
  }
  has_caught_up_ = false;
  if (writer_) {
    writer_->flush();
    writer_->end_write(writer_->stored_offset());
    writer_->flush();
  }
  tend_switch();
  environment_.pause(200ms);
  environment_.stop_if_interrupted();
}

void SourceFollower::follow_one_connection() {
  using Kind = ReplicaLink::Answer::Kind;
  const Position stored =
      writer_ ? Position{writer_->stream(), writer_->stored_offset()} : Position();
  ReplicaLink replica(environment_, source_);
  const ReplicaLink::Answer answer = replica.attach(stored);
  if (answer.kind == Kind::kForbids) throw Forbidden(answer.error);
  last_trouble_.clear();
  if (answer.kind == Kind::kContinues) {
    environment_.notice(fmt::format("resuming at offset {} of {}", stored.offset, source_.url()));
    replica.start(stored.offset);
  } else {
    Link source(environment_, source_);
    const bool is_same_history = answer.position.id == stored.id ||
                                 info_of(source, "replication").text("master_replid2") == stored.id;
    if (!std::exchange(replaces_other_source_, false) && !stored.id.empty() && !is_same_history) {
      throw Failure("the source was restarted with other data, so the cluster keeps its copy");
    }
    environment_.notice(
        stored.id.empty()
            ? "copying a snapshot of " + source_.url()
            : fmt::format("the source's backlog has run out: it can't "
                          "resume at offset {}, so all data is copied afresh. A larger "
                          "repl-backlog-size there bridges longer breaks",
                          stored.offset));
    copy(replica, answer.position);
  }
  writer_->use_stream(answer.position.id);
  Translator translator(environment_, *writer_, target_,
                        leave_out_if_allowed(environment_, options_),
                        OneDatabase(options_.source_database, writer_->database()));
  WithoutPings writes(translator);
  CommandReader commands({}, answer.position.offset, writes);
  std::uint64_t offset = answer.position.offset;
  const auto end_write = [&](std::uint64_t end) { writer_->end_write(offset = end); };
  StatusLine line(environment_);
  for (Instant stepped_at = environment_.now() - 1s;;) {
    if (environment_.now() - stepped_at >= 1s) {
      end_write(offset);
      stepped_at = environment_.now();
    }
    std::string bytes = replica.take(0ms);
    if (bytes.empty()) writer_->flush();
    replica.acknowledge(writer_->stored_offset());
    show_lag(replica, line);
    tend_switch();
    if (bytes.empty()) bytes = replica.take(200ms);
    commands.feed(bytes, end_write);
    environment_.stop_if_interrupted();
  }
}

// The cluster keeps its old data until the new snapshot has been verified.
void SourceFollower::copy(ReplicaLink& replica, const Position& position) {
  const File snapshot = replica.receive_snapshot();
  replica.start(position.offset);
  Link node = connect(cluster_);
  check_snapshot(environment_, snapshot, node, target_, options_);
  if (!writer_) begin();
  writer_->use_stream({});
  writer_->add_words({}, {"FLUSHALL"});
  writer_->add_words({}, {"FUNCTION", "FLUSH"});
  Translator translator(environment_, *writer_, target_,
                        leave_out_if_allowed(environment_, options_),
                        OneDatabase(options_.source_database));
  load_snapshot(environment_, snapshot, translator, options_);
  writer_->use_stream(position.id);
  writer_->end_write(position.offset);
  writer_->flush();
}

void SourceFollower::show_lag(ReplicaLink& replica, StatusLine& line) {
  const ReplicaLink::Lag lag = replica.lag();
  const std::chrono::duration<double> seconds = lag.time;
  const auto text = [&] {
    return fmt::format("following at offset {}, lag {:.2f} s ({})", writer_->stored_offset(),
                       seconds.count(), bytes_text(lag.bytes));
  };
  if (lag.time < 1s && !std::exchange(has_caught_up_, true)) {
    environment_.notice(text() + (switches_ ? ""
                                            : ". When you are ready, run `holdfast import " +
                                                  source_.url() + " --switch-over`"));
  } else if (line.is_due()) {
    line.show(text());
  }
}

void SourceFollower::finish_switch() {
  try {
    if (switch_) std::exchange(switch_, nullptr)->join();
  } catch (const LinkLost& lost) {
    throw Failure(lost.what());  // so that it is not taken for a break in the stream
  }
}

void SourceFollower::tend_switch() {
  if (has_caught_up_ && std::exchange(switches_, false)) {
    switch_ = environment_.spawn(
        [source = source_, group = cluster_.group(), access = cluster_.access()](Environment& own) {
          Cluster cluster(own, group, access);
          switch_over(own, source, cluster);
        });
  }
  if (switch_ && switch_->is_done()) {
    finish_switch();
    throw ImportEnded("the import was ended");
  }
}

}  // namespace

int follow(Environment& environment, const Server& source, Cluster& cluster, const Options& options,
           bool switches) {
  SourceFollower follower(environment, source, cluster, options, switches);
  try {
    follower.run();
  } catch (const ImportEnded&) {
    follower.finish_switch();
    if (import_status(cluster).text("phase") != "switched") {
      throw Failure("the import was ended without a switch-over, so later writes are missing");
    }
    environment.notice("the import has ended with a switch-over");
    return 0;
  } catch (const Forbidden& refusal) {
    if (!follower.has_begun() && !switches) {
      return copy_by_scanning(environment, source, cluster, options, refusal.what());
    }
    throw Failure(std::string("the source refuses PSYNC (") + refusal.what() +
                  "). Stop its writers, and copy it without --follow and --switch-over");
  } catch (const Failure& failure) {
    if (!follower.has_begun()) throw;
    throw Failure(std::string(failure.what()) +
                  "\nholdfast: the cluster still refuses other writers. Repeat this command to go "
                  "on, or run `holdfast import --end`");
  }
}

}  // namespace holdfast::tools::importing
