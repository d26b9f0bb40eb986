#include "cli/endpoints.hpp"

#include <CLI/CLI.hpp>

#include "cli/settings/addresses.hpp"
#include "cli/settings/arguments.hpp"
#include "cli/settings/settings.hpp"

namespace holdfast::cli {

namespace {

struct ClientSettings {
  Settings settings;
  ServerList servers = {};
  bool uses_tls = false;
  tls::Files files = {};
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

void read_endpoints(ClientSettings& client, Endpoints& endpoints) {
  Settings& settings = client.settings;
  read_and_warn(settings);
  client::Access& access = endpoints.access;
  if (!client.servers.addresses.empty()) endpoints.addresses = client.servers.addresses;
  take_login(client.servers, settings.source_of("endpoints"),
             {access.user, settings.source_of("user")},
             {access.password, settings.source_of("password")});
  const bool has_files = !client.files.authorities.empty() || !client.files.certificate.empty();
  if (!client.uses_tls && !client.servers.uses_tls && !has_files) return;
  auto context = tls::Context::from_files(client.files, tls::Demand::kRequired);
  if (!context) throw CLI::ValidationError(context.error());
  access.tls = std::make_shared<const tls::Context>(std::move(*context));
}

}  // namespace

std::shared_ptr<Endpoints> add_endpoints(CLI::App& command) {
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
  command.parse_complete_callback([client, endpoints] { read_endpoints(*client, *endpoints); });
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
    return tool(environment, cluster, Duration(static_cast<std::int64_t>(*seconds * 1e6)));
  };
  set_tool(command, exit_code, run, signals);
}

}  // namespace holdfast::cli
