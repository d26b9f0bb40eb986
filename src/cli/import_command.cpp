#include <CLI/CLI.hpp>
#include <filesystem>
#include <memory>
#include <optional>
#include <ranges>
#include <string>

#include "base/text_file.hpp"
#include "cli/commands.hpp"
#include "cli/endpoints.hpp"
#include "cli/settings/addresses.hpp"
#include "cli/settings/settings.hpp"
#include "tools/bucket/path.hpp"
#include "tools/import/import.hpp"

namespace holdfast::cli {

namespace {

namespace importing = tools::importing;

// "ANNOUNCED=REACHED,…", where both sides are HOST:PORT, or both are hosts.
importing::AddressMap read_address_map(const std::string& text) {
  const auto side = [](std::string_view part) {
    const std::string address(without_edge_blanks(part));
    return read_address(address.contains(':') && !address.ends_with(']') ? address
                                                                         : address + ":0");
  };
  importing::AddressMap map;
  for (const auto part : std::views::split(text, ',')) {
    const std::string_view item(part);
    const std::size_t equals = item.find('=');
    if (equals != item.npos)
      map.emplace_back(side(item.substr(0, equals)), side(item.substr(equals + 1)));
    if (equals == item.npos || (map.back().first.port == 0) != (map.back().second.port == 0))
      throw BadValue(shown(item) + " is neither HOST:PORT=HOST:PORT nor HOST=HOST");
  }
  return map;
}

// The Redis server from which data comes.
struct SourceSettings {
  explicit SourceSettings(CLI::App& command) : settings(command) {
    settings.add_text("source-user", "User to log in as at the source", access.user);
    settings.add_secret("source-password", SecretKind::kPassword, "",
                        "File that contains the source's password. The\n"
                        "variable HOLDFAST_SOURCE_PASSWORD can have it too",
                        access.password);
    settings.add_path(
        "source-tls-ca-cert-file", "FILE",
        "Certificates of the authorities by which the\nsource's certificate is checked",
        files.authorities);
    settings.add_path("source-tls-cert-file", "FILE",
                      "Certificate by which this client proves to the\nsource who it is",
                      files.certificate);
    settings.add_path("source-tls-key-file", "FILE", "Private key of that certificate", files.key);
    settings.add_text(
        "source-tls-name",
        "Name for which the source's certificate is checked,\nif it is not the host of the URL",
        tls_name);
    settings.add_list(
        "source-address-map", "ANNOUNCED=REACHED,…",
        "Where this machine reaches the servers that a Redis\n"
        "Cluster or a sentinel announces, as\n"
        "HOST:PORT=HOST:PORT or HOST=HOST",
        [this](const Given& given, Remarks&) { address_map = read_address_map(given.text); });
  }

  // A URL of a sentinel may end with #NAME for one of its masters.
  importing::Server read(std::string url, importing::Options& options) {
    if (const std::size_t mark = url.find_last_of("#@");
        mark != std::string::npos && url[mark] == '#') {
      options.sentinel_master = url.substr(mark + 1);
      url.resize(mark);
    }
    read_and_warn(settings);
    options.address_map = address_map;
    ServerList servers;
    try {
      servers = read_servers(url);
    } catch (const BadValue& error) {
      throw CLI::ValidationError("the source", error.what());
    }
    if (servers.addresses.size() != 1)
      throw CLI::ValidationError("the source is one server; of a Redis Cluster, name any node");
    take_login(servers, Source::kFlag, {access.user, settings.source_of("source-user")},
               {access.password, settings.source_of("source-password")});
    if (servers.uses_tls || !files.authorities.empty() || !files.certificate.empty() ||
        !tls_name.empty()) {
      auto context = tls::Context::from_files(files, tls::Demand::kRequired);
      if (!context) throw CLI::ValidationError(context.error());
      access.tls = std::make_shared<const tls::Context>(context->for_server_name(tls_name));
    }
    return {servers.addresses.front(), access};
  }

