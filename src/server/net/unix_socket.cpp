#include "server/net/unix_socket.hpp"

#include <grp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/local/stream_protocol.hpp>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include "base/integer.hpp"
#include "storage/disk/descriptor.hpp"

namespace holdfast::server {

namespace {

constexpr std::size_t kSocketPathBytesMax = sizeof(sockaddr_un::sun_path) - 1;
constexpr auto kUnchangedOwner = static_cast<uid_t>(-1);

// REQUIRES: the path has at most kSocketPathBytesMax bytes.
using SocketPath = asio::local::stream_protocol::endpoint;

int new_unix_socket() {
  return ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

// Returns zero if a server listens at the path, and ECONNREFUSED if none does.
int try_to_connect(const std::string& path) {
  const SocketPath address(path);
  const storage::Descriptor socket(new_unix_socket());
  if (socket.ok() && ::connect(socket.get(), address.data(), sizeof(sockaddr_un)) == 0) return 0;
  return errno == EAGAIN ? 0 : errno;  // EAGAIN: a server listens, but its backlog is full
}

std::optional<gid_t> find_group(const std::string& name) {
  const group* found = ::getgrnam(name.c_str());
  return found != nullptr ? found->gr_gid : parse_unsigned<gid_t>(name);
}

std::string cannot_listen(const config::Options& options, const std::string& reason) {
  return "can't listen on " + options.unix_socket + " (--unixsocket): " + reason;
}

std::string text_of_errno(int number) {
  return std::generic_category().message(number);
}

std::optional<std::string> fault_of_path(const std::string& path, bool may_be_in_use) {
  if (path.size() > kSocketPathBytesMax || path.contains('\0')) {
    return "the path of a socket can have at most " + std::to_string(kSocketPathBytesMax) +
           " bytes, and no zero byte";
  }
  const std::string folder = std::filesystem::path(path).parent_path() / ".";
  if (::access(folder.c_str(), W_OK | X_OK) != 0) {
    return "can't create a file in its folder: " + text_of_errno(errno);
  }
  struct stat status {};
  if (::lstat(path.c_str(), &status) != 0) return std::nullopt;
  if (!S_ISSOCK(status.st_mode)) return "this file is no socket; remove it or choose another path";
  const int error = try_to_connect(path);
  if (error == ECONNREFUSED || (error == 0 && may_be_in_use)) return std::nullopt;
  if (error == 0) return "another program uses this socket; stop it or choose another path";
  return "can't tell whether another program uses this socket: " + text_of_errno(error);
}

}  // namespace

UnixSocket::~UnixSocket() {
  // Unlink the file only if it is still ours, because another server may have taken over the path.
  struct stat status {};
  if (::lstat(path_.c_str(), &status) == 0 && status.st_ino == inode_) ::unlink(path_.c_str());
}

std::optional<std::string> UnixSocket::objection(const config::Options& options,
                                                 bool may_be_in_use) {
  auto fault = fault_of_path(options.unix_socket, may_be_in_use);
  if (!fault && !options.unix_socket_group.empty() && !find_group(options.unix_socket_group)) {
    fault = "there is no group " + options.unix_socket_group + " (--unixsocketgroup)";
  }
  return fault ? std::optional(cannot_listen(options, *fault)) : std::nullopt;
}

std::expected<tcp::acceptor, std::string> UnixSocket::open(const asio::any_io_executor& executor,
                                                           const config::Options& options) {
  if (auto fault = objection(options, false)) return std::unexpected(std::move(*fault));
  const auto failed = [&](const char* step) {
    return std::unexpected(cannot_listen(options, step + (": " + text_of_errno(errno))));
  };
  const char* path = options.unix_socket.c_str();
  const int socket = new_unix_socket();
  if (socket < 0) return failed("socket");
  tcp::acceptor acceptor(executor, tcp::v4(), socket);
  ::unlink(path);
  struct stat status {};
  if (::bind(socket, SocketPath(path).data(), sizeof(sockaddr_un)) != 0 ||
      ::lstat(path, &status) != 0) {
    return failed("bind");
  }
  path_ = path;
  inode_ = status.st_ino;
  // Set the group and mode before listen(), so that nobody can connect under the umask's
  // permissions.
  if (!options.unix_socket_group.empty() &&
      ::lchown(path, kUnchangedOwner, *find_group(options.unix_socket_group)) != 0) {
    return failed("--unixsocketgroup");
  }
  if (options.unix_socket_mode != 0 && ::chmod(path, options.unix_socket_mode) != 0) {
    return failed("--unixsocketperm");
  }
  if (::listen(socket, SOMAXCONN) != 0) return failed("listen");
  return acceptor;
}

std::optional<std::string> unix_address(const tcp::socket& socket) {
  sockaddr_un address{};
  socklen_t size = sizeof(address) - 1;
  // Asio has no const accessor for the descriptor.
  const int descriptor = const_cast<tcp::socket&>(socket).native_handle();
  if (::getsockname(descriptor, reinterpret_cast<sockaddr*>(&address), &size) != 0 ||
      address.sun_family != AF_UNIX) {
    return std::nullopt;
  }
  std::error_code unknown;
  std::string path = std::filesystem::current_path(unknown) / address.sun_path;
  // Replace whitespace, which CLIENT LIST uses to separate fields and clients.
  std::ranges::replace_if(
      path, [](char c) { return static_cast<unsigned char>(c) <= ' '; }, '_');
  return (path.starts_with('/') ? path : "/" + path) + ":0";
}

}  // namespace holdfast::server
