#include "server/monitoring/metrics.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>

#include "health/checks.hpp"
#include "health/text.hpp"
#include "health/verdict.hpp"

namespace holdfast::server {

namespace {

using health::Buckets;
using health::Facts;
using health::Member;
using health::ShardFacts;
using health::View;
using kv::IndexStatus;
using node::Sample;

// A value of a metric, from a number of any type.
struct Number {
  template <class T>
  Number(T number) : value(static_cast<double>(number)) {}
  double value;
};

double seconds_of_us(Number us) {
  return us.value / 1e6;
}

double seconds_of_ms(Number ms) {
  return ms.value / 1e3;
}

std::string label(std::string_view name, std::string_view value) {
  std::string text = std::string(name) + "=\"";
  for (const char c : health::as_text(value)) {
    if (c == '"' || c == '\\') text += '\\';
    text += c;
  }
  return text + '"';
}

// Writes Prometheus's text format. A name gets the prefix "holdfast_", unless it is one of the
// standard names that begin with "process_". A name that ends with "_total" is that of a counter.
class Exposition {
 public:
  void begin(std::string_view name, std::string_view help, std::string_view type = "gauge") {
    name_ = (name.starts_with("process_") ? "" : "holdfast_") + std::string(name);
    text_ += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name_, help,
                         name.ends_with("_total") ? "counter" : type);
  }
  void add(const std::string& labels, Number number, std::string_view suffix = "") {
    const std::string all = common_ + (common_.empty() || labels.empty() ? "" : ",") + labels;
    const char* open = all.empty() ? "" : "{";
    const char* close = all.empty() ? "" : "}";
    text_ += fmt::format("{}{}{}{}{} {}\n", name_, suffix, open, all, close, number.value);
  }
  void label_the_rest(std::string label) { common_ = std::move(label); }
  void add_buckets(const std::string& labels, const Buckets& buckets) {
    const std::string before = labels.empty() ? "" : labels + ",";
    for (std::size_t i = 0; i < Buckets::kCount; ++i) {
      add(fmt::format("{}le=\"{}\"", before, seconds_of_us(Buckets::bound(i).count())),
          buckets.below[i], "_bucket");
    }
    add(before + "le=\"+Inf\"", buckets.count, "_bucket");
    add(labels, seconds_of_us(buckets.sum_us), "_sum");
    add(labels, buckets.count, "_count");
  }
  void one(std::string_view name, std::string_view help, Number number) {
    begin(name, help);
    add("", number);
  }
  std::string take() { return std::move(text_); }