  Settings settings;
  client::Access access;
  tls::Files files;
  std::string tls_name;
  importing::AddressMap address_map;
};

struct ImportSettings {
  std::string input = "-";
  importing::Options options;
  bool follows = false;
  bool switches = false;
  bool ends = false;
  bool takes_all_masters = false;
  bool only_missing = false;
  bool overwrites = false;
  std::shared_ptr<Endpoints> endpoints;
  std::optional<SourceSettings> source;
};

client::Link connect_before_sending(client::Cluster& cluster) {
  try {
    return importing::connect(cluster);
  } catch (const client::Failure& failure) {
    throw client::Failure(std::string(failure.what()) + "; nothing was sent");
  }
}

void imply_source_database(importing::DatabaseChoice& databases) {
  databases.must_be_only = databases.target && !databases.source;
  if (databases.must_be_only) databases.source = 0;
}

int run_import(tools::Environment& environment, ImportSettings& settings) {
  imply_source_database(settings.options.databases);
  client::Cluster cluster(environment, *settings.endpoints);
  cluster.accept_shards();
  if (tools::bucket::is_url(settings.input)) {
    throw CLI::ValidationError(
        "import reads no bucket. Load a backup with `holdfast restore s3://…`, or pipe `holdfast "
        "export s3://…` into this command. Download a file of Redis first");
  }
  const bool is_server = settings.input.contains("://") && !std::filesystem::exists(settings.input);
  if (settings.only_missing && (settings.follows || settings.switches)) {
    throw CLI::ValidationError("--only-missing excludes --follow and --switch-over");
  }
  if (settings.overwrites && (settings.follows || settings.switches)) {
    throw CLI::ValidationError(
        "--overwrite excludes --follow and --switch-over. --follow needs an empty cluster, or "
        "--replace, which deletes all its keys");
  }
  if (settings.only_missing) settings.options.existing_keys = importing::ExistingKeys::kSkipped;
  if (settings.overwrites) settings.options.existing_keys = importing::ExistingKeys::kReplaced;
  settings.options.only_named_node =
      !settings.takes_all_masters && !settings.follows && !settings.switches;
  if (!is_server && (settings.follows || settings.switches)) {
    throw CLI::ValidationError("--follow and --switch-over need a server: redis://HOST:PORT");
  }
  if (!is_server && !settings.ends) {
    auto files = importing::open_input_files(environment, settings.input);
    connect_before_sending(cluster);
    return importing::import_files(environment, std::move(files), cluster, settings.options);
  }
  const auto source =
      settings.ends ? importing::Server() : settings.source->read(settings.input, settings.options);
  connect_before_sending(cluster);
  if (settings.ends) return importing::end_import(environment, cluster);
  if (settings.follows)
    return importing::follow(environment, source, cluster, settings.options, settings.switches);
  if (settings.switches)
    return importing::switch_over(environment, source, cluster, settings.options);
  return importing::copy_server(environment, source, cluster, settings.options);
}

void add_source_parts(CLI::App& command, importing::Options& options) {
  command
      .add_option("--source-database", options.databases.source,
                  "Take only this database of the source")
      ->type_name("N")
      ->check(CLI::Range(0U, kv::kDatabasesMax - 1).description(""));
  command
      .add_option("--target-database", options.databases.target,
                  "The cluster's database for it, instead of the one\n"
                  "with the same number. Without --source-database,\n"
                  "the source may have keys only in database 0")
      ->type_name("N")
      ->check(CLI::Range(0U, kv::kDatabasesMax - 1).description(""));
}

void add_compare_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("compare",
                                         "Compare the keys, values, expiries and functions of\n"
                                         "a Redis or Valkey server, or of all masters of its\n"
                                         "Redis Cluster, with those of a cluster.\n"
                                         "Exit code 1: they differ, or could not be compared");
  const auto settings = std::make_shared<ImportSettings>();
  command
      ->add_option("SOURCE", settings->input,
                   "redis://USER:PASSWORD@HOST:PORT, or rediss:// for TLS")
      ->required();
  add_source_parts(*command, settings->options);
  command->add_flag("--source-node-only", settings->options.only_named_node,
                    "Take only the named node of a Redis Cluster, instead\nof all its masters");
  settings->source.emplace(*command);
  settings->endpoints = add_endpoints(*command);
  set_tool(*command, exit_code, [settings](tools::Environment& environment) {
    client::Cluster cluster(environment, *settings->endpoints);
    cluster.accept_shards();
    const auto source = settings->source->read(settings->input, settings->options);
    imply_source_database(settings->options.databases);
    return importing::compare(environment, source, cluster, settings->options);
  });
}

}  // namespace

