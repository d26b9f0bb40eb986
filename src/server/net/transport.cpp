#include "server/net/transport.hpp"

#include <spdlog/spdlog.h>
#include <sys/resource.h>

#include <algorithm>
#include <list>
#include <map>
#include <thread>
#include <utility>

#include "base/address.hpp"
#include "server/net/handshake.hpp"
#include "server/net/unix_socket.hpp"
#include "tls/certificate_reloader.hpp"

namespace holdfast::server {

namespace {

constexpr auto kFilesCheckInterval = std::chrono::seconds(1);
constexpr int kHandshakePriority = 10;  // as for `nice`: the threads that serve clients come first

// Gives the socket to another event loop. The result is closed if the connection is broken.
tcp::socket move_to(const asio::any_io_executor& loop, tcp::socket socket) {
  ErrorCode error;
  const auto protocol = socket.local_endpoint(error).protocol();
  tcp::socket moved(loop);
  if (error) return moved;
  const auto descriptor = socket.release(error);
  if (!error) moved.assign(protocol, descriptor, error);
  return moved;
}

tcp::acceptor move_to(asio::io_context& io, tcp::acceptor acceptor) {
  const auto protocol = acceptor.local_endpoint().protocol();
  return {io, protocol, acceptor.release()};
}

// `address` is HOST:PORT.
std::string host_of(const std::string& address) {
  return address.substr(0, address.rfind(':'));
}

spdlog::level::level_enum log_level_of(const tls::CertificateReloader::Notice& notice) {
  using Level = tls::CertificateReloader::Notice::Level;
  switch (notice.level) {
    case Level::kInfo:
      return spdlog::level::info;
    case Level::kWarning:
      return spdlog::level::warn;
    case Level::kError:
      break;
  }
  return spdlog::level::err;
}

}  // namespace

std::string remote_address(const tcp::socket& socket) {
  if (auto path = unix_address(socket)) return std::move(*path);
  ErrorCode error;
  const auto endpoint = socket.remote_endpoint(error);
  if (error) return "?:0";
  return Address{endpoint.address().to_string(), endpoint.port()}.to_string();
}

void RefusalLog::report(const std::string& address, const std::string& reason) {
  constexpr std::size_t kReportedMax = 100;
  if (reported_.size() >= kReportedMax) reported_.clear();
  if (++reported_[host_of(address) + reason] > 1) return;
  spdlog::warn("closed a connection from {} {}: {}", address, connections_, reason);
}

// All functions except the constructor, the destructor and io() run on the thread of this object.
class Transport::Secure {
 public:
  Secure(asio::any_io_executor loop, tcp::acceptor acceptor, const std::string& remote,
         Security security, Accepted accepted)
      : loop_(std::move(loop)),
        security_(std::move(security)),
        accepted_(std::make_shared<Accepted>(std::move(accepted))),
        refusals_("of " + remote),
        remote_(remote),
        keeps_running_(io_.get_executor()),
        listener_(move_to(io_, std::move(acceptor)), remote,
                  [this](tcp::socket socket) { accept(std::move(socket)); }) {
    if (security_.files) {
      watch_.emplace(security_.context, *security_.files, security_.demand, security_.use);
      watch_certificate();
    }
    thread_ = std::thread([this] {
      if (security_.handshakes_yield)
        ::setpriority(PRIO_PROCESS, 0, kHandshakePriority);  // of this thread only
      io_.run();
    });
  }
  ~Secure() {
    io_.stop();
    thread_.join();
  }

  asio::io_context& io() { return io_; }
  void start() { listener_.start(); }
  void stop_accepting() { listener_.stop(); }
  bool allows_plaintext() const { return security_.allows_plaintext; }

  void open(tcp::socket socket, Opened opened) {
    auto session = std::make_unique<tls::Session>(tls::Session::connect(context(), {}));
    // `opened` is moved, because what it refers to must be destroyed by the node's thread.
    begin({move_to(io_.get_executor(), std::move(socket)), std::move(session)}, false,
          [this, opened = std::move(opened)](std::expected<Channel, std::string> channel) mutable {
            asio::post(loop_, [opened = std::move(opened), channel = std::move(channel)]() mutable {
              opened(std::move(channel));
            });
          });
  }

 private:
  void accept(tcp::socket socket) {
    if (const auto& refusal = security_.refusal_beyond_loopback) {
      const std::string address = remote_address(socket);
      if (!Address::parse(address).value_or(Address()).is_loopback())
        return refusals_.report(address, *refusal);
    }
    auto session = std::make_unique<tls::Session>(tls::Session::accept(context()));
    begin({std::move(socket), std::move(session)}, true,
          [this](std::expected<Channel, std::string> channel) {
            if (!channel || (security_.divert && security_.divert(*channel))) return;
            const std::weak_ptr weak = accepted_;
            asio::post(loop_, [weak, channel = std::move(*channel)]() mutable {
              if (const auto accepted = weak.lock()) (*accepted)(std::move(channel));
            });
          });
  }

