#include "cli/commands.hpp"

#include <CLI/App.hpp>
#include <filesystem>
#include <memory>
#include <stdexcept>
#include <system_error>

#include "cli/demo/supervisor.hpp"
#include "cli/settings/arguments.hpp"
#include "cli/settings/settings.hpp"
#include "storage/disk/posix_disk.hpp"

namespace holdfast::cli {

namespace {

constexpr int kLocalNodes = 3;

struct LocalSettings {
  Settings settings;
  std::string folder = "holdfast-data";
  std::uint16_t port = 7001;
  std::string password = {};
  std::vector<std::string> server_args = {};
};

std::unique_ptr<storage::Lock> lock_local_folder(const std::filesystem::path& folder) {
  std::error_code error;
  if (std::filesystem::exists(folder / "identity", error)) {
    throw std::runtime_error(folder.string() +
                             " is the data folder of one node; start that with `holdfast server`, "
                             "or name another folder with --data");
  }
  std::filesystem::create_directories(folder, error);
  if (error) throw std::system_error(error, "can't make the folder " + folder.string());
  auto lock = storage::PosixDisk().lock(folder / "local.lock");
  if (lock) return std::move(*lock);
  if (lock.error().kind != storage::IoError::Kind::kLocked) {
    throw std::runtime_error(lock.error().message());
  }
  throw std::runtime_error("another `holdfast local` uses " + folder.string() + " (" +
                           lock.error().detail +
                           "); stop it, or start a second cluster with --data and --port");
}

std::unique_ptr<ChildServers> reserve_servers(const LocalSettings& local,
                                              const std::filesystem::path& folder) {
  std::vector<std::string> variables;
  if (!local.password.empty()) variables.push_back("HOLDFAST_PASSWORD=" + local.password);
  try {
    return std::make_unique<ChildServers>(kLocalNodes, ChildServers::Home{folder, local.port, true},
                                          local.server_args, std::move(variables));
  } catch (const std::system_error& error) {
    throw std::runtime_error(std::string(error.what()) + "; choose other ports with --port");
  }
}

int run_local(LocalSettings& local) {
  read_and_warn(local.settings);
  if (local.folder.empty()) throw CLI::ValidationError("--data", "it is empty");
  if (local.password.contains('\0')) {
    throw CLI::ValidationError("--password-file", "a password can't have a zero byte here");
  }
  const auto folder = std::filesystem::absolute(local.folder).lexically_normal();
  // A second instance also finds its ports in use, but the folder is the better explanation. A new
  // folder is only made when the ports are free.
  std::error_code unknown;
  auto lock = std::filesystem::exists(folder, unknown) ? lock_local_folder(folder) : nullptr;
  const auto servers = reserve_servers(local, folder);
  if (!lock) lock = lock_local_folder(folder);
  return Supervisor(*servers, local.password).run();
}

}  // namespace

void add_local_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("local",
                                         "Run a cluster of three nodes on this machine until\n"
                                         "Ctrl-C. Its data stays for the next start");
  const auto local = std::make_shared<LocalSettings>(LocalSettings{Settings(*command)});
  as_path(command->add_option("--data", local->folder, "Folder for the nodes' data and logs"))
      ->type_name("DIR")
      ->capture_default_str();
  as_number(command->add_option("--port", local->port,
                                "Port of node 1 for clients. The other nodes take the\n"
                                "next two. The ports between the nodes are 100\n"
                                "higher, those of the sentinels 200, those for\n"
                                "reading from replicas 300, and those for HTTP 400.\n"
                                "0: any free ports"),
            0, 65'536 - kLocalNodes - ChildServers::kHttpPortDistance)
      ->type_name("PORT")
      ->capture_default_str();
  local->settings.add_secret("password", SecretKind::kPassword, "Password that clients must send",
                             "File that contains the password", local->password);
  command
      ->add_option("SETTINGS", local->server_args,
                   "After --, options of `holdfast server` for all\nnodes: -- --maxmemory 1gb")
      ->type_name("");
  command->callback([local, &exit_code] { exit_code = run_local(*local); });
}

}  // namespace holdfast::cli
