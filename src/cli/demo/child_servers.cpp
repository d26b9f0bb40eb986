#include "cli/demo/child_servers.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <system_error>

#include "base/patience.hpp"
#include "client/cluster.hpp"

namespace holdfast::cli {

namespace {

[[noreturn]] void fail(const std::string& what) {
  throw std::system_error(errno, std::generic_category(), what);
}

std::filesystem::path make_folder() {
  std::error_code error;
  std::string name = std::filesystem::temp_directory_path(error) / "holdfast-XXXXXX";
  if (error) throw std::system_error(error, "there is no temporary folder; set $TMPDIR to one");
  if (::mkdtemp(name.data()) == nullptr) fail("can't make the folder " + name);
  return name;
}

std::vector<char*> pointers_to(std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  for (std::string& text : texts) pointers.push_back(text.data());
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace

// Reserves a loopback port for one server, also while that server is down. The socket is bound with
// SO_REUSEADDR and never listens: Linux then lets the server listen on the same port, but does not
// give the port to a program that asks for any free one.
class ChildServers::ReservedPort {
 public:
  // Zero: any free port.
  explicit ReservedPort(std::uint16_t port)
      : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.sin_port = htons(port);
    socklen_t size = sizeof(address);
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    const int on = 1;
    if (socket_ < 0 || ::setsockopt(socket_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
        ::bind(socket_, generic, size) != 0 || ::getsockname(socket_, generic, &size) != 0) {
      fail("can't get " + (port == 0 ? "a port" : "port " + std::to_string(port)) +
           " on 127.0.0.1");
    }
    port_ = ntohs(address.sin_port);
  }
  ~ReservedPort() { ::close(socket_); }
  ReservedPort(const ReservedPort&) = delete;
  ReservedPort& operator=(const ReservedPort&) = delete;

  Address address() const { return {"127.0.0.1", port_}; }

 private:
  int socket_;
  std::uint16_t port_ = 0;
};

ChildServers::ChildServers(int count, const Home& home, std::vector<std::string> args,
                           std::vector<std::string> variables)
    : args_(std::move(args)),
      environment_(std::move(variables)),
      is_temporary_(home.folder.empty()),
      first_port_(home.first_port),
      has_sentinels_(home.has_sentinels) {
  for (char** next = environ; *next != nullptr; ++next) {
    const std::string_view variable = *next;
    if (!variable.starts_with("HOLDFAST_") || variable.starts_with(kPatienceVariable))
      environment_.emplace_back(variable);
  }
  clusters_.resize(static_cast<std::size_t>(home.shards));
  for (int id = 1; id <= count * home.shards; ++id) {
    Node& node = nodes_[id] = make_node(id);
    node.shard = (id - 1) / count + 1;
    node.id_in_shard = (id - 1) % count + 1;
    std::string& cluster = clusters_[static_cast<std::size_t>(node.shard - 1)];
    cluster += (cluster.empty() ? "" : ",") + std::to_string(node.id_in_shard) + "=" +
               node.peer.to_string();
  }
  folder_ = is_temporary_ ? make_folder() : home.folder;
}

ChildServers::Node ChildServers::make_node(int id) {
  const auto reserve = [&](int distance) {
    const auto port = static_cast<std::uint16_t>(first_port_ == 0 ? 0 : first_port_ + distance);
    return ports_.emplace_back(std::make_unique<ReservedPort>(port))->address();
  };
  Node node{reserve(id - 1), reserve(id - 1 + kPeerPortDistance)};
  if (has_sentinels_) {
    node.sentinel = reserve(id - 1 + kSentinelPortDistance);
    node.replica = reserve(id - 1 + kReplicaPortDistance);
    node.http = reserve(id - 1 + kHttpPortDistance);
  }
  if (shards() > 1) node.shard_port = reserve(id - 1 + kShardPortDistance);
  return node;
}

ChildServers::~ChildServers() {
  for (const auto& [id, node] : nodes_) kill9(id);
  remove_temporary_folder();
}

void ChildServers::remove_temporary_folder() {
  std::error_code ignored;
  if (is_temporary_) std::filesystem::remove_all(folder_, ignored);
}

void ChildServers::start(int id) {
  const std::lock_guard lock(mutex_);
  Node& node = nodes_.at(id);
  std::vector<std::string> args = {"holdfast",
                                   "server",
                                   "--id=" + std::to_string(node.id_in_shard),
                                   "--data=" + data_folder(id).string(),
                                   "--listen=" + node.client.to_string(),
                                   "--peer-listen=" + node.peer.to_string()};
  if (has_sentinels_) {
    args.push_back("--sentinel-listen=" + node.sentinel.to_string());
    args.push_back("--replica-listen=" + node.replica.to_string());
    args.push_back("--http-listen=" + node.http.to_string());
  }
  if (shards() > 1) {
    args.push_back("--shard=" + std::to_string(node.shard));
    args.push_back("--shard-listen=" + node.shard_port.to_string());
  }
  args.push_back("--cluster=" + clusters_[static_cast<std::size_t>(node.shard - 1)]);
  args.insert(args.end(), args_.begin(), args_.end());
  const std::vector<char*> argv = pointers_to(args);
  const std::vector<char*> environment = pointers_to(environment_);
  const std::string log = log_file(id);
  node.log_bytes_at_start =
      std::filesystem::is_regular_file(log) ? std::filesystem::file_size(log) : 0;
  const pid_t parent = ::getpid();
  const pid_t pid = ::fork();
  if (pid < 0) fail("can't start a server");
  if (pid == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(1);
    ::setpgid(0, 0);
    const int output = ::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    ::dup2(output, STDOUT_FILENO);
    ::dup2(output, STDERR_FILENO);
    sigset_t none;
    ::sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
    ::execve("/proc/self/exe", argv.data(), environment.data());
    ::_exit(127);
  }
  node.pid = pid;
}

void ChildServers::start_all() {
  for (int id = 1; id <= count(); ++id) start(id);
}

void ChildServers::signal(int id, int number) {
  if (nodes_.at(id).pid != 0) ::kill(nodes_.at(id).pid, number);
}

int ChildServers::stop(int id, int number) {
  Node& node = nodes_.at(id);
  if (node.pid == 0) return -1;
  ::kill(node.pid, number);
  siginfo_t ended;
  while (::waitid(P_PID, static_cast<id_t>(node.pid), &ended, WEXITED | WNOWAIT) < 0 &&
         errno == EINTR) {
  }
  const std::lock_guard lock(mutex_);
  ::waitpid(node.pid, &node.end_status, 0);
  node.pid = 0;
  return WIFEXITED(node.end_status) ? WEXITSTATUS(node.end_status) : -1;
}

bool ChildServers::is_running(int id) {
  const std::lock_guard lock(mutex_);
  Node& node = nodes_.at(id);
  if (node.pid != 0 && ::waitpid(node.pid, &node.end_status, WNOHANG) == node.pid) node.pid = 0;
  return node.pid != 0;
}

void ChildServers::abandon() {
  mutex_.lock();
  for (const auto& [id, node] : nodes_) {
    if (node.pid == 0) continue;
    ::kill(node.pid, SIGKILL);
    ::waitpid(node.pid, nullptr, 0);
  }
  remove_temporary_folder();
}

std::expected<resp::Value, client::Failure> ChildServers::ask(int id, const client::Words& words,
                                                              const client::Access& access) const {
  constexpr auto kReplyTime = std::chrono::seconds(10);
  client::Cluster cluster(client::system_environment(), {{client_address(id)}, access});
  cluster.accept_shards();
  try {
    return cluster.open(client_address(id), false).link.demand(words, kReplyTime);
  } catch (const client::Failure& failure) {
    return std::unexpected(failure);
  }
}

std::expected<client::NodeStatus, client::Failure> ChildServers::status(
    int id, const client::Access& access) const {
  return ask(id, {"RAFT", "STATUS"}, access).transform(client::NodeStatus::of_pairs);
}

std::vector<Address> ChildServers::endpoints(int shard) const {
  std::vector<Address> endpoints;
  for (const auto& [id, node] : nodes_) {
    if (node.shard == shard) endpoints.push_back(node.client);
  }
  return endpoints;
}

std::string ChildServers::name_of(int id) const {
  const Node& node = nodes_.at(id);
  return std::to_string(node.id_in_shard) +
         (shards() > 1 ? " of shard " + std::to_string(node.shard) : "");
}

std::filesystem::path ChildServers::data_folder(int id) const {
  return folder_ / ("node" + std::to_string(id));
}

std::filesystem::path ChildServers::log_file(int id) const {
  return folder_ / ("node" + std::to_string(id) + ".log");
}

std::string ChildServers::log_tail(int id) const {
  std::ifstream in(log_file(id));
  in.seekg(static_cast<std::streamoff>(nodes_.at(id).log_bytes_at_start));
  std::deque<std::string> lines;
  for (std::string line; std::getline(in, line);) {
    lines.push_back(line);
    if (lines.size() > 12) lines.pop_front();
  }
  std::string tail;
  for (const std::string& line : lines) tail += "    " + line + "\n";
  return tail;
}

}  // namespace holdfast::cli
