#include "client/environment.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <thread>
#include <utility>

#include "client/connection.hpp"

namespace holdfast::client {
namespace {

class SocketStream final : public Stream {
 public:
  explicit SocketStream(Connection connection) : connection_(std::move(connection)) {
    // Enable TCP keepalive, to detect an idle connection that died in a restart of the server.
    // Link's hang detection misses that case, because it sends its PING on a new connection, which
    // the restarted server answers.
    set_option(SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(IPPROTO_TCP, TCP_KEEPIDLE, 2);
    set_option(IPPROTO_TCP, TCP_KEEPINTVL, 2);
    set_option(IPPROTO_TCP, TCP_USER_TIMEOUT, 20'000);
  }

  void queue(std::string_view bytes) override { unsent_ += connection_.encode(bytes); }
  bool has_unsent() const override { return !unsent_.empty(); }

  std::expected<bool, std::string> transfer(std::string& in, Instant until) override {
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(until - instant_of(Clock::now()));
    pollfd ready{connection_.socket(), static_cast<short>(POLLIN | (has_unsent() ? POLLOUT : 0)),
                 0};
    if (::poll(&ready, 1, static_cast<int>(std::clamp<long>(left.count(), 0, 1 << 30))) <= 0) {
      return false;
    }
    if (ready.revents != POLLOUT) {
      const auto received = connection_.receive_bytes(in, Clock::now());
      if (!received) return std::unexpected(received.error());
      if ((ready.revents & POLLOUT) == 0) return true;
    }
    const ssize_t size = ::send(ready.fd, &unsent_[sent_], unsent_.size() - sent_, MSG_NOSIGNAL);
    if (size < 0 && errno != EAGAIN && errno != EINTR) {
      return std::unexpected("send: " + std::generic_category().message(errno));
    }
    sent_ += static_cast<std::size_t>(std::max<ssize_t>(size, 0));
    if (2 * sent_ >= unsent_.size()) unsent_.erase(0, std::exchange(sent_, 0));
    return true;
  }

 private:
  void set_option(int level, int name, int value) const {
    ::setsockopt(connection_.socket(), level, name, &value, sizeof(value));
  }

  Connection connection_;
  std::string unsent_;
  std::size_t sent_ = 0;  // the bytes at the front of unsent_ that were already sent
};

class SystemEnvironment final : public Environment {
 public:
  Instant now() override { return instant_of(Clock::now()); }
  void sleep(Duration time) override { std::this_thread::sleep_for(time); }

  std::expected<std::unique_ptr<Stream>, std::string> connect(const Address& address,
                                                              const tls::Context* tls,
                                                              Instant until) override {
    auto connection = Connection::connect(address, time_point_of(until), tls);
    if (!connection) return std::unexpected(connection.error());
    return std::make_unique<SocketStream>(std::move(*connection));
  }
};

}  // namespace

void Environment::pause(Duration time) {
  for (const Instant until = now() + time; now() < until; stop_if_interrupted()) {
    sleep(until - now());
  }
}

Environment& system_environment() {
  static SystemEnvironment environment;  // stateless, so threads can share it
  return environment;
}

}  // namespace holdfast::client
