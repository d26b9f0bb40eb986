#include "cli/server_command.hpp"

#include <spdlog/async.h>
#include <spdlog/sinks/stdout_color_sinks.h>
#include <spdlog/spdlog.h>

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <future>
#include <iostream>
#include <memory>
#include <ranges>
#include <thread>

#include "base/version.hpp"
#include "cli/cli.hpp"
#include "cli/commands.hpp"
#include "cli/endpoints.hpp"
#include "cli/settings/arguments.hpp"
#include "cli/settings/instance.hpp"
#include "cli/settings/rows.hpp"
#include "config/memory_limit.hpp"
#include "server/cgroup.hpp"
#include "server/monitoring/hangup_thread.hpp"
#include "server/monitoring/log_format.hpp"
#include "storage/data_folder.hpp"
#include "storage/disk/posix_disk.hpp"

// Writes the counts of branches. It is null except in the first stage of `scripts/build tuned`.
extern "C" [[gnu::weak]] void __gcov_dump();

namespace holdfast::cli {

namespace {

using node::Options;

// An operator's shell may have these variables for the client commands, with a client's
// certificate. So a server only takes them if they alone give it a certificate.
void ignore_tls_variables_of_clients(Settings& settings) {
  const bool has_own = settings.is_given("tls-cert-file", Source::kFlag) ||
                       settings.is_given("tls-cert-file", Source::kFile);
  if (!has_own && settings.is_given("tls-cert-file", Source::kVariable)) return;
  for (const char* name : {"tls-cert-file", "tls-key-file", "tls-ca-cert-file"}) {
    settings.ignore_variable(name,
                             "client commands read it, too, so a server only does if its "
                             "certificate comes from HOLDFAST_TLS_CERT_FILE alone");
  }
}

void take_members(const ServerList& members, const Settings& settings, Options& options) {
  take_login(members, settings.source_of("join"),
             {options.join_user, settings.source_of("join-user")},
             {options.join_password, settings.source_of("join-password")});
  for (const Address& member : options.join) {
    if (member.port == 0) settings.refuse("--join: " + member.to_string() + " needs a port");
  }
  if (members.uses_tls && options.tls.certificate.empty()) {
    settings.refuse("--join with rediss:// needs --tls-cert-file, the certificate of this node");
  }
}

// A start script may export HOLDFAST_DATA for its own use, or a flag may be left over from a trial.
// The node must not begin an empty store while a source of lower precedence names its data.
void guard_against_empty_store(Settings& settings, const Options& options) {
  storage::PosixDisk disk;
  const std::vector<Given> all = settings.all_given("data");
  for (const Given& given : all | std::views::take(all.size() - 1)) {
    Remarks unused;
    std::string other;
    try {
      other = read_path(given.text, given.file_folder, unused);
    } catch (const BadValue&) {
      continue;  // it names no folder
    }
    std::error_code unknown;
    if (other.empty() || other == options.data ||
        std::filesystem::equivalent(other, options.data, unknown)) {
      continue;
    }
    const std::string both = fmt::format("{} names the data folder {}, but {} names {}",
                                         all.back().place, options.data, given.place, other);
    const auto found = storage::read_identity(disk, other);
    const bool is_damaged = !found && found.error().kind == storage::StorageError::Kind::kDamaged;
    const bool is_of_peer = found && *found && (*found)->identity.node != options.id &&
                            options.cluster.contains((*found)->identity.node);
    const bool has_data = is_damaged || (found && *found && !storage::is_unused(disk, other));
    if (has_data && !is_of_peer && options.join.empty() && storage::is_unused(disk, options.data)) {
      settings.refuse(both + ". The first takes precedence and has no data, and the second has " +
                      "data, so this node does not begin an empty store. Remove the one that is " +
                      "wrong");
    }
    if (has_data || all.back().source == Source::kVariable) {
      settings.warn(both + "; the first is used");
    }
  }
}

// The log is written by a thread of its own. If nobody reads it, the oldest waiting lines are lost,
// and the server goes on.
void start_logging(const Options& options) {
  constexpr std::size_t kWaitingLinesMax = 1024;  // each place takes 400 bytes
  spdlog::init_thread_pool(kWaitingLinesMax, 1);
  auto logger = std::make_shared<spdlog::async_logger>(
      "holdfast", std::make_shared<spdlog::sinks::stderr_color_sink_mt>(), spdlog::thread_pool(),
      spdlog::async_overflow_policy::overrun_oldest);
  const auto unfiltered = logger->clone(server::kUnfilteredLogger);
  unfiltered->set_level(spdlog::level::trace);
  spdlog::register_logger(unfiltered);
  spdlog::set_default_logger(std::move(logger));
  server::apply_log_settings(options);
}

// Writes the waiting lines, and ends the process. If that takes longer than a second, nobody reads
// them. Static objects are not destroyed; see server::ReadThreads.
[[noreturn]] void finish_logging_and_exit(int exit_code) {
  // Hold both loggers, so that no other thread destroys one by dropping the last reference.
  const auto loggers = std::pair(spdlog::default_logger(), spdlog::get(server::kUnfilteredLogger));
  std::promise<void> written;
  auto is_written = written.get_future();
  std::thread([&written] {
    spdlog::shutdown();
    written.set_value();
  }).detach();
  is_written.wait_for(std::chrono::seconds(1));
  if (__gcov_dump != nullptr) __gcov_dump();
  std::_Exit(exit_code);
}

}  // namespace

config::HostMemory host_memory() {
  return {.machine_bytes = server::machine_memory(), .usable_bytes = server::usable_memory()};
}

void add_cluster_option(CLI::App& command, node::Options& options, const std::string& help) {
  const auto set = [&options](const std::string& text, Remarks&) {
    options.cluster = read_cluster(text);
  };
  add_value(command, "--cluster", help, set)->type_name("ID=HOST:PORT,…");
}

ServerSettings::ServerSettings(CLI::App& command) : settings_(command) {
  as_shard(command.add_option(
      "--instance", instance_,
      "Run shard N with the settings of shard 1: all ports\nare 10 higher for each "
      "shard, and the names of the\ndata folder and the Unix socket end with -N"));
  add_rows(settings_, options_, members_);
}

Options ServerSettings::read_values() {
  options_ = Options();
  members_ = ServerList();
  settings_.collect();
  ignore_tls_variables_of_clients(settings_);
  settings_.note_misspelled_variables();
  settings_.read();
  options_.build = version_number() + " (" + commit() + ")";
  options_.id_is_given = settings_.source_of("id") != Source::kDefault;
  config::follow_memory_limit(
      options_,
      [this](const std::string& name) { return settings_.source_of(name) != Source::kDefault; },
      host_memory());
  take_members(members_, settings_, options_);
  if (instance_ != 0) become_instance(instance_, options_);
  if (instance_ > 1 && !server::cgroup_memory_limit() &&
      options_.memory_limit_in_force() > server::usable_memory() / 2) {
    settings_.warn(
        "--memory-limit gives this node more than half of the machine's memory, and each other "
        "--instance takes as much. Set it to one node's share, or the kernel may kill a node "
        "before it refuses a write");
  }
  const std::uint64_t client_bytes = options_.client_bytes_max();
  if (client_bytes != 0 && client_bytes < 2 * options_.value_bytes_max) {
    settings_.warn(
        "--maxmemory-clients is less than twice --max-value-bytes, so a client that sends or reads "
        "a large value may be disconnected");
  }
  return options_;
}

Options ServerSettings::read() {
  read_values();
  if (const auto error = node::check(options_)) settings_.refuse(*error);
  guard_against_empty_store(settings_, options_);
  return options_;
}

void add_server_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("server",
                                         "Run one node of a cluster.\n"
                                         "Exit code 3: its data is damaged or was lost\n"
                                         "Exit code 4: its disk failed\n"
                                         "Exit code 5: a bug in Holdfast; please report it");
  const CLI::Option* check = command->add_flag("--check")->description(
      "Examine the settings, the files and addresses that\n"
      "they name, and the data folder. Start nothing, and\n"
      "change nothing");
  const auto settings = std::make_shared<ServerSettings>(*command);
  command->callback([settings, check, &exit_code] {
    if (check->as<bool>()) {
      exit_code = check_server(*settings);
      return;
    }
    const Options options = settings->read();
    server::HangupThread::block_signal();
    start_logging(options);
    for (const auto& [is_warning, text] : settings->notes()) {
      spdlog::log(is_warning ? spdlog::level::warn : spdlog::level::info, "{}", text);
    }
    Reload reload(*settings, options);
    exit_code =
        static_cast<int>(server::run_server(options, std::bind_front(&Reload::run, &reload)));
    finish_logging_and_exit(exit_code);
  });
}

}  // namespace holdfast::cli
