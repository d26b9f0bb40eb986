#include "cli/commands.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <iostream>
#include <memory>
#include <thread>

#include "cli/endpoints.hpp"
#include "client/node_status.hpp"

namespace holdfast::cli {

namespace {

struct Row {
  Address address;
  std::expected<client::NodeStatus, std::string> status;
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

void print_table(const std::vector<Row>& rows, bool digest) {
  constexpr auto kLine = "{:<22} {:>3}  {:<13} {:>6} {:>6} {:>10} {:>10} {:>10}  {}\n";
  std::cout << fmt::format(kLine, "ADDRESS", "ID", "ROLE", "TERM", "LEADER", "LAST", "COMMIT",
                           "APPLIED", digest ? "DIGEST" : "");
  for (const Row& row : rows) {
    const std::string address = row.address.to_string();
    if (!row.status) {
      std::cout << fmt::format("{:<22}   -  {}\n", address, row.status.error());
      continue;
    }
    const client::NodeStatus& status = *row.status;
    const auto leader = status.number("leader");
    std::cout << fmt::format(kLine, address, status.number("id"), status.text("role"),
                             status.number("term"), leader == 0 ? "-" : std::to_string(leader),
                             status.number("last_index"), status.number("commit_index"),
                             status.number("applied_index"), status.text("digest"));
  }
}

void print_import(const std::vector<Row>& rows) {
  const auto leader =
      std::ranges::find_if(rows, [](const Row& row) { return row.status && row.status->leads(); });
  const Row& row = leader != rows.end() ? *leader : rows.front();
  if (!row.status || row.status->text("import_source").empty()) return;
  const std::chrono::milliseconds stepped(row.status->number("import_stepped_ms"));
  const auto silence = std::chrono::system_clock::now().time_since_epoch() - stepped;
  std::cout << fmt::format(
      "\nThe cluster follows {}, and refuses other writers. `holdfast import` last wrote {} s "
      "ago.\n`holdfast import --end` ends this.\n",
      row.status->text("import_source"),
      std::max<std::int64_t>(silence / std::chrono::seconds(1), 0));
}

void print_json(const std::vector<Row>& rows) {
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
    nodes.push_back(std::move(node));
  }
  std::cout << boost::json::serialize(nodes) << "\n";
}

std::vector<Row> ask_all(const Endpoints& endpoints, bool digest) {
  std::vector<Row> rows;
  for (const Address& address : endpoints.addresses) {
    rows.push_back({address, digest ? client::ask_status_and_digest(address, endpoints.access)
                                    : client::ask_status(address, endpoints.access)});
  }
  return rows;
}

// If no node knows a leader, the servers may only just have been started. So this function waits
// for one, up to kPatience.
int show(const Endpoints& endpoints, bool json, bool digest) {
  constexpr auto kPatience = std::chrono::seconds(5);
  constexpr auto kStatusPause = std::chrono::milliseconds(100);
  const auto knows_leader = [](const Row& row) {
    return row.status && row.status->number("leader") != 0;
  };
  const auto end = std::chrono::steady_clock::now() + kPatience;
  std::vector<Row> rows = ask_all(endpoints, digest);
  while (std::ranges::none_of(rows, knows_leader) && std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(kStatusPause);
    rows = ask_all(endpoints, digest);
  }
  json ? print_json(rows) : print_table(rows, digest);
  if (!json) print_import(rows);
  const bool all_answer = std::ranges::all_of(rows, [](const Row& row) { return !!row.status; });
  return all_answer && std::ranges::any_of(rows, knows_leader) ? 0 : 1;
}

}  // namespace

void add_status_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("status",
                                         "Show the role, term and log indexes of each node\n"
                                         "in --endpoints.\n"
                                         "Exit code 1: a node does not answer, or none knows\n"
                                         "a leader");
  const auto endpoints = add_endpoints(*command);
  const auto json = std::make_shared<bool>(false);
  command->add_flag("--json", *json, "One JSON array, for programs");
  const auto digest = std::make_shared<bool>(false);
  command->add_flag("--digest", *digest,
                    "Also show a digest of the data. Nodes that have\n"
                    "applied the same log entries have equal digests.\n"
                    "This takes time: a node has to read all data that\n"
                    "changed since its last digest");
  command->callback(
      [endpoints, json, digest, &exit_code] { exit_code = show(*endpoints, *json, *digest); });
}

}  // namespace holdfast::cli
