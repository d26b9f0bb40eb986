#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <iostream>
#include <memory>
#include <set>
#include <stdexcept>

#include "base/text_file.hpp"
#include "cli/commands.hpp"
#include "tls/authority.hpp"

namespace holdfast::cli {

namespace {

struct CertsSettings {
  std::filesystem::path folder;
  node::Options server;  // only --cluster and --cluster-name
  std::vector<std::string> hosts;
};

// Replaces the file at once, so that a server that reads it meanwhile gets a whole one. `mode` are
// its permissions. A file that is replaced passes on its own, and its owners, because the server
// may run as another user.
void write_file(const std::filesystem::path& path, const std::string& text, mode_t mode) {
  const std::string part = path.string() + ".part";
  ::unlink(part.c_str());
  const int file = ::open(part.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, mode);
  if (struct stat old{}; file >= 0 && ::stat(path.c_str(), &old) == 0) {
    if (::fchown(file, old.st_uid, old.st_gid) == 0) ::fchmod(file, old.st_mode & 0777);
  }
  const bool is_written =
      file >= 0 && ::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  if (!is_written || ::close(file) != 0 || ::rename(part.c_str(), path.c_str()) != 0) {
    throw std::runtime_error(path.string() + ": " + std::strerror(errno));
  }
}

void write_credential(const std::filesystem::path& folder, const std::string& name,
                      const tls::Credential& credential) {
  constexpr mode_t kForAll = 0644;
  constexpr mode_t kForOwner = 0600;
  write_file(folder / (name + ".key"), credential.key, kForOwner);
  write_file(folder / (name + ".crt"), credential.certificate, kForAll);
  std::cout << (folder / (name + ".crt")).string() << "\n";
}

tls::Authority open_authority(const CertsSettings& settings) {
  const auto certificate = settings.folder / "ca.crt";
  const auto key = settings.folder / "ca.key";
  if (!std::filesystem::exists(key)) {
    if (std::filesystem::exists(certificate)) {
      throw std::runtime_error(key.string() +
                               " is missing. Put it back to make certificates of the same "
                               "authority, or name another folder for a new one");
    }
    const std::string& name = settings.server.cluster_name;
    auto authority = tls::Authority::create("Holdfast" + (name.empty() ? "" : " " + name));
    write_credential(settings.folder, "ca", authority.credential());
    return authority;
  }
  auto authority = tls::Authority::open(
      {read_small_file(certificate).value_or(""), read_small_file(key).value_or("")});
  if (!authority) throw std::runtime_error(certificate.string() + ": " + authority.error());
  return std::move(*authority);
}

void make_certificates(const CertsSettings& settings) {
  std::filesystem::create_directories(settings.folder);
  const tls::Authority authority = open_authority(settings);
  const auto issue = [&](const std::string& file, const std::string& name,
                         const std::vector<std::string>& hosts) {
    const auto credential = authority.issue(name, hosts);
    if (!credential) throw std::runtime_error(credential.error());
    write_credential(settings.folder, file, *credential);
  };
  for (const auto& [id, address] : settings.server.cluster) {
    std::set<std::string> hosts{"localhost", "127.0.0.1", "::1", address.host};
    hosts.insert(settings.hosts.begin(), settings.hosts.end());
    issue("node-" + std::to_string(id.value()),
          node::certificate_name(id, settings.server.cluster_name), {hosts.begin(), hosts.end()});
  }
  issue("client", "default", {});
}

}  // namespace

void add_certs_command(CLI::App& app) {
  CLI::App* command = app.add_subcommand("certs",
                                         "Make certificates for TLS: an authority (ca), one\n"
                                         "certificate for each node, and one for clients. If\n"
                                         "FOLDER has an authority already, it issues them.\n"
                                         "Servers use new certificates without a restart");
  const auto settings = std::make_shared<CertsSettings>();
  for (const std::uint64_t id : {1, 2, 3}) settings->server.cluster[NodeId(id)] = {"localhost", 0};
  command->add_option("FOLDER", settings->folder, "Folder for the files")->required();
  add_cluster_option(*command, settings->server,
                     "The nodes, as for `holdfast server`. The default are\n"
                     "nodes 1, 2 and 3 on this machine");
  command->add_option("--cluster-name", settings->server.cluster_name,
                      "The same as for `holdfast server`");
  command
      ->add_option("--hosts", settings->hosts,
                   "Further names and IP addresses at which clients\nreach the nodes")
      ->delimiter(',')
      ->type_name("HOST,…");
  command->callback([settings] { make_certificates(*settings); });
}

}  // namespace holdfast::cli
