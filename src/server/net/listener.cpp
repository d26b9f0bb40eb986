#include "server/net/listener.hpp"

#include <spdlog/spdlog.h>
#include <sys/resource.h>

#include <algorithm>
#include <utility>

#include "storage/disk/open_files.hpp"

namespace holdfast::server {

namespace {

constexpr auto kAcceptPause = std::chrono::milliseconds(100);
// Files that are not clients: the log, snapshots, connections to peers and the standard streams,
// with a margin.
constexpr rlim_t kOtherFiles = 512;
// Cold files stay open while descriptors suffice. This many files hold 4 TiB.
constexpr rlim_t kColdFiles = 65'536;

std::unexpected<std::string> listening_failed(const Address& address, const std::string& flag,
                                              const std::string& why) {
  return std::unexpected("can't listen on " + address.to_string() + " (" + flag + "): " + why);
}

std::string reason_of(const ErrorCode& error) {
  if (error == asio::error::no_descriptors)
    return "the limit of open files is reached; raise it with ulimit -n";
  return error == asio::error::address_in_use ? kPortInUse : error.message();
}

}  // namespace

std::expected<tcp::acceptor, std::string> bind_to(const asio::any_io_executor& executor,
                                                  const Address& address, const std::string& flag) {
  const auto failed = [&](const std::string& why) { return listening_failed(address, flag, why); };
  ErrorCode error;
  tcp::resolver resolver(executor);
  const auto endpoints =
      resolver.resolve(address.host, std::to_string(address.port), tcp::resolver::passive, error);
  if (error) return failed("the host name can't be resolved: " + error.message());
  const tcp::endpoint endpoint = *endpoints.begin();
  tcp::acceptor acceptor(executor);
  acceptor.open(endpoint.protocol(), error);
  if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error) acceptor.bind(endpoint, error);
  if (error) return failed(reason_of(error));
  return acceptor;
}

std::expected<tcp::acceptor, std::string> listen_on(const asio::any_io_executor& executor,
                                                    const Address& address,
                                                    const std::string& flag) {
  auto acceptor = bind_to(executor, address, flag);
  ErrorCode error;
  if (acceptor) acceptor->listen(tcp::acceptor::max_listen_connections, error);
  if (error) return listening_failed(address, flag, reason_of(error));
  return acceptor;
}

Listener::Listener(tcp::acceptor acceptor, std::string remote,
                   std::function<void(tcp::socket)> accepted, int at_once)
    : acceptor_(std::move(acceptor)),
      pause_(acceptor_.get_executor()),
      remote_(std::move(remote)),
      accepted_(std::move(accepted)),
      at_once_(at_once) {
  acceptor_.non_blocking(true);
  // Otherwise accept() would wait for the next connection after an aborted one.
  acceptor_.set_option(asio::socket_base::enable_connection_aborted(true));
}

// A connection stays in the kernel's queue until the event loop has time for it. So a BusyResponder
// can take it meanwhile.
void Listener::start() {
  if (!acceptor_.is_open()) return;
  acceptor_.async_wait(tcp::acceptor::wait_read, [this](const ErrorCode& error) {
    if (error == asio::error::operation_aborted) return;
    if (const ErrorCode failure = accept(at_once_)) return pause(failure);
    start();
  });
}

void Listener::accept_all() {
  accept(tcp::acceptor::max_listen_connections);  // the next turn meets an error again
}

ErrorCode Listener::accept(int count_max) {
  for (int i = 0; i < count_max && acceptor_.is_open(); ++i) {
    // After the first connection, it is not certain that another one waits.
    if (!storage::make_room_for_connection(fd()))
      return i == 0 ? ErrorCode(asio::error::no_descriptors) : ErrorCode();
    ErrorCode error;
    tcp::socket socket = acceptor_.accept(error);
    if (error == asio::error::would_block || error == asio::error::connection_aborted) break;
    if (error) return error;
    accepted_(std::move(socket));
  }
  return {};
}

void Listener::pause(const ErrorCode& error) {
  spdlog::warn("can't accept {}, trying again: {}", remote_, reason_of(error));
  pause_.expires_after(kAcceptPause);
  pause_.async_wait([this](const ErrorCode& cancelled) {
    if (!cancelled) start();
  });
}

void Listener::stop() {
  ErrorCode ignored;
  pause_.cancel();
  acceptor_.close(ignored);
}

std::size_t make_room_for_clients(std::size_t clients_max) {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return clients_max;
  const rlim_t wanted = std::min<rlim_t>(clients_max + kOtherFiles + kColdFiles, limit.rlim_max);
  if (limit.rlim_cur < wanted) {
    rlimit raised = limit;
    raised.rlim_cur = wanted;
    if (::setrlimit(RLIMIT_NOFILE, &raised) == 0) limit = raised;
  }
  if (limit.rlim_cur >= clients_max + kOtherFiles) return clients_max;
  return limit.rlim_cur > 2 * kOtherFiles ? limit.rlim_cur - kOtherFiles : limit.rlim_cur / 2;
}

}  // namespace holdfast::server