  void report_failure(const std::string& address) {
    if (!security_.failed) return;
    asio::post(loop_, [weak = std::weak_ptr(accepted_), failed = security_.failed, address] {
      if (!weak.expired()) failed(address);
    });
  }

  void begin(Channel channel, bool is_accepted, Opened opened) {
    auto done = [this, is_accepted, opened = std::move(opened)](
                    Handshake& handshake, std::expected<void, std::string> result) {
      handshakes_.remove_if([&](const auto& other) { return other.get() == &handshake; });
      if (!result) {
        if (is_accepted && !result.error().empty()) {
          refusals_.report(handshake.address(), result.error());
          if (result.error().starts_with(Handshake::kFailed)) report_failure(handshake.address());
        }
        return opened(std::unexpected(std::move(result.error())));
      }
      Channel secured = handshake.take_channel();
      secured.socket = move_to(loop_, std::move(secured.socket));
      if (!secured.socket.is_open()) return opened(std::unexpected("its socket can't be watched"));
      opened(std::move(secured));
    };
    const auto handshake = std::make_shared<Handshake>(std::move(channel), is_accepted,
                                                       security_.allows_plaintext, std::move(done));
    if (is_accepted) {
      if (handshakes_.size() >= security_.handshakes_max) make_room();
      handshakes_.push_back(handshake);
    }
    handshake->start();
  }

  // Gives up the oldest handshake with the host that has most of them. So a host that opens many
  // connections does not keep others out.
  void make_room() {
    std::map<std::string, std::size_t> counts;
    for (const auto& handshake : handshakes_) ++counts[host_of(handshake->address())];
    const auto most =
        std::ranges::max_element(counts, {}, [](const auto& host) { return host.second; });
    const auto victim = *std::ranges::find_if(handshakes_, [&](const auto& handshake) {
      return host_of(handshake->address()) == most->first;
    });
    victim->close("too many connections");
  }

  const tls::Context& context() const { return watch_ ? watch_->context() : security_.context; }

  void watch_certificate() {
    const auto before = context().shared();
    for (const auto& notice : watch_->check(tls::wall_time_now())) {
      spdlog::log(log_level_of(notice), "TLS with {}: {}", remote_, notice.text);
    }
    if (security_.renewed && context().shared() != before) security_.renewed(context());
    watch_timer_.expires_after(kFilesCheckInterval);
    watch_timer_.async_wait([this](const ErrorCode& cancelled) {
      if (!cancelled) watch_certificate();
    });
  }

  const asio::any_io_executor loop_;  // of the node
  Security security_;
  const std::shared_ptr<Accepted> accepted_;  // only the node's loop calls and destroys it
  RefusalLog refusals_;
  const std::string remote_;
  std::optional<tls::CertificateReloader> watch_;  // absent with a secret
  asio::io_context io_{1};
  asio::steady_timer watch_timer_{io_};
  asio::executor_work_guard<asio::io_context::executor_type> keeps_running_;
  Listener listener_;
  // Those with others that have connected, the oldest first. This node itself begins only a few.
  std::list<std::shared_ptr<Handshake>> handshakes_;
  std::thread thread_;
};

Transport::Transport(const asio::any_io_executor& loop, tcp::acceptor acceptor,
                     const std::string& remote, std::optional<Security> security, Accepted accepted,
                     int plain_at_once) {
  if (security) {
    secure_ = std::make_unique<Secure>(loop, std::move(acceptor), remote, std::move(*security),
                                       std::move(accepted));
  } else {
    const auto pass_on = [accepted = std::move(accepted)](tcp::socket socket) {
      accepted(Channel{.socket = std::move(socket)});
    };
    plain_ = std::make_unique<Listener>(std::move(acceptor), remote, pass_on, plain_at_once);
  }
}

Transport::~Transport() = default;

void Transport::start() {
  if (plain_) return plain_->start();
  asio::post(secure_->io(), [this] { secure_->start(); });
}

void Transport::stop_accepting() {
  if (plain_) return plain_->stop();
  asio::post(secure_->io(), [this] { secure_->stop_accepting(); });
}

void Transport::open(tcp::socket socket, Opened opened) {
  asio::post(secure_->io(),
             [this, socket = std::move(socket), opened = std::move(opened)]() mutable {
               secure_->open(std::move(socket), std::move(opened));
             });
}

bool Transport::allows_plaintext() const {
  return !secure_ || secure_->allows_plaintext();
}

}  // namespace holdfast::server
