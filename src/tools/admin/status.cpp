// The commands that show the nodes: `status` and `member list`.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <set>

#include "base/patience.hpp"
#include "health/text.hpp"
#include "tools/admin/admin.hpp"
#include "tools/admin/shards.hpp"
#include "tools/admin/visit.hpp"

namespace holdfast::tools {

namespace {

constexpr auto kStatusPatience = std::chrono::seconds(5);
constexpr auto kStatusPause = std::chrono::milliseconds(100);

std::string or_dash(const std::string& text) {
  return text.empty() ? "-" : text;
}

std::string number_or_dash(const Fields& member, const std::string& name) {
  const auto number = member.maybe_number(name);
  return number ? std::to_string(*number) : "-";
}

void print_table(Environment& environment, const std::vector<Fields>& members) {
  constexpr auto kLine = "{:>5}  {:<14} {:<8} {:<22} {:<22} {:>10} {:>8}  {}\n";
  environment.print(fmt::format(kLine, "ID", "STANDING", "ROLE", "PEERS", "CLIENTS", "MATCH", "LAG",
                                "CONNECTED"));
  for (const Fields& member : members) {
    environment.print(
        fmt::format(kLine, member.number("id"), member.text("standing"),
                    member.number("leader") != 0 ? "leader" : "-", or_dash(member.text("address")),
                    or_dash(member.text("client_address")), number_or_dash(member, "match"),
                    number_or_dash(member, "lag"), member.number("connected") != 0 ? "yes" : "no"));
  }
}

void print_json(Environment& environment, const std::vector<Fields>& members) {
  constexpr std::array kTexts{"address", "client_address", "standing"};
  constexpr std::array kNumbers{"id", "replaces", "leader", "connected"};
  boost::json::array rows;
  for (const Fields& member : members) {
    boost::json::object row;
    for (const char* name : kNumbers) row[name] = member.number(name);
    for (const char* name : kTexts) row[name] = member.text(name);
    for (const char* name : {"match", "lag"}) {
      const auto number = member.maybe_number(name);
      row[name] = number ? boost::json::value(*number) : boost::json::value(nullptr);
    }
    rows.push_back(std::move(row));
  }
  environment.print(boost::json::serialize(rows) + "\n");
}

struct Row {
  Address address;
  std::expected<Fields, std::string> status;
  ShardId shard = {};
  bool refuses_login = false;
};

constexpr std::array kNumbers{"id",
                              "term",
                              "leader",
                              "voted_for",
                              "last_index",
                              "commit_index",
                              "applied_index",
                              "keys",
                              "sessions",
                              "pending_writes",
                              "pending_reads",
                              "pending_bytes",
                              "cluster_time_ms",
                              "storage_stalled",
                              "membership_settled",
                              "rules",
                              "rules_known",
                              "first_index",
                              "snapshot_index",
                              "log_bytes",
                              "log_memory_bytes",
                              "making_snapshot",
                              "snapshots_sending",
                              "snapshot_received",
                              "snapshot_total",
                              "import_stepped_ms"};
constexpr std::array kTexts{"role",       "leader_address",   "digest",       "cluster",
                            "membership", "snapshot_trouble", "import_source"};

void print_table(Environment& environment, const std::vector<Row>& rows, bool digest) {
  constexpr auto kLine = "{:<22} {:>3}  {:<13} {:>6} {:>6} {:>10} {:>10} {:>10}  {}\n";
  const bool has_shards = std::ranges::any_of(rows, [](const Row& row) { return !!row.shard; });
  const auto ending = [&](const std::string& digest_text, const std::string& shard) {
    return has_shards ? fmt::format("{:<{}}{:>5}", digest_text, digest ? 18 : 0, shard)
                      : digest_text;
  };
  environment.print(fmt::format(kLine, "ADDRESS", "ID", "ROLE", "TERM", "LEADER", "LAST", "COMMIT",
                                "APPLIED", ending(digest ? "DIGEST" : "", "SHARD")));
  for (const Row& row : rows) {
    const std::string address = row.address.to_string();
    if (!row.status) {
      environment.print(
          fmt::format("{:<22}   -  {}\n", address, health::as_text(row.status.error())));
      continue;
    }
    const Fields& status = *row.status;
    const auto leader = status.number("leader");
    environment.print(fmt::format(
        kLine, address, status.number("id"), status.text("role"), status.number("term"),
        leader == 0 ? "-" : std::to_string(leader), status.number("last_index"),
        status.number("commit_index"), status.number("applied_index"),
        ending(status.text("digest"), row.shard ? std::to_string(row.shard.value()) : "-")));
  }
}

bool is_being_restored(const Row& row) {
  return row.status && health::names_a_backup(row.status->text("import_source"));
}

void print_import(Environment& environment, const std::vector<Row>& rows) {
  const auto leader =
      std::ranges::find_if(rows, [](const Row& row) { return row.status && row.status->leads(); });
  const Row& row = leader != rows.end() ? *leader : rows.front();
  if (!row.status || row.status->text("import_source").empty()) return;
  if (is_being_restored(row))
    return environment.print(
        "\nA backup is being restored, and clients get LOADING. If `holdfast restore` has ended, "
        "repeat it,\nor run `holdfast restore --abort`.\n");
  const std::chrono::milliseconds stepped(row.status->number("import_stepped_ms"));
  const auto silence = std::chrono::milliseconds(environment.unix_ms()) - stepped;
  environment.print(fmt::format(
      "\nThe cluster follows {}, and refuses other writers. `holdfast import` last wrote {} s "
      "ago.\n{}`holdfast import --end` ends this.\n",
      row.status->text("import_source"),
      std::max<std::int64_t>(silence / std::chrono::seconds(1), 0),
      silence < std::chrono::milliseconds(health::kImportSilentMsMax)
          ? ""
          : "The import has stalled: its source is gone or busy, or the tool has ended.\n"));
}

void print_json(Environment& environment, const std::vector<Row>& rows) {
  boost::json::array nodes;
  for (const Row& row : rows) {
    boost::json::object node;
    node["address"] = row.address.to_string();
    if (!row.status) {
      node["error"] = row.status.error();
    } else {
      for (const char* name : kTexts) node[name] = row.status->text(name);
      for (const char* name : kNumbers) node[name] = row.status->number(name);
    }
    if (row.shard) node["shard"] = row.shard.value();
    nodes.push_back(std::move(node));
  }
  environment.print(boost::json::serialize(nodes) + "\n");
}

// A node is shown whatever cluster it belongs to, because the user may be looking for just that.
std::vector<Row> ask_all(Environment& environment, const Endpoints& endpoints, bool digest) {
  const Words question = digest ? Words{"RAFT", "STATUS", "DIGEST"} : Words{"RAFT", "STATUS"};
  std::vector<Row> rows;
  for (const Address& address : endpoints.addresses) {
    try {
      Cluster cluster(environment, {{address}, endpoints.access});
      cluster.accept_shards();
      Link link = cluster.open(address, false).link;
      const Fields status = Fields::of_pairs(link.demand(question));
      client::refuse_old_node(link, status.number("rules_known"));
      rows.push_back({address, status, cluster.shard()});
    } catch (const Failure& failure) {
      rows.push_back({address,
                      std::unexpected(failure.cause_at(address)),
                      {},
                      failure.error().refuses_login()});
    }
  }
  return rows;
}

// A node that has only just started will serve in a moment, and the news of other shards is up to a
// second old.
bool may_serve_soon(const health::View& view) {
  const health::Verdict verdict = health::judge(view);
  if (verdict.serves) return false;
  const health::Facts& own = view.own();
  if (!own.raft.is_caught_up || own.obstacles.asks_shards) return true;
  return health::serves(view) && std::ranges::any_of(verdict.shards, [&](const auto& shard) {
           const auto row = std::ranges::find(own.shards, shard.shard, &health::ShardFacts::shard);
           return !shard.serves && row != own.shards.end() && row->is_up;
         });
}

// Shows what this node knows beyond the rows, and returns the exit code. A user who may not ask for
// the verdict gets only the table of shards.
int show_store(Environment& environment, const Row& row, const client::Access& access, bool json,
               Instant end) {
  Cluster store(environment, {{row.address}, access});
  store.accept_shards();
  Testimony view = ask_for_view(store, row.address);
  while (view && may_serve_soon(*view) && environment.now() < end) {
    environment.pause(kStatusPause);
    view = ask_for_view(store, row.address);
  }
  int exit_code = is_being_restored(row) ? 1 : 0;
  if (row.shard && !json) {
    environment.print("\n");
    exit_code |= show_shards(environment, store, false, stretched(kStatusPatience));
  }
  if (!view) return exit_code;
  const bool has_lost_files = std::ranges::any_of(view->members, [](const health::Member& member) {
    return member.current() != nullptr && !member.facts->disk.lost_files.empty();
  });
  const health::Verdict verdict = health::judge(*view);
  if (!row.shard && verdict.serves && !has_lost_files) return exit_code;
  std::string text = "\nVerdict: " + verdict.summary + "\n";
  for (const health::Problem& problem : verdict.problems)
    text += fmt::format("{:<10}{}\n", problem.severity_name(), health::as_text(problem.text));
  if (!verdict.problems.empty()) text += "`holdfast doctor` says what to do.\n";
  if (!json) environment.print(text);
  return verdict.serves ? exit_code : 1;
}

}  // namespace

int list_members(Environment& environment, Cluster& cluster, bool json, Duration timeout) {
  const auto list = [&](Attempts attempts) {
    const auto members = Fields::of_rows(cluster.demand({"RAFT", "MEMBERS"}, attempts));
    json ? print_json(environment, members) : print_table(environment, members);
  };
  try {
    list({Choice::kLeader, timeout});
    return 0;
  } catch (const LinkLost& lost) {
    environment.notice(std::string("no leader was found: ") + lost.what());
  }
  list({Choice::kAny, {}});
  return 1;
}

// If no node knows a leader, the servers may only just have been started. So this function waits
// for one, up to kStatusPatience.
int show_status(Environment& environment, const Endpoints& endpoints, bool json, bool digest) {
  const auto knows_leader = [](const Row& row) {
    return row.status && row.status->number("leader") != 0;
  };
  const auto end = environment.now() + stretched(kStatusPatience);
  std::vector<Row> rows = ask_all(environment, endpoints, digest);
  while (std::ranges::none_of(rows, knows_leader) && environment.now() < end) {
    environment.pause(kStatusPause);
    rows = ask_all(environment, endpoints, digest);
  }
  json ? print_json(environment, rows) : print_table(environment, rows, digest);
  if (!json) print_import(environment, rows);
  std::set<std::string> clusters;
  std::set<ShardId> shards;
  for (const Row& row : rows) {
    if (!row.status || row.status->number("last_index") == 0) continue;
    clusters.insert(row.status->text("cluster"));
    shards.insert(row.shard);
  }
  const Row& witness = *std::ranges::max_element(
      rows, {}, [&](const Row& row) { return std::pair(!!row.shard, knows_leader(row)); });
  const int exit_code =
      witness.status ? show_store(environment, witness, endpoints.access, json, end) : 1;
  if (clusters.size() > shards.size())
    environment.notice("these nodes belong to different clusters");
  if (std::ranges::any_of(rows, &Row::refuses_login)) environment.notice(kLoginAdvice);
  const bool all_answer = std::ranges::all_of(rows, [](const Row& row) { return !!row.status; });
  return all_answer && std::ranges::any_of(rows, knows_leader) ? exit_code : 1;
}

}  // namespace holdfast::tools
