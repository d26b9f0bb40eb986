#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ranges>

#include "base/escape.hpp"
#include "base/integer.hpp"
#include "base/overload.hpp"
#include "config/setting.hpp"
#include "frontend/commands/info.hpp"
#include "frontend/commands/info_numbers.hpp"
#include "frontend/commands/modules.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/cluster_view.hpp"
#include "frontend/shared/figures.hpp"
#include "kv/core/info_text.hpp"
#include "kv/index/indexer.hpp"
#include "kv/store/holds.hpp"

namespace holdfast::frontend {
namespace {

using Section = kv::InfoText;

// The sources of INFO's values, collected once for each call.
struct Facts {
  const LocalCall& call;
  ClusterView cluster;
  std::vector<std::pair<std::string, std::string>> process;  // from Process::process_info()
  Activities activities;

  Duration since(Instant then) const { return std::max(call.now - then, Duration()); }
  std::uint64_t unix_seconds() const { return call.services.process.unix_time_us() / 1'000'000; }
  std::string setting(std::string_view name) const {
    return config::find_setting(name)->text(call.settings);
  }
};

// Returns the title of the section for a line of Process::process_info().
std::string_view section_of(std::string_view name) {
  constexpr std::pair<std::string_view, std::string_view> kByPrefix[] = {
      {"used_memory", "Memory"},   {"mem_", "Memory"},
      {"allocator_", "Memory"},    {"total_system", "Memory"},
      {"rss_", "Memory"},          {"used_cpu", "CPU"},
      {"total_", "Stats"},         {"rejected_", "Stats"},
      {"instantaneous_", "Stats"}, {"maxclients", "Clients"},
      {"cluster_", "Clients"},     {"rdb_", "Persistence"},
      {"aof_", "Persistence"},     {"tls_", "TLS"},
      {"master_", "Replication"},  {"backup_", "Persistence"},
      {"archive_", "Persistence"}, {"eventloop_", "Stats"},
      {"audit_", "Stats"}};
  for (const auto& [prefix, title] : kByPrefix) {
    if (name.starts_with(prefix)) return title;
  }
  return "Server";
}

void add_figures(const Figures& figures, Section& section) {
  for (const Figure& figure : figures) {
    if (figure.info.empty()) continue;
    std::visit(
        Overload{[&](Duration time) { section.add(figure.info, std::to_string(time.count())); },
                 [&](const auto& value) { section.add(figure.info, value); }},
        figure.value);
  }
}

// Sums and maxima over the open connections.
struct ClientTotals {
  std::size_t subscribing = 0;
  std::size_t watching = 0;
  std::size_t watched_keys = 0;
  std::size_t input_bytes_max = 0;
  std::size_t output_bytes_max = 0;
  std::size_t bytes = 0;
};

ClientTotals client_totals(const Facts& facts) {
  ClientTotals totals;
  facts.call.services.clients.for_each([&](const ClientState& client, const ConnectionLoad& load) {
    if (load.subscriptions != Subscriptions::Counts()) ++totals.subscribing;
    if (!client.transaction.watches().empty()) ++totals.watching;
    totals.watched_keys += client.transaction.watches().size();
    totals.input_bytes_max = std::max(totals.input_bytes_max, load.query_bytes);
    totals.output_bytes_max = std::max(totals.output_bytes_max, load.output_bytes);
    totals.bytes += load.query_bytes + load.output_bytes + client.transaction.bytes();
  });
  return totals;
}

void server(const Facts& facts, Section& section) {
  const char* mode = facts.call.is_standalone() ? "standalone" : "cluster";
  if (facts.call.services.is_sentinel()) mode = "sentinel";
  section.add("redis_version", kRedisVersion);
  section.add("redis_git_sha1", "00000000");  // Redis shows this if it is unknown
  section.add("redis_mode", mode);
  section.add("server_name", "holdfast");
  section.add("server_mode", mode);
  section.add("holdfast_version", facts.call.settings.version);
  section.add("arch_bits", sizeof(void*) * 8);
  section.add("server_time_usec", facts.call.services.process.unix_time_us());
  section.add("hz", facts.setting("hz"));
  section.add("configured_hz", facts.setting("hz"));
  section.add("lru_clock", facts.unix_seconds() % (1 << 24));
}

void add_pause(const Facts& facts, Section& section) {
  const auto& pause = facts.call.services.shared.pause;
  const Duration left = pause ? std::max(pause->until - facts.call.now, Duration()) : Duration();
  const bool is_paused = left > Duration();
  const char* const actions = is_paused && pause->only_writes ? "write" : "all";
  section.add("paused_reason", is_paused ? "client_pause" : "none");
  section.add("paused_actions", is_paused ? actions : "none");
  section.add("paused_timeout_milliseconds", milliseconds_text(left));
}

void clients(const Facts& facts, Section& section) {
  const SharedState& shared = facts.call.services.shared;
  const ClientTotals totals = client_totals(facts);
  section.add("connected_clients", shared.statistics.clients);
  section.add("client_recent_max_input_buffer", totals.input_bytes_max);
  section.add("client_recent_max_output_buffer", totals.output_bytes_max);
  section.add("blocked_clients",
              shared.waiters.counted() + (shared.pause ? shared.pause->clients.size() : 0));
  section.add("tracking_clients", shared.tracking.clients().size());
  section.add("pubsub_clients", totals.subscribing);
  section.add("watching_clients", totals.watching);
  section.add("clients_in_timeout_table", shared.waiters.count_with_deadline());
  section.add("total_watched_keys", totals.watched_keys);
  section.add("monitors", shared.statistics.monitors.size());
  const Waiters::KeyCounts awaited = shared.waiters.count_keys();
  section.add("total_blocking_keys", awaited.all);
  section.add("total_blocking_keys_on_nokey", awaited.of_groups);
  add_pause(facts, section);
}

void memory(const Facts& facts, Section& section) {
  const replica::Status& status = facts.cluster.status;
  const std::uint64_t used = facts.call.services.process.used_memory();
  add_with_human("used_memory", used, section);
  for (const auto& [name, value] : facts.process) {
    const auto bytes = parse_unsigned<std::uint64_t>(value);
    if (!bytes || !name.contains("_memory") || name == "used_memory_startup") continue;
    section.add(name + "_human", human(*bytes));
    if (name == "used_memory_peak") section.add("used_memory_peak_perc", percent(used, *bytes));
  }
  section.add("used_memory_overhead", used - std::min<std::uint64_t>(used, status.state_bytes));
  section.add("used_memory_dataset", status.state_bytes);
  section.add("used_memory_dataset_perc", percent(status.state_bytes, used));
  section.add("used_memory_data_estimate", status.data_memory);
  section.add("used_memory_log", status.log_memory_bytes);
  add_with_human("used_memory_scripts", status.scripts.bytes, section);
  section.add("used_memory_scripts_eval", status.scripts.bytes - status.scripts.library_bytes);
  section.add("used_memory_functions", status.scripts.library_bytes);
  section.add("number_of_cached_scripts", status.scripts.scripts);
  section.add("number_of_functions", status.scripts.functions);
  section.add("number_of_libraries", status.scripts.libraries);
  add_with_human("maxmemory", facts.call.settings.maxmemory, section);
  section.add("maxmemory_policy", status.cache_settings.policy_of(facts.call.client.database));
  section.add("mem_replication_backlog", status.log_memory_bytes);
  section.add("mem_total_replication_buffers", status.log_memory_bytes);
  section.add("active_defrag_running", facts.activities.defragmenting_since ? 1 : 0);
  section.add("mem_clients_normal", client_totals(facts).bytes);
  section.add("lazyfree_pending_objects", 0);  // UNLINK frees the memory before it is answered
  section.add("lazyfreed_objects", 0);
  if (status.tiering.is_on || status.tiering.files > 0) {
    add_figures(tiering_figures(status.tiering), section);
  } else {
    section.add("data_tiering", 0);
  }
}

// Parsers split a field at its last '=', so those in a prefix are escaped.
std::string cache_fields(const kv::CacheRule& rule) {
  const std::string text = rule.text(',');
  std::string fields;
  for (const auto part : std::views::split(text, ',')) {
    const std::string_view field(part);
    const std::size_t value_at = field.find('=') + 1;
    fields.append(fields.empty() ? "" : ",").append(field.substr(0, value_at));
    fields += with_escapes(field.substr(value_at), {}, "=");
  }
  return fields;
}

void caches(const Facts& facts, Section& section) {
  const replica::Status& status = facts.cluster.status;
  section.add("caches_indexing", status.is_indexing_caches ? 1 : 0);
  for (std::size_t number = 0; const replica::CacheStatus& cache : status.caches) {
    kv::CacheRule rule = cache.rule;
    rule.budget_bytes = cache.budget_bytes;
    section.add(fmt::format("cache{}", number++),
                fmt::format("{},keys={},bytes={}", cache_fields(rule), cache.keys, cache.bytes));
  }
}

void search_indexes(const Facts& facts, Section& section) {
  const kv::Indexer& indexer = facts.call.services.machine.indexer();
  const std::vector<kv::IndexStatus> indexes = indexer.status();
  section.add("search_number_of_indexes", indexes.size());
  section.add("search_used_memory_indexes", indexer.bytes());
  for (std::size_t number = 0; const kv::IndexStatus& index : indexes) {
    const char* progress = index.percent < 100 ? "building" : "ready";
    section.add(
        fmt::format("index{}", number++),
        fmt::format("name={},db={},state={},percent={},documents={},failures={},bytes={},"
                    "backlog={},backlog_ms={}",
                    with_escapes(index.name, {}, "\\,=:"), index.database,
                    index.lacks_memory ? "no-memory" : progress, index.percent, index.documents,
                    index.failures, index.bytes, index.backlog, index.backlog_ms));
  }
}

// The progress is known only for a snapshot that is being received. Like Redis, this reports one
// second if the remaining time is unknown.
void add_loading(const Facts& facts, Section& section) {
  const replica::Status& status = facts.cluster.status;
  const auto seconds = facts.since(facts.activities.not_loading_at) / std::chrono::seconds(1);
  section.add("loading_start_time", facts.unix_seconds() - static_cast<std::uint64_t>(seconds));
  section.add("loading_total_bytes", status.snapshot_total);
  section.add("loading_rdb_used_mem", 0);
  section.add("loading_loaded_bytes", status.snapshot_received);
  section.add("loading_loaded_perc", hundredths(status.snapshot_received, status.snapshot_total));
  section.add("loading_eta_seconds", 1);
}

void persistence(const Facts& facts, Section& section) {
  const replica::Status& status = facts.cluster.status;
  section.add("loading", status.is_loading ? 1 : 0);
  section.add("async_loading", 0);
  if (status.is_loading) add_loading(facts, section);
  section.add("rdb_changes_since_last_save", status.unsaved_changes);
  section.add("rdb_bgsave_in_progress", status.making_snapshot ? 1 : 0);
  section.add("rdb_last_bgsave_status", status.snapshot_trouble.empty() ? "ok" : "err");
  const std::optional saving = facts.since(facts.activities.not_saving_at);
  section.add("rdb_last_bgsave_time_sec", seconds_text(facts.activities.last_snapshot_time));
  section.add("rdb_current_bgsave_time_sec",
              seconds_text(status.making_snapshot ? saving : std::nullopt));
  section.add("aof_enabled", 1);
  section.add("aof_rewrite_in_progress", 0);
  section.add("aof_rewrite_scheduled", 0);
  section.add("aof_last_bgrewrite_status", "ok");
  section.add("aof_last_write_status", status.storage_stalled ? "err" : "ok");
  section.add("aof_current_size", status.log_bytes);
}

void add_defragmentation(const Facts& facts, Section& section) {
  const Activities& done = facts.activities;
  const Duration current = facts.since(done.defragmenting_since.value_or(facts.call.now));
  section.add("active_defrag_hits", done.blocks_moved);
  section.add("active_defrag_misses", done.blocks_seen - done.blocks_moved);
  section.add("total_active_defrag_time", milliseconds_text(done.defragmenting_time + current));
  section.add("current_active_defrag_time", milliseconds_text(current));
}

void stats(const Facts& facts, Section& section) {
  const Statistics& statistics = facts.call.services.shared.statistics;
  const Instant now = facts.call.now;
  section.add("total_commands_processed", statistics.counts.commands);
  section.add("instantaneous_ops_per_sec", statistics.commands_per_second(now));
  add_figures(traffic_figures(statistics), section);
  section.add("instantaneous_input_kbps", kilobytes(statistics.bytes_in_per_second(now)));
  section.add("instantaneous_output_kbps", kilobytes(statistics.bytes_out_per_second(now)));
  add_figures(removal_figures(facts.cluster.status.removals - statistics.removals_at_reset()),
              section);
  section.add("pops_held_bytes", facts.call.services.machine.holds().bytes());
  section.add("sync_full", facts.cluster.status.snapshots_accepted);
  add_defragmentation(facts, section);
  using enum Subscriptions::Kind;
  const Subscriptions& subscriptions = facts.call.services.shared.subscriptions;
  section.add("pubsub_channels", subscriptions.topics(kChannel).size());
  section.add("pubsub_patterns", subscriptions.topics(kPattern).size());
  section.add("pubsubshard_channels", subscriptions.topics(kShardChannel).size());
  section.add("migrate_cached_sockets", 0);
  const Tracking& tracking = facts.call.services.shared.tracking;
  section.add("tracking_total_keys", tracking.keys());
  section.add("tracking_total_items", tracking.items());
  section.add("tracking_total_prefixes", tracking.prefixes().size());
  const Statistics::Counts& counts = statistics.counts;
  section.add("total_reads_processed", counts.reads);
  section.add("total_writes_processed", counts.writes);
  // If there are I/O threads, they serve all clients except those of the sentinel port.
  const bool has_threads =
      facts.call.settings.io_threads > 0U && !facts.call.services.is_sentinel();
  section.add("io_threaded_reads_processed", has_threads ? counts.reads : 0);
  section.add("io_threaded_writes_processed", has_threads ? counts.writes : 0);
  section.add("evicted_clients", counts.evicted_clients);
  section.add("client_output_buffer_limit_disconnections", counts.slow_readers);
  section.add("eventloop_duration_cmd_sum", counts.execution_sum.count());
  section.add("slowlog_commands_count", counts.slow_commands);
  using Milliseconds = std::chrono::duration<double, std::milli>;
  section.add("slowlog_commands_time_ms_max", two_decimals(Milliseconds(counts.slow_max).count()));
  section.add("slowlog_commands_time_ms_sum", two_decimals(Milliseconds(counts.slow_sum).count()));
  section.add("acl_access_denied_auth", statistics.acl_log.count_of("auth"));
  section.add("acl_access_denied_cmd", statistics.acl_log.count_of("command"));
  section.add("acl_access_denied_key", statistics.acl_log.count_of("key"));
  section.add("acl_access_denied_channel", statistics.acl_log.count_of("channel"));
}

void command_statistics(const Facts& facts, Section& section) {
  for (const auto& [name, command] : facts.call.services.shared.statistics.commands()) {
    const double mean = command.calls == 0 ? 0
                                           : static_cast<double>(command.microseconds) /
                                                 static_cast<double>(command.calls);
    section.add("cmdstat_" + std::string(name),
                "calls=" + std::to_string(command.calls + command.calls_by_scripts) + ",usec=" +
                    std::to_string(command.microseconds) + ",usec_per_call=" + two_decimals(mean) +
                    ",rejected_calls=" + std::to_string(command.rejected) +
                    ",failed_calls=" + std::to_string(command.failed));
  }
}

void error_statistics(const Facts& facts, Section& section) {
  for (const auto& [prefix, count] : facts.call.services.shared.statistics.errors()) {
    section.add("errorstat_" + prefix, "count=" + std::to_string(count));
  }
}

// The times, in microseconds, within which 50, 99 and 99.9 percent of the calls were answered.
void latency_statistics(const Facts& facts, Section& section) {
  for (const auto& [name, command] : facts.call.services.shared.statistics.commands()) {
    if (command.calls == 0) continue;
    const auto us = [&](double share) { return command.times.percentile(share).count(); };
    section.add("latency_percentiles_usec_" + std::string(name),
                fmt::format("p50={},p99={},p99.9={}", us(0.5), us(0.99), us(0.999)));
  }
}

// Lists the nodes that are connected to this one as its replicas. Only the leader has replicas.
void add_replicas(const Facts& facts, Section& section) {
  std::vector<std::string> lines;
  for (const ClusterNode& node : facts.cluster.nodes) {
    if (node.is_self || !node.state.is_up) continue;
    const auto& matches = facts.cluster.status.match;
    const auto match = matches.find(node.id);
    if (match == matches.end()) continue;
    lines.push_back("ip=" + node.address.host + ",port=" + std::to_string(node.address.port) +
                    ",state=" + (node.state.can_serve() ? "online" : "send_bulk") +
                    ",offset=" + std::to_string(match->second.value()) +
                    ",lag=" + seconds_text(node.state.silence));
  }
  section.add("connected_slaves", lines.size());
  for (std::size_t i = 0; i < lines.size(); ++i) section.add("slave" + std::to_string(i), lines[i]);
}

// The link to the leader. As in Redis, it counts as down while this node gets the whole data.
void add_master(const Facts& facts, Section& section) {
  const replica::Status& status = facts.cluster.status;
  const Cluster& cluster = facts.call.services.cluster;
  const NodeId leader = cluster.link() == Link::kCutOff ? NodeId() : cluster.leader();
  const auto address = leader ? cluster.client_address(leader) : std::nullopt;
  section.add("master_host", address ? address->host : "?");
  section.add("master_port", address ? address->port : 0);
  const bool is_syncing = status.snapshot_total > 0;
  const bool is_up = leader && !is_syncing;
  const auto silence = leader ? std::optional(cluster.state_of(leader).silence) : std::nullopt;
  section.add("master_link_status", is_up ? "up" : "down");
  section.add("master_last_io_seconds_ago", seconds_text(is_up ? silence : std::nullopt));
  section.add("master_sync_in_progress", is_syncing ? 1 : 0);
  section.add("slave_read_repl_offset", status.last_index.value());
  section.add("slave_repl_offset", status.applied_index.value());
  if (is_syncing) {
    section.add("master_sync_total_bytes", status.snapshot_total);
    section.add("master_sync_read_bytes", status.snapshot_received);
    section.add("master_sync_left_bytes", status.snapshot_total - status.snapshot_received);
    section.add("master_sync_perc", hundredths(status.snapshot_received, status.snapshot_total));
    section.add("master_sync_last_io_seconds_ago", seconds_text(silence));
  }
  if (!is_up) {
    const std::optional<Instant> linked_at = facts.activities.linked_at;
    section.add("master_link_down_since_seconds",
                seconds_text(linked_at ? std::optional(facts.since(*linked_at)) : std::nullopt));
  }
  // In Redis, 100 is the default, and a replica with 0 never becomes the master.
  section.add("slave_priority", std::ranges::count(status.voters, status.id) > 0 ? 100 : 0);
  section.add("slave_read_only", 0);
  section.add("replica_announced", 1);
  section.add("connected_slaves", 0);
}

void replication(const Facts& facts, Section& section) {
  const LocalCall& call = facts.call;
  const NodeId master = master_of(call.client, call.services, call.settings);
  call.client.was_told_replica = master != call.settings.node;
  section.add("role", call.client.was_told_replica ? "slave" : "master");
  // Clients decide by the role alone. Monitoring needs the link also where the role is `master`.
  const bool leads =
      call.services.cluster.leader() == call.settings.node && !call.client.was_told_replica;
  leads ? add_replicas(facts, section) : add_master(facts, section);
  // Offsets are indexes in the log of the cluster, so its id names their history.
  const replica::Status& status = facts.cluster.status;
  section.add("master_replid", fmt::format("{:016x}{:024}", status.membership.cluster, 0));
  section.add("master_repl_offset", status.commit_index.value());
  section.add("repl_backlog_active", 1);
  section.add("repl_backlog_size", facts.setting("repl-backlog-size"));
  section.add("repl_backlog_first_byte_offset", status.first_index.value());
  section.add("repl_backlog_histlen", status.last_index.value() + 1 - status.first_index.value());
  const kv::ImportState& import = call.services.machine.import_state();
  section.add("import_phase", import.phase_name());
  if (!import.is_active()) return;
  section.add("import_source", with_escapes(import.source, {}, "="));
  section.add("import_offset", import.offset);
  section.add("import_last_step_ms", import.stepped_ms);
}

void cluster(const Facts& facts, Section& section) {
  section.add("cluster_enabled", facts.call.is_standalone() ? 0 : 1);
}

// Tools take the databases from here. A client of the whole store also gets those that may have
// keys at other shards, because this node can't know that they are empty without waiting.
// Redis lists no empty database, and Datadog's check divides by the number of keys. So those lines
// are only for a client that names this section, as the tools do, or asks for everything.
void keyspace(const Facts& facts, Section& section) {
  const LocalCall& call = facts.call;
  const kv::ShardState& shards = call.services.machine.shards();
  std::uint32_t listed = 0;  // the databases below this number are shown in any case
  const bool wants_all = std::ranges::any_of(call.args, [](std::string_view word) {
    return kv::same_word(word, "keyspace") || kv::same_word(word, "everything");
  });
  if (wants_all && shards.has_several() && !call.client.takes_one_shard())
    listed = shards.own == kHomeShard ? 1 : call.settings.databases;
  std::uint32_t next = 0;
  const auto add_empty_below = [&](std::uint32_t end) {
    for (; next < std::min(end, listed); ++next) section.add_database(next, 0, 0, 0, 0);
  };
  for (const replica::DatabaseStatus& database : facts.cluster.status.databases) {
    add_empty_below(database.number);
    section.add_database(database.number, database.keys, database.keys_expiring,
                         database.ttl_mean_ms, database.hashes_expiring);
    next = database.number + 1;
  }
  add_empty_below(listed);
}

void raft(const Facts& facts, Section& section) {
  add_figures(raft_figures(facts.cluster.status), section);
}

void module_lines(const Facts& facts, Section& section) {
  for (const std::string_view name : usable_modules(facts.call)) {
    section.add("module", "name=" + std::string(name) + ",ver=" + std::to_string(kModuleVersion) +
                              ",api=1,filters=0,usedby=[],using=[],options=[]");
  }
}

struct Row {
  std::string_view title;
  void (*write)(const Facts&, Section&) = nullptr;  // the lines of the process follow these
  bool is_at_sentinel = false;
  bool is_default = true;  // see kv::InfoText::begin()
};
constexpr std::array kSections = {
    Row{.title = "Server", .write = server, .is_at_sentinel = true},
    Row{"TLS"},
    Row{.title = "Clients", .write = clients, .is_at_sentinel = true},
    Row{"Memory", memory},
    Row{"Persistence", persistence},
    Row{.title = "Stats", .write = stats, .is_at_sentinel = true},
    Row{"Replication", replication},
    Row{.title = "CPU", .is_at_sentinel = true},
    Row{"Modules", module_lines},
    Row{.title = "Commandstats", .write = command_statistics, .is_default = false},
    Row{.title = "Latencystats", .write = latency_statistics, .is_default = false},
    Row{"Errorstats", error_statistics},
    Row{"Cluster", cluster},
    Row{"Keyspace", keyspace},
    Row{"Raft", raft},
    Row{.title = "Caches", .write = caches, .is_default = false},
    Row{.title = "Search", .write = search_indexes, .is_default = false},
};

// The lines of the modules all have the same name. Hangfire, which uses StackExchange.Redis, fails
// if a plain INFO repeats a name.
bool is_default_for(const ClientState& client, const Row& row) {
  const bool may_be_hangfire =
      client.library() == Library::kStackExchange || client.has_echoed_guid;
  return row.is_default && !(may_be_hangfire && row.write == module_lines);
}

// The sentinel port shares the node's process, but has its own port and a lasting id.
std::vector<std::pair<std::string, std::string>> process_lines(const LocalCall& call) {
  auto lines = call.services.process.process_info();
  if (!call.services.is_sentinel()) return lines;
  const Address own = Address::parse(call.client.local_address).value_or(Address());
  for (auto& [name, value] : lines) {
    if (name == "run_id") value = node_name(call.settings.node);
    if (name == "tcp_port") value = std::to_string(own.port);
  }
  return lines;
}

// INFO [section …]
Reply do_info(LocalCall& call) {
  kv::InfoText text(call.args.subspan(1));
  add_info_sections(call, text);
  return text.take();
}

}  // namespace

void add_info_sections(const LocalCall& call, kv::InfoText& text) {
  const Facts facts{call, view_cluster(call.client, call.services, call.settings),
                    process_lines(call), call.services.process.activities()};
  for (const Row& row : kSections) {
    if (call.services.is_sentinel() && !row.is_at_sentinel) continue;
    if (!text.begin(row.title, is_default_for(call.client, row))) continue;
    if (row.write != nullptr) row.write(facts, text);
    for (const auto& [name, value] : facts.process) {
      if (section_of(name) == row.title) text.add(name, value);
    }
    add_idle_fields(row.title, text);
  }
}

// clang-format off
constexpr LocalCommand kInfoTable[] = {
    {.spec = {.name = "info", .arity = -1, .categories = categories({"dangerous"}),
     .since = "1.0.0", .syntax = "[section ...]",
     .summary = "Reports on this node, in sections of `name:value` lines."}, .run = do_info},
};
// clang-format on
constexpr LocalRows kInfoRows{group::kServer, kInfoTable};

}  // namespace holdfast::frontend
