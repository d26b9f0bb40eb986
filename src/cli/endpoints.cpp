#include "cli/endpoints.hpp"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <iostream>

#include "cli/settings/addresses.hpp"
#include "cli/settings/arguments.hpp"
#include "cli/settings/instance.hpp"
#include "cli/settings/node_file.hpp"
#include "cli/settings/settings.hpp"
#include "node/core/options.hpp"
#include "server/examination.hpp"
#include "tls/examination.hpp"
#include "tools/admin/admin.hpp"

namespace holdfast::cli {

namespace {

constexpr const char* kFileOfPackage = "/etc/holdfast/holdfast.toml";

struct ClientSettings {
  Settings settings;
  ServerList servers = {};
  bool uses_tls = false;
  tls::Files files = {};
  std::string config = {};
  std::uint64_t instance = 0;

  bool asks_for_tls() const {
    return uses_tls || servers.uses_tls || !files.authorities.empty() || !files.certificate.empty();
  }
};

void add_tls(ClientSettings& client) {
  Settings& settings = client.settings;
  settings.add_flag("tls", "Connect with TLS, also if none of the following\noptions is given",
                    client.uses_tls);
  settings.add_path("tls-ca-cert-file", "FILE",
                    "Certificates of the authorities by which the\nservers' certificates are "
                    "checked. The default are\nthose of the operating system",
                    client.files.authorities);
  settings.add_path("tls-cert-file", "FILE", "Certificate by which this client proves who it is",
                    client.files.certificate);
  settings.add_path("tls-key-file", "FILE", "Private key of that certificate", client.files.key);
}

// The address at which a tool on a node's machine reaches it. A certificate is made for the
// advertised one.
Address address_of_node(const config::Options& node, bool uses_tls) {
  Address address = uses_tls ? node::advertised_address(node, node.listen) : node.listen;
  if (address.host == "0.0.0.0" || address.host == "::") address.host = "127.0.0.1";
  if (address.port == 0) throw CLI::ValidationError("the file names no port; give --endpoints");
  return address;
}

// A certificate from a public authority may be made for servers only.
bool is_fit_for_a_client(const tls::Files& files) {
  const auto context = tls::Context::from_files(files, tls::Demand::kRequired);
  const tls::Use use{.accepts = false, .connects = true, .shares_authorities = true};
  return context && std::ranges::none_of(tls::examine(*context, use, tls::wall_time_now()),
                                         &tls::Finding::is_fault);
}

// Fills in what flags and variables have left open. `was_found` tells that nobody has named the
// file. It must then not change a command that works without it.
void take_node_file(const std::string& path, bool was_found, ClientSettings& client,
                    Endpoints& endpoints) {
  NodeFile file(path);
  const config::Options& node =
      file.read({"id", "listen", "advertise", "cluster", "tls-cert-file", "tls-key-file",
                 "tls-ca-cert-file", "tls-auth-clients", "allow-plaintext"});
  const bool takes_tls = !node.tls.certificate.empty() &&
                         !(was_found && (node.allow_plaintext || client.asks_for_tls()));
  if (client.servers.addresses.empty()) {
    const Address usual = config::Options().listen;
    const Address local = address_of_node(node, false);
    const bool is_elsewhere = local != usual && local != Address{"localhost", usual.port};
    if (was_found && client.instance == 0 && is_elsewhere && server::is_in_use(usual)) {
      std::cerr << "holdfast: using " << usual.to_string() << ". For the node of " << path
                << ", give that file with --config\n";
      return;
    }
    endpoints.addresses = {address_of_node(node, takes_tls)};
  }
  client::Access& access = endpoints.access;
  const bool has_login =
      !access.user.empty() || !access.password.empty() || !client.files.certificate.empty();
  if (takes_tls) {
    client.uses_tls = true;
    if (client.files.authorities.empty()) client.files.authorities = node.tls.authorities;
  }
  if (!has_login) access.password = file.read({"password"}).password;
  // A node that was started before the file got its password accepts AUTH only with a user's name.
  if (!has_login && !access.password.empty()) access.user = "default";
  if (!takes_tls || !client.files.certificate.empty()) return;
  // The node's own certificate logs in as the user `default`.
  if (node.client_certificates == tls::Demand::kRequired ||
      (node.client_certificates == tls::Demand::kOptional && access.password.empty() &&
       is_fit_for_a_client(node.tls))) {
    client.files.certificate = node.tls.certificate;
    client.files.key = node.tls.key;
  }
}

// The password in a file that nobody has named is never sent to endpoints that somebody has named.
void find_node_file(ClientSettings& client, Endpoints& endpoints) {
  if (!client.config.empty()) return take_node_file(client.config, false, client, endpoints);
  if (!client.servers.addresses.empty()) return;
  const auto variables = setting_variables();
  const std::string path = variables.contains("config") ? variables.at("config") : kFileOfPackage;
  std::error_code unknown;
  if (!std::filesystem::is_regular_file(path, unknown) || ::access(path.c_str(), R_OK) != 0) return;
  try {
    take_node_file(path, true, client, endpoints);
  } catch (const CLI::ValidationError& error) {
    std::cerr << "holdfast: going on without this: " << error.what() << "\n";
  }
}

void turn_to_instance(const ClientSettings& client, Endpoints& endpoints) {
  if (!client.servers.addresses.empty()) {
    throw CLI::ValidationError(
        "--instance names a node of this machine, so it excludes --endpoints and "
        "HOLDFAST_ENDPOINTS");
  }
  config::Options node;
  node.listen = endpoints.addresses.front();
  become_instance(client.instance, node);
  endpoints.addresses = {node.listen};
}

void read_endpoints(ClientSettings& client, Endpoints& endpoints) {
  Settings& settings = client.settings;
  read_and_warn(settings);
  client::Access& access = endpoints.access;
  if (!client.servers.addresses.empty()) endpoints.addresses = client.servers.addresses;
  take_login(client.servers, settings.source_of("endpoints"),
             {access.user, settings.source_of("user")},
             {access.password, settings.source_of("password")});
  find_node_file(client, endpoints);
  if (client.instance != 0) turn_to_instance(client, endpoints);
  if (!client.asks_for_tls()) return;
  auto context = tls::Context::from_files(client.files, tls::Demand::kRequired);
  if (!context) throw CLI::ValidationError(context.error());
  access.tls = std::make_shared<const tls::Context>(std::move(*context));
}

}  // namespace

CLI::Option* as_shard(CLI::Option* option) {
  return as_number(option, 1, kShardsMax)->type_name("N");
}

std::shared_ptr<Endpoints> add_endpoints(CLI::App& command, std::function<bool()> is_needed) {
  auto endpoints = std::make_shared<Endpoints>();
  const auto client = std::make_shared<ClientSettings>(ClientSettings{Settings(command)});
  Settings& settings = client->settings;
  settings
      .add_list("endpoints", "HOST:PORT,…",
                "Client addresses (--listen) of one or more nodes,\n"
                "or URLs: redis://USER:PASSWORD@HOST:PORT, with\n"
                "rediss:// for TLS",
                [&servers = client->servers](const Given& given, Remarks&) {
                  servers = read_servers(given.text);
                })
      ->default_str("127.0.0.1:6379");
  settings.add_text("user", "User to log in as", endpoints->access.user)->default_str("default");
  settings.add_secret("password", SecretKind::kPassword, "The password that the servers ask for",
                      "File that contains the password", endpoints->access.password);
  add_tls(*client);
  as_path(command.add_option("--config", client->config,
                             "A server's configuration file, which supplies the\n"
                             "address, password and certificates that are not\n"
                             "given. Without --endpoints, the default is\n"
                             "HOLDFAST_CONFIG, or " +
                                 std::string(kFileOfPackage)))
      ->type_name("FILE");
  as_shard(command.add_option("--instance", client->instance,
                              "Connect to the node that runs with that file and\n"
                              "`server --instance N`"));
  command.parse_complete_callback([client, endpoints, is_needed = std::move(is_needed)] {
    if (!is_needed || is_needed()) read_endpoints(*client, *endpoints);
  });
  return endpoints;
}

void set_tool(CLI::App& command, int& exit_code, std::function<int(tools::Environment&)> tool,
              tools::Signals signals) {
  command.callback([&exit_code, tool = std::move(tool), signals] {
    exit_code = tools::run_in_process(tool, signals);
  });
}

void add_cluster_tool(CLI::App& command, int& exit_code, const TimeoutOption& timeout,
                      ClusterTool tool, tools::Signals signals) {
  const auto endpoints = add_endpoints(command);
  const auto seconds = std::make_shared<double>(timeout.seconds);
  add_timeout(command, *seconds, timeout.help);
  const auto run = [endpoints, seconds, tool = std::move(tool)](tools::Environment& environment) {
    client::Cluster cluster(environment, *endpoints);
    cluster.accept_shards();
    try {
      return tool(environment, cluster, Duration(static_cast<std::int64_t>(*seconds * 1e6)));
    } catch (const client::Failure& failure) {
      if (!failure.error().refuses_login()) throw;
      throw client::Failure(std::string(failure.what()) + "\n" + tools::kLoginAdvice, failure.kind);
    }
  };
  set_tool(command, exit_code, run, signals);
}

}  // namespace holdfast::cli
