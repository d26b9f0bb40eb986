#include "server/examination.hpp"

#include <fcntl.h>
#include <pwd.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

#include "node/lifecycle/recovery.hpp"
#include "server/audit_file.hpp"
#include "server/cgroup.hpp"
#include "server/net/listener.hpp"
#include "server/net/unix_socket.hpp"
#include "server/security.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/posix_disk.hpp"

namespace holdfast::server {

namespace {

namespace fs = std::filesystem;
using Remarks = std::vector<Remark>;

bool is_served(const fs::path& folder) {
  const storage::Descriptor lock(
      ::open((folder / "lock").c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  return lock.ok() && ::flock(lock.get(), LOCK_SH | LOCK_NB) != 0;
}

bool overlap(const tcp::endpoint& one, const tcp::endpoint& other) {
  const auto covers = [](const tcp::endpoint& wide, const tcp::endpoint& narrow) {
    return wide.address().is_unspecified() && (wide.address().is_v6() || narrow.address().is_v4());
  };
  return one == other || (one.port() == other.port() && (covers(one, other) || covers(other, one)));
}

// Tries to bind each address. With `is_running`, an address in use is assumed to be held by the
// node itself.
void examine_addresses(const node::Options& options, bool is_running, Remarks& remarks) {
  asio::io_context io;
  std::vector<std::pair<std::string, tcp::endpoint>> bound;
  for (const auto& [flag, address] : {std::pair{"--http-listen", options.http_listen},
                                      {"--listen", options.listen},
                                      {"--peer-listen", options.peer_listen},
                                      {"--sentinel-listen", options.sentinel_listen},
                                      {"--replica-listen", options.replica_listen},
                                      {"--shard-listen", options.shard_listen}}) {
    if (!address || (is_running && is_in_use(*address))) continue;
    const auto socket = bind_to(io.get_executor(), *address, flag);
    if (!socket) remarks.push_back({socket.error(), node::Exit::kFailed});
    if (!socket || address->port == 0) continue;
    for (const auto& [other_flag, other] : bound) {
      if (!overlap(socket->local_endpoint(), other)) continue;
      remarks.push_back({"can't listen on " + address->to_string() + " (" + flag +
                             "): " + other_flag + " has the same port; choose another port",
                         node::Exit::kFailed});
    }
    bound.emplace_back(flag, socket->local_endpoint());
  }
  if (options.unix_socket.empty()) return;
  if (const auto objection = UnixSocket::objection(options, is_running)) {
    remarks.push_back({*objection, node::Exit::kFailed});
  }
}

// Checks that the TLS files can be loaded. With `is_strict` (for --check), an expired certificate
// is an error too, because nobody could connect. A real start tolerates it, because the certificate
// can be renewed while the node runs.
void examine_certificates(const node::Options& options, bool is_strict, Remarks& remarks) {
  std::set<std::string> said;
  const auto say = [&](const std::string& text, bool is_fault) {
    if (!said.insert(text).second) return;
    remarks.push_back({text, is_fault ? std::optional(node::Exit::kUsage) : std::nullopt});
  };
  for (const auto& security : {client_security(options), peer_security(options)}) {
    if (!security) say(security.error(), true);
    if (!is_strict || !security || !*security || !(*security)->files) continue;
    for (const tls::Finding& finding :
         tls::examine((*security)->context, (*security)->use, tls::wall_time_now())) {
      say(finding.text, finding.kind == tls::Finding::Kind::kDates);
    }
  }
  if (!is_strict || options.join.empty()) return;
  if (const auto access = own_access(options); !access) say(access.error(), false);
}

// A real start goes on in both cases, so that the node can tell the doctor what is wrong.
std::optional<Remark> examine_cluster_secret(const node::Options& options) {
  if (node::admits_only_loopback(options) && node::names_remote_nodes(options)) {
    return Remark{std::string("without a cluster secret or certificates, this node admits only "
                              "nodes on loopback, but its settings name others. ") +
                      node::kHowToAdmitNodes,
                  node::Exit::kUsage};
  }
  if (options.password.empty() || options.cluster_secret != options.password) return std::nullopt;
  return Remark{"the cluster secret is the clients' password, so a client can pose as a node"};
}

std::string user_named(uid_t user) {
  const passwd* found = ::getpwuid(user);
  return found != nullptr ? found->pw_name : std::to_string(user);
}

std::optional<std::string> fault_of_access(const fs::path& path) {
  struct stat status {};
  if (::stat(path.c_str(), &status) != 0) return std::nullopt;
  const int needed = R_OK | W_OK | (S_ISDIR(status.st_mode) ? X_OK : 0);
  if (::access(path.c_str(), needed) == 0) return std::nullopt;
  return "the user " + user_named(::geteuid()) + " can't write to " + path.string() +
         ", which belongs to " + user_named(status.st_uid) + "; see chown and chmod";
}

// Checks access to the data files. An earlier start as root may have left files that the service's
// user can't open.
std::optional<std::string> fault_of_files(const fs::path& folder) {
  std::error_code error;
  fs::path existing = fs::absolute(folder, error);
  while (!fs::exists(existing, error) && existing.has_relative_path()) {
    existing = existing.parent_path();
  }
  if (!fs::is_directory(existing, error)) return existing.string() + " is no folder (--data)";
  std::vector<fs::path> paths{existing};
  for (const char* name : {"lock", "log", "snapshot"}) {
    paths.push_back(folder / name);
    for (const auto& file : fs::directory_iterator(folder / name, error)) paths.push_back(file);
  }
  for (const fs::path& path : paths) {
    if (auto fault = fault_of_access(path)) return fault;
  }
  return std::nullopt;
}

std::optional<Remark> examine_folder(const node::Options& options) {
  if (const auto fault = fault_of_files(options.data)) return Remark{*fault, node::Exit::kFailed};
  storage::PosixDisk disk;
  const auto found = storage::read_identity(disk, options.data);
  if (!found) {
    const bool is_damaged = found.error().kind == storage::StorageError::Kind::kDamaged;
    if (is_damaged && options.repair) return Remark{found.error().message};
    return Remark{found.error().message, is_damaged ? node::Exit::kDamaged : node::Exit::kFailed};
  }
  if (storage::is_unused(disk, options.data)) {
    const auto unknown = node::why_cluster_is_unknown(options);
    return unknown ? std::optional(Remark{*unknown, node::Exit::kFailed}) : std::nullopt;
  }
  if (!*found || (*found)->identity.node == options.id) return std::nullopt;
  return Remark{storage::foreign_folder(options.data, (*found)->identity.node, options.id).message,
                node::Exit::kFailed};
}

}  // namespace

std::vector<Remark> examine(const node::Options& options) {
  Remarks remarks;
  const bool is_running = is_served(options.data);
  if (is_running) {
    remarks.push_back({"a node is running in " + options.data +
                       ", so addresses that are in use are taken for its own"});
  }
  examine_addresses(options, is_running, remarks);
  examine_certificates(options, true, remarks);
  if (auto remark = examine_cluster_secret(options)) remarks.push_back(std::move(*remark));
  if (auto remark = examine_folder(options)) remarks.push_back(std::move(*remark));
  if (!options.audit_log.empty()) {
    const auto usable = AuditFile(options.audit_log).examine();
    if (!usable) remarks.push_back({usable.error(), node::Exit::kFailed});
  }
  if (auto warning = memory_limit_warning(options.maxmemory, cgroup_memory_limit())) {
    remarks.push_back({std::move(*warning)});
  }
  return remarks;
}

std::optional<Remark> obstacle_to_first_start(const node::Options& options) {
  std::error_code error;
  const auto has = [&](const char* name) {
    return fs::exists(fs::path(options.data) / name, error);
  };
  if (has("identity") || has("log") || error) return std::nullopt;
  if (const auto unknown = node::why_cluster_is_unknown(options)) {
    return Remark{*unknown, node::Exit::kFailed};
  }
  Remarks remarks;
  examine_addresses(options, false, remarks);
  examine_certificates(options, false, remarks);
  return remarks.empty() ? std::nullopt : std::optional(remarks.front());
}

bool is_in_use(const Address& address) {
  asio::io_context io;
  const auto socket = bind_to(io.get_executor(), address, "");
  return !socket && socket.error().ends_with(kPortInUse);
}

}  // namespace holdfast::server
