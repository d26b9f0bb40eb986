#include "tools/import/source.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace holdfast::tools::importing {
namespace {

constexpr Duration kSentinelTime = std::chrono::seconds(3);
constexpr Duration kSourceConnectTime = std::chrono::seconds(10);

// Sends an optional query, which an ACL or a hosted server may deny. Returns such an error as the
// reply, and throws only for transient errors and failed logins.
resp::Value ask_if_allowed(Link& server, const Words& words) {
  resp::Value reply = server.call(words);
  if (const std::string* error = error_in(reply)) {
    const resp::ErrorRow& row = resp::classify_error(*error);
    if (row.is_passing() || row.refuses_login()) server.throw_if_error(reply, words[0]);
  }
  return reply;
}

// Whether a server that has rejected CLUSTER INFO with `refusal` is certainly standalone. If INFO
// does not show the server's mode, this asks with HELLO, which needs no permission.
bool is_surely_no_cluster(Link& server, const Fields& info, const resp::Value& refusal) {
  if (info.text("cluster_enabled") == "1") return false;
  const std::string* error = error_in(refusal);
  if (error != nullptr && error->contains("cluster support disabled")) return true;
  std::string mode = info.text(info.fields.contains("server_mode") ? "server_mode" : "redis_mode");
  if (mode.empty()) mode = Fields::of_pairs(server.call({"HELLO", "2"})).text("mode");
  // A proxy that reports no mode and lacks the CLUSTER command also counts as standalone, because
  // no cluster client could use it.
  return mode == "standalone" || (mode.empty() && !info.fields.empty() && lacks_command(refusal));
}

// Warns if the server's data may be incomplete or stale. Throws Failure if the import needs all
// masters, but can't find out whether there are more.
void weigh_doubts(Environment& environment, Link& link, const SourceInfo& about,
                  const Options& options) {
  if (about.may_be_shard) {
    const std::string doubt =
        link.name() + " may be a node of a Redis Cluster, and refuses CLUSTER INFO. ";
    if (!options.only_named_node) {
      throw Failure(doubt +
                    "So its other masters can't be found. Give the source's user the "
                    "permissions +info +cluster|info +cluster|slots +cluster|nodes");
    }
    environment.notice(doubt + "So the keys of other masters are left out");
  }
  if (about.is_replica() && about.info.text("master_link_status") != "up")
    environment.notice(link.name() + " has lost its master, so its data may be old");
}

Address address_from(const std::string& host, std::uint64_t port) {
  return {host, static_cast<std::uint16_t>(port)};
}

}  // namespace

Position SourceInfo::position() const {
  return {info.text("master_replid"), info.number("master_repl_offset")};
}

bool SourceInfo::has_history(const std::string& id) const {
  return !id.empty() && (id == info.text("master_replid") || id == info.text("master_replid2"));
}

bool SourceInfo::has_passed(const Position& earlier) const {
  if (earlier.id == position().id) return earlier.offset <= position().offset;
  return has_history(earlier.id) && earlier.offset < info.number("second_repl_offset");
}

// Queries the server's state. Avoids PING, which fails with MISCONF if the server can't save its
// data. Such a server can still be imported.
SourceInfo ask_about(Link& server) {
  const resp::Value info = ask_if_allowed(server, {"INFO"});
  SourceInfo about{
      .info = Fields::of_info(info),
      .is_empty = text_in(info).contains("# Keyspace") && !text_in(info).contains(":keys="),
      .product = Product(info)};
  if (about.info.number("loading") != 0) throw LinkLost(server.name() + " is loading its data");
  if (about.is_replica() && about.is_empty && about.info.text("master_link_status") != "up") {
    throw LinkLost(server.name() + " is an empty replica without a link to its master");
  }
  if (about.info.text("cluster_enabled") != "0") {
    const resp::Value reply = ask_if_allowed(server, {"CLUSTER", "INFO"});
    const Fields cluster = Fields::of_info(reply);
    about.may_be_shard = cluster.fields.empty() && !is_surely_no_cluster(server, about.info, reply);
    about.is_shard = cluster.number("cluster_size") > 1;
    // Holdfast always claims to be a cluster. But its regular port serves all keys by forwarding,
    // so treat that as a single server. Its shard port answers MOVED, like a real cluster node.
    const bool forwards =
        about.is_holdfast() && !is_error(server.call({"EXISTS", ""}), resp::ErrorCode::kMoved);
    about.is_cluster = about.is_shard || (!cluster.fields.empty() && !forwards);
    if (about.is_replica()) server.call({"READONLY"});  // otherwise it redirects all reads
  }
  if (const auto value = setting_of(server, kFenceSetting)) about.is_fenced = *value == kFenceValue;
  return about;
}