void add_import_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("import",
                                         "Bring data into a cluster: from a running Redis or\n"
                                         "Valkey, from its snapshot (RDB) or append-only file\n"
                                         "or folder, or from commands, as `holdfast export`\n"
                                         "writes them. Files may be compressed. An ACL file\n"
                                         "creates the users that the cluster lacks.\n"
                                         "Exit code 1: a command or the whole import failed\n"
                                         "Exit code 4: some commands may or may not have\n"
                                         "been executed, or a switch-over is unfinished");
  const auto settings = std::make_shared<ImportSettings>();
  importing::Options& options = settings->options;
  command
      ->add_option("FILE", settings->input,
                   "A file, a folder, - for stdin, or a server:\n"
                   "redis://USER:PASSWORD@HOST:PORT, or rediss:// for TLS.\n"
                   "After a sentinel, #NAME chooses one of its masters")
      ->capture_default_str();
  command->add_flag("--allow-truncated", options.allows_truncated,
                    "Import a file that is cut off, up to the cut");
  command->add_flag("--leave-out-unsupported", options.skips_unsupported,
                    "Leave out and list what Holdfast can't store, such\nas time series");
  command->add_flag(
      "--skip-failed-writes", options.skips_failed_writes,
      "With --follow: list a write of the source that\nfails in the cluster, and go on");
  auto* only_missing = command->add_flag(
      "--only-missing", settings->only_missing,
      "Import only the keys that the cluster lacks, from a\nsnapshot, an export or a "
      "server. It names the others");
  command
      ->add_flag("--overwrite", settings->overwrites,
                 "Let the keys and functions of a snapshot, an export or\n"
                 "a server replace those of the cluster. Without it,\n"
                 "another value stops the import")
      ->excludes(only_missing);
  command->add_flag("--all-masters", settings->takes_all_masters,
                    "Copy the whole Redis Cluster of the named node.\n--follow always does");
  auto* follow = command->add_flag("--follow", settings->follows,
                                   "Copy the server, and then apply its writes until the\n"
                                   "switch-over. The cluster refuses other writers");
  command
      ->add_flag("--replace", options.replaces,
                 "With --follow: delete the keys that the cluster has,\nunless it has followed "
                 "this server before")
      ->needs(follow);
  command
      ->add_option("--start-over", options.starts_over,
                   "With --follow: delete the data of the import with this\nnumber, which a "
                   "refusal names, and copy anew")
      ->type_name("NUMBER")
      ->needs(follow);
  auto* copy_users = command->add_flag(
      "--copy-users", options.copies_users,
      "Create the users of the server, or of a redis.conf,\nthat the cluster lacks");
  auto* switch_over = command->add_flag("--switch-over", settings->switches,
                                        "Make the server refuse writes, wait for its last\n"
                                        "ones, and open the cluster for writes");
  command
      ->add_flag(
          "--end", settings->ends,
          "End an import whose process is gone: the cluster\ntakes writes, and keys expire again")
      ->excludes(follow, switch_over, copy_users);
  add_source_parts(*command, settings->options);
  settings->source.emplace(*command);
  settings->endpoints = add_endpoints(*command);
  const auto run = [settings](tools::Environment& environment) {
    return run_import(environment, *settings);
  };
  set_tool(*command, exit_code, run, tools::Signals::kInterrupt);
  add_compare_command(app, exit_code);
}

}  // namespace holdfast::cli