 private:
  std::string name_;
  std::string common_;
  std::string text_;
};

void write_figures(Exposition& out, const frontend::Figures& figures) {
  for (const frontend::Figure& figure : figures) {
    if (figure.metric.empty()) continue;
    if (const auto* time = std::get_if<Duration>(&figure.value)) {
      out.one(figure.metric, figure.help, seconds_of_us(time->count()));
    } else {
      out.one(figure.metric, figure.help, std::get<std::uint64_t>(figure.value));
    }
  }
}

void write_state(Exposition& out, const Sample& sample) {
  const View& view = sample.view;
  const Facts& own = view.own();
  out.begin("info", "The id of this node, that of its cluster, and its build.");
  out.add(fmt::format("node_id=\"{}\",cluster_id=\"{:016x}\",{}", view.observer.value(),
                      view.cluster, label("build", own.build)),
          1);
  out.one("spare_voters", "How many further voters may fail without an outage.",
          spare_voters(view));
  out.one("clock_offset_seconds", "This node's wall clock minus the median of the members' clocks.",
          seconds_of_ms(own.clock_ahead_ms));
  out.begin("certificate_expiry_timestamp_seconds",
            "When this node's certificate (depth 0) and those of its authorities end.");
  for (std::size_t depth = 0; const health::CertificateEnd& end : sample.host.certificates) {
    out.add(fmt::format("depth=\"{}\",{}", depth++, label("name", end.name)), end.unix_seconds);
  }
}

// Writes the results of the health checks. The metric `problems` omits the problems of other
// shards, so that one problem does not fire an alert in every shard. The metric `shard_problems`
// includes them.
void write_verdict(Exposition& out, const View& view) {
  const health::Verdict verdict = judge(view);
  std::map<std::string_view, int> here;
  std::map<std::string, int> by_shard;
  for (const health::Problem& problem : verdict.problems) {
    if (problem.shard == 0 || problem.shard == view.own().shard) ++here[problem.check];
    if (problem.shard == 0) continue;
    ++by_shard[fmt::format(R"(of="{}",check="{}",severity="{}")", problem.shard, problem.check,
                           problem.severity_name())];
  }
  out.begin("problems", "Problems that this node sees in its cluster, and between the shards.");
  for (const std::string_view check : health::kCheckNames)
    out.add(label("check", check), here[check]);
  out.one("store_problems", "Problems in the whole store, as in /status.", verdict.problems.size());
  out.one("store_serves", "1 if all keys of the store can be used.", verdict.serves);
  out.one("store_spare_voters", "How many further voters the weakest shard may lose.",
          verdict.spare_voters);
  out.begin("shard_problems", "The problems of each shard's members.");
  for (const auto& [labels, count] : by_shard) out.add(labels, count);
  out.begin("shard_voters", "The number of voters of each shard.");
  for (const ShardFacts& shard : view.own().shards)
    out.add(label("of", std::to_string(shard.shard)), shard.nodes);
}

void write_raft(Exposition& out, const Sample& sample) {
  const health::RaftFacts& raft = sample.view.own().raft;
  out.one("raft_has_majority", "1 if this node reaches a majority with a leader.",
          raft.has_majority);
  out.one("raft_caught_up", "1 if this node has applied the log, but for the last seconds.",
          raft.is_caught_up);
  out.one("raft_behind_seconds", "How long the oldest committed entry has waited to be applied.",
          seconds_of_ms(raft.behind_ms));
  out.one("raft_voters", "The number of voters.",
          std::ranges::count_if(sample.view.members, &Member::is_voter));
  out.one("raft_elections_total", "New terms that this node has seen.", sample.events.elections);
  out.one("raft_leader_changes_total", "How often another node has become the leader.",
          sample.events.leader_changes);
  out.begin("raft_commit_duration_seconds",
            "Time from proposing or forwarding a client's write until it is committed.",
            "histogram");
  out.add_buckets("", sample.traffic.commits);
}

void write_peers(Exposition& out, const View& view) {
  const auto each = [&](std::string_view name, std::string_view help,
                        const std::function<std::optional<Number>(const Member&)>& value_of) {
    out.begin(name, help);
    for (const Member& member : view.members) {
      const auto value = member.id == view.observer ? std::nullopt : value_of(member);
      if (value) out.add(label("peer", std::to_string(member.id.value())), *value);
    }
  };
  each("peer_up", "1 if this node has heard the other member recently.",
       [](const Member& member) { return Number(member.is_up); });
  each("peer_connected", "1 if this node has a connection to the other member.",
       [](const Member& member) { return Number(member.is_connected); });
  each("peer_lag_entries", "Committed entries that the other member has not applied.",
       [&](const Member& member) -> std::optional<Number> {
         if (!member.facts) return std::nullopt;
         const health::RaftFacts& raft = member.facts->raft;
         if (member.is_up) return Number(raft.lag_entries);
         return Number(std::max(view.own().raft.commit_index, raft.applied_index) -
                       raft.applied_index);
       });
}

void write_shards(Exposition& out, const std::vector<ShardFacts>& shards,
                  const health::MoveFacts& moves) {
  if (shards.empty()) return;
  const auto each = [&](const char* name, const char* help, auto ShardFacts::*field) {
    out.begin(name, help);
    for (const ShardFacts& shard : shards)
      out.add(label("of", std::to_string(shard.shard)), shard.*field);
  };
  each("shard_up", "1 if this node reaches a working majority of that shard.", &ShardFacts::is_up);
  each("shard_slots", "The number of slots that the shard owns.", &ShardFacts::slots);
  each("shard_keys", "The shard's keys in database 0.", &ShardFacts::keys);
  each("shard_moving_slots", "The slots that the shard is still to give away.",
       &ShardFacts::moving_slots);
  out.one("move_remaining_bytes", "The memory of the keys that are still to move in the store.",
          moves.left_bytes);
  out.one("move_remaining_seconds", "The estimated time until all moves end; 0 if it is not known.",
          moves.left_seconds);
}

void write_storage(Exposition& out, const Sample& sample) {
  const Facts& own = sample.view.own();
  if (own.disk.size_bytes != 0) {
    out.one("disk_size_bytes", "The size of the data folder's file system.", own.disk.size_bytes);
    out.one("disk_free_bytes", "The free space of that file system, and that of temporary files.",
            own.disk.free_bytes);
  }
  out.one("disk_full", "1 if this node refuses writes for lack of space.",
          own.disk.is_full && own.disk.lost_files.empty());
  out.one("files_lost", "1 if this node refuses writes because files of its data folder are gone.",
          !own.disk.lost_files.empty());
  out.one("audit_lost_lines_total", "Lines that could not be written to the audit log.",
          own.disk.audit.lost_lines);
  out.one("audit_failing", "1 if writes to the audit log fail or hang.",
          !own.disk.audit.trouble.empty());
  out.begin("log_sync_duration_seconds", "Time to write and sync a group of log entries.",
            "histogram");
  out.add_buckets("", sample.host.syncs);
  out.one("log_sync_running_seconds", "How long the running sync has taken so far.",
          seconds_of_ms(own.disk.syncing_ms));
  out.one("snapshots_total", "Snapshots that this node has made or received.",
          sample.events.snapshots);
  out.one("snapshot_remaining_bytes", "The rest of the snapshot that this node is receiving.",
          own.raft.snapshot_total_bytes -
              std::min(own.raft.snapshot_received_bytes, own.raft.snapshot_total_bytes));
  out.one("snapshot_failed", "1 if the last transfer of a snapshot has failed.",
          !own.raft.snapshot_trouble.empty());
}

void write_backups(Exposition& out, const health::BackupFacts& backups) {
  out.one("backup_timestamp_seconds", "When the last whole backup was saved; 0 means never.",
          seconds_of_ms(backups.saved_unix_ms));
  out.one("backup_max_age_seconds", "The setting backup-max-age; 0 means no limit.",
          backups.age_max_seconds);
  out.one("archive_timestamp_seconds", "The newest time that an archive can restore; 0 means none.",
          seconds_of_ms(backups.archived_unix_ms));
  out.one("archive_index", "The last entry that an archive has.", backups.archived_index);
}

void write_memory(Exposition& out, const Sample& sample) {
  const Facts& own = sample.view.own();
  out.one("keys", "Keys in all databases.", own.load.keys);
  out.one("data_bytes", "The size of the data in a snapshot, uncompressed and without cold values.",
          own.load.data_bytes);
  out.one("memory_used_bytes", "Allocated memory, which maxmemory limits.", own.memory.used_bytes);
  out.one("memory_max_bytes", "The setting maxmemory; 0 means no limit.", own.memory.max_bytes);
  out.one("memory_evictable_bytes", "The memory of the keys that maxmemory-policy may evict.",
          own.memory.evictable_bytes);
  out.one("memory_machine_bytes", "The memory of the machine, or the limit of the control group.",
          own.memory.machine_bytes);
  out.one("process_resident_memory_bytes", "Resident memory.", own.memory.resident_bytes);
  out.one("memory_fragmentation_ratio", "Resident memory divided by allocated memory.",
          own.memory.fragmentation());
  out.one("process_cpu_seconds_total", "Processor time of all threads.",
          seconds_of_us(sample.host.processor_us));
  out.one("process_start_time_seconds", "When the process started, in Unix time.",
          sample.host.started_unix_seconds);
}

void write_caches(Exposition& out, const std::vector<replica::CacheStatus>& caches) {
  using Cache = replica::CacheStatus;
  const auto each = [&](const char* name, const char* help, std::uint64_t Cache::*field) {
    out.begin(name, help);
    for (const Cache& cache : caches) {
      const kv::CacheRule& rule = cache.rule;
      out.add(label("cache", rule.is_whole_store() ? kv::kPolicySetting : rule.scope_text()),
              cache.*field);
    }
  };
  each("cache_keys", "The keys in each declared cache.", &Cache::keys);
  each("cache_bytes", "The estimated memory of these keys.", &Cache::bytes);
  each("cache_budget_bytes", "The budget of each cache; 0 means none.", &Cache::budget_bytes);
}

void write_indexes(Exposition& out, const Sample& sample) {
  const auto each = [&](const char* name, const char* help, const auto& value_of) {
    out.begin(name, help);
    for (const IndexStatus& index : sample.indexes) {
      out.add(fmt::format("db=\"{}\",{}", index.database, label("index", index.name)),
              std::invoke(value_of, index));
    }
  };
  each("index_documents", "The documents in each search index.", &IndexStatus::documents);
  each("index_failed_documents", "The documents that could not be indexed.",
       &IndexStatus::failures);
  each("index_bytes", "The estimated memory of each index.", &IndexStatus::bytes);
  each("index_built_ratio", "How much of each index is built. Searches need 1.",
       [](const IndexStatus& index) { return static_cast<double>(index.percent) / 100; });
  each("index_backlog_keys", "The changed keys that each index has yet to read.",
       &IndexStatus::backlog);
  each("index_backlog_seconds", "How long the oldest of these changes has waited.",
       [](const IndexStatus& index) { return seconds_of_ms(index.backlog_ms); });
}

std::string script_labels(const auto& named) {
  return label("script", named.script) + "," + label("user", named.user);
}

void write_scripts(Exposition& out, const Sample& sample) {
  out.begin("script_stops_total", "Runs that a limit has stopped, for the latest scripts.");
  for (const kv::ScriptGuard::Stops& one : sample.scripts) out.add(script_labels(one), one.count);
  out.begin("script_throttled_seconds", "The time until a script has its full limit again.");
  for (const health::ScriptFacts& one : sample.view.own().stopped_scripts)
    out.add(script_labels(one), seconds_of_ms(one.throttled_ms));
}

void write_traffic(Exposition& out, const node::Traffic& traffic, const Facts& own) {
  out.one("clients", "Connected clients.", own.load.clients);
  out.one("clients_max", "The setting max-clients.", own.load.clients_max);
  out.one("clients_blocked", "Clients that wait in BLPOP and the like.", traffic.blocked_clients);
  out.one("connections_total", "Connections of clients.", traffic.connections);
  out.one("pops_waiting", "Popped elements that may go back, but wait for a node that is down.",
          own.waiting_pops.elements);
  out.begin("refusals_total", "Requests and connections that this node has refused.");
  for (const auto& [cause, count] : traffic.refusals) out.add(label("cause", cause), count);
  out.begin("command_duration_seconds", "Time from a request until its reply is ready.",
            "histogram");
  for (const auto& [name, times] : traffic.commands) out.add_buckets(label("command", name), times);
}

}  // namespace