std::string url_of_source(const Server& named, const std::string& sentinel_master) {
  return named.url() + (sentinel_master.empty() ? "" : "#" + sentinel_master);
}

Source::Source(Environment& environment, const Server& named, const Options& options)
    : environment_(&environment),
      routes_(named, options.address_map),
      server_(named),
      node_{named.address},
      master_(options.sentinel_master),
      url_(url_of_source(named, master_)) {}

// If one master has all slots, `slots_` stays empty, so that the import records that master like a
// standalone server.
Source::Source(const Source& named, SourceCluster cluster, SlotSet slots) : Source(named) {
  cluster_ = std::move(cluster);
  if (slots.size() < kSlotCount) slots_ = std::move(slots);
}

std::string Source::label() const {
  const SlotSet slots = served_slots();
  return "slots " + slots.spans().front().text() + (slots.spans().size() > 1 ? ",…" : "");
}

SourceInfo Source::examine(Link& link) const {
  SourceInfo about = ask_about(link);
  if (cluster_ && about.is_replica()) throw LinkLost(link.name() + " has become a replica");
  return about;
}

Link Source::connect() {
  if (cluster_) {
    node_ = find_master().node;
    Link link = connect_again();
    server_.address = link.address();
    cluster_->require_settled(link, served_slots());
    return link;
  }
  if (!has_sentinel()) {
    // The address may be a sentinel's. Many sentinels have no password, and the credentials may be
    // only for the master. So send AUTH separately, and tolerate its failure if this is a sentinel.
    const Server without_login{server_.address, {.tls = server_.access.tls}};
    Link link = routes_.open(*environment_, without_login, kSourceConnectTime);
    const Words login = server_.access.auth_command();
    const resp::Value welcome = login.empty() ? resp::Value() : link.call(login);
    const Fields about = Fields::of_info(link.call({"INFO", "server"}));
    if (about.text("redis_mode") != "sentinel" && about.text("server_mode") != "sentinel") {
      link.throw_if_error(welcome, "AUTH");
      if (master_.empty()) return link;
      throw Failure(link.name() +
                    " is no sentinel, or refuses INFO, so the URL can't name a master");
    }
    sentinels_.push_back(welcome.is_error() ? without_login : server_);
  }
  node_ = ask_sentinels().node;
  const Address master = routes_.mapped(announced());
  if (std::exchange(server_.address, master) != master) {
    environment_->notice(fmt::format("the sentinels name {} as the master {}", master.to_string(),
                                     in_quotes(master_)));
  }
  return connect_again();
}

Link Source::connect_again() {
  if (cluster_) return cluster_->open(*environment_, node_);
  if (!has_sentinel()) return {*environment_, server_};
  return routes_.open(*environment_, server_, kSourceConnectTime, {announced().host});
}

// A server that fails to save the snapshot just closes the connection, so check INFO for the cause.
File Source::receive_snapshot(ReplicaLink& replica) {
  try {
    return replica.receive_snapshot();
  } catch (const LinkLost&) {
    Link link = connect_again();
    if (ask_about(link).info.text("rdb_last_bgsave_status") != "err") throw;
    throw NoSnapshot(
        "the source can't save a snapshot (after CONFIG SET repl-diskless-sync yes, it needs no "
        "disk for that)");
  }
}

Source::Master Source::find_master() {
  if (!cluster_) return ask_sentinels();
  const SourceCluster::Layout layout = cluster_->ask(*environment_);
  return {layout.master_of(served_slots()).node, !layout.is_up};
}

Source::Master Source::ask_sentinels() {
  for (std::size_t left = sentinels_.size();;) {
    try {
      Link sentinel = routes_.open(*environment_, sentinels_.front(), kSentinelTime);
      return ask_sentinel(sentinel);
    } catch (const LinkLost&) {
      std::ranges::rotate(sentinels_, sentinels_.begin() + 1);
      if (--left == 0) throw;
    }
  }
}