std::string metrics_text(const Sample* sample, bool is_ready, Duration busy,
                         const std::optional<health::Busy>& work) {
  Exposition out;
  out.one("ready", "1 if /readyz answers 200.", is_ready);
  out.one("starting", "1 while this node reads its data or asks to join.", sample == nullptr);
  out.one("busy_seconds", "How long the node's thread has not answered. Other values are as old.",
          seconds_of_us(busy.count()));
  out.begin("busy_request_seconds", "How long the node has executed long requests, by the latest.");
  if (work)
    out.add(label("command", work->command) + "," + script_labels(*work), seconds_of_ms(work->ms));
  if (sample == nullptr) return out.take();
  if (const std::uint64_t shard = sample->view.own().shard; shard != 0)
    out.label_the_rest(label("shard", std::to_string(shard)));
  write_state(out, *sample);
  write_verdict(out, sample->view);
  write_shards(out, sample->view.own().shards, sample->view.own().moves);
  write_raft(out, *sample);
  write_peers(out, sample->view);
  write_storage(out, *sample);
  write_backups(out, sample->view.own().backups);
  write_memory(out, *sample);
  write_figures(out, sample->figures);
  write_caches(out, sample->status.caches);
  write_indexes(out, *sample);
  write_scripts(out, *sample);
  write_traffic(out, sample->traffic, sample->view.own());
  return out.take();
}

}  // namespace holdfast::server