Source::Master Source::ask_sentinel(Link& sentinel) {
  const auto masters = Fields::of_rows(sentinel.demand({"SENTINEL", "MASTERS"}, kSentinelTime));
  Words names;
  for (const Fields& master : masters) names.push_back(master.text("name"));
  if (master_.empty() && names.size() == 1) master_ = names.front();
  const auto at = static_cast<std::size_t>(std::ranges::find(names, master_) - names.begin());
  if (at == names.size()) {
    throw Failure(fmt::format("{} is a sentinel, and watches {}. Name a master as in {}#NAME",
                              sentinel.name(),
                              names.empty() ? "nothing" : fmt::to_string(fmt::join(names, ", ")),
                              sentinels_.front().url()));
  }
  const resp::Value peers = sentinel.call({"SENTINEL", "SENTINELS", master_}, kSentinelTime);
  for (const Fields& peer : Fields::of_rows(peers)) {
    const Server other{routes_.mapped(address_from(peer.text("ip"), peer.number("port"))),
                       sentinels_[0].access};
    if (std::ranges::count(sentinels_, other.address, &Server::address) == 0) {
      sentinels_.push_back(other);
    }
  }
  // Ask for the address separately. During a failover, this command already names the promoted
  // replica, while SENTINEL MASTERS still shows the old master.
  const resp::Value reply =
      sentinel.demand({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", master_}, kSentinelTime);
  const auto& parts = items_in(reply);
  if (parts.size() != 2) throw LinkLost(sentinel.name() + " knows no address of the master");
  const std::string flags = masters[at].text("flags");
  return {{address_from(text_in(parts[0]), number_in(parts[1]).value_or(0))},
          flags.contains("_down") || flags.contains("failover")};
}

// Throws if this master is migrating slots. Asking another node would not do, because only the two
// masters involved know of an unfinished migration.
void Source::require_settled() {
  if (!cluster_) return;
  Link link = connect_again();
  cluster_->require_settled(link, served_slots());
}

bool Source::is_failing_over() {
  if (!has_failovers()) return false;
  require_settled();
  const Master master = find_master();
  return master.is_in_doubt || master.node.announced != announced();
}

// Starts a task that detects a failover by polling the sentinels or the other nodes. Watching the
// replication link is not enough, because a hung or partitioned master leaves the link open. If
// slots move, the task throws MustStartOver, and so does the caller's next connect().
std::unique_ptr<Task> Source::watch_for_failover() {
  if (!has_failovers()) return nullptr;
  return environment_->spawn([this, source = *this](Environment& own) mutable {
    for (source.use(own);;) {
      own.pause(std::chrono::seconds(1));
      try {
        const Master master = source.find_master();
        // find_master() has updated the node list in the task's copy, `source`. Keep that list,
        // because after a failover, a newly added replica may be the only node left to ask.
        cluster_ = source.cluster_;
        if (master.node.announced != source.announced()) return;
        source.require_settled();
      } catch (const LinkLost&) {  // NOLINT(bugprone-empty-catch): the master may still be well
      }
    }
  });
}

Words SourceView::names() const {
  Words all;
  for (const Master& master : masters) all.push_back(master.source.slots().text());
  return all;
}

bool SourceView::is_empty() const {
  return std::ranges::all_of(masters, [](const Master& master) { return master.about.is_empty; });
}

void SourceView::require_unmoved_slots() {
  for (Master& master : masters) {
    if (master.source.is_of_cluster()) master.source.connect();
  }
}

SourceView look_at_source(Environment& environment, const Server& named, const Options& options) {
  SourceView view{url_of_source(named, options.sentinel_master), {}};
  Source entry(environment, named, options);
  Link link = entry.connect();
  SourceInfo about = ask_about(link);
  weigh_doubts(environment, link, about, options);
  if (!about.is_cluster || options.only_named_node) {
    view.masters.push_back({std::move(entry), std::move(link), std::move(about)});
    return view;
  }
  SourceCluster cluster({named, options.address_map}, link);
  const SourceCluster::Layout layout = cluster.ask(environment);
  if (!layout.unserved.empty()) {
    throw Failure(fmt::format(
        "no master of the source has the slots {}, so keys may be missing. Assign them first",
        layout.unserved.text()));
  }
  for (const SourceCluster::Master& master : layout.masters) {
    Source source(entry, cluster, master.slots);
    try {
      Link own = source.connect();
      SourceInfo own_about = source.examine(own);
      view.masters.push_back({source, std::move(own), std::move(own_about)});
    } catch (const LinkLost& lost) {
      throw LinkLost(
          fmt::format("the source's master of the {} can't be reached: {}\nIf it has another "
                      "address from here, add --source-address-map ANNOUNCED=REACHED",
                      source.label(), lost.what()));
    }
  }
  const auto is_home = [](SourceView::Master& master) {
    return client::shard_in(master.link->call({"RAFT", "ID"})).value() <= kHomeShard.value();
  };
  if (about.is_holdfast() && options.databases.source != 0U &&
      std::ranges::none_of(view.masters, is_home)) {
    throw Failure(
        "shard 1 of the source has no slots, so its databases can't be found. Add "
        "--source-database 0, or use `holdfast export`");
  }
  return view;
}

}  // namespace holdfast::tools::importing
