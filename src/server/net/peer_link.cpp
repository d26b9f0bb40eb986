#include "server/net/peer_link.hpp"

#include <array>
#include <deque>
#include <mutex>
#include <ranges>
#include <thread>
#include <utility>

#include "base/patience.hpp"
#include "node/core/options.hpp"
#include "server/net/client_socket.hpp"

namespace holdfast::server {

namespace {

constexpr Duration kPauseMin = std::chrono::milliseconds(50);
constexpr Duration kPauseMax = std::chrono::seconds(1);
// An attempt to connect to a reachable peer takes two round trips, or three with TLS. If it takes
// longer than this, it most likely hangs.
constexpr Duration kHungAfter = std::chrono::seconds(1);
// A peer answers a hello with a hello and nothing else.
constexpr std::size_t kAnswerBytesMax = 8192;
// So much is encrypted at once, so that a large message does not delay the node's turns.
constexpr std::size_t kEncryptedMax = 256 << 10;
constexpr std::size_t kWrittenInTurn = 1 << 20;  // for the same reason
constexpr std::size_t kBuffersMax = 64;          // Asio takes no more in one write

std::vector<tcp::endpoint> look_up(const Address& address, ErrorCode& error) {
  asio::io_context unused;
  tcp::resolver resolver(unused);
  const auto entries = resolver.resolve(address.host, std::to_string(address.port),
                                        tcp::resolver::numeric_service, error);
  return {entries.begin(), entries.end()};
}

}  // namespace

// One attempt to connect: the pause before it, the attempt itself, and the connection if it
// succeeds. The handlers of its operations share the object. After give_up() `link` is null, and
// the handlers do nothing.
struct PeerLink::Attempt {
  enum class Stage : std::uint8_t {
    kPausing,
    kResolving,
    kConnecting,
    kProving,
    kAwaitingHello,
    kUp
  };

  Attempt(const asio::any_io_executor& loop, PeerLink& owner)
      : link(&owner), socket(loop), timer(loop) {}

  void give_up() {
    link = nullptr;
    ErrorCode ignored;
    timer.cancel();
    socket.close(ignored);
  }

  bool has_unsent() const { return !unsent.empty() || !unsent_encrypted.empty(); }

  // Makes one system call, and returns how many bytes the kernel has taken.
  std::size_t write_some(ErrorCode& error) {
    if (session) {
      if (unsent_encrypted.empty()) unsent_encrypted = encrypt_next();
      const std::size_t written = socket.write_some(asio::buffer(unsent_encrypted), error);
      unsent_encrypted.remove_prefix(written);
      return written;
    }
    buffers.clear();
    for (const auto part : unsent | std::views::take(kBuffersMax))
      buffers.push_back(asio::buffer(part));
    const std::size_t written = socket.write_some(buffers, error);
    for (std::size_t left = written; left > 0;) left -= take_front(left).size();
    return written;
  }

  // Removes at most `bytes` of the first part of `unsent`, and returns them.
  std::string_view take_front(std::size_t bytes) {
    const auto part = unsent.front().substr(0, bytes);
    unsent.front().remove_prefix(part.size());
    if (unsent.front().empty()) unsent.pop_front();
    return part;
  }

  // Encrypts the next part of `unsent`.
  const std::string& encrypt_next() {
    std::string plain;
    while (!unsent.empty() && plain.size() < kEncryptedMax) {
      plain += take_front(kEncryptedMax - plain.size());
    }
    session->send(plain);
    return encrypted = session->take_output();
  }

  PeerLink* link;
  Stage stage = Stage::kPausing;
  tcp::socket socket;
  std::unique_ptr<tls::Session> session;  // null: the connection is not encrypted
  asio::steady_timer timer;               // for the pause, then for the timeout of the attempt
  Instant connecting_since;
  bool is_replacement = false;  // see redial_if_hung()
  std::vector<tcp::endpoint> endpoints;
  Instant up_since;
  std::uint64_t directory = 0;  // the peer's data folder, known when the connection is up
  wire::FrameReader reader{kAnswerBytesMax};
  std::array<char, 1024> input{};
  std::vector<wire::Frame> sending;
  std::deque<std::string_view>
      unsent;  // the parts of `sending` that are not written or encrypted yet
  std::string encrypted;
  std::string_view unsent_encrypted;        // the end of `encrypted`
  std::vector<asio::const_buffer> buffers;  // of write_some(); kept so that it does not allocate
  bool is_sending = false;
};

// The thread that looks up a host name may outlive the link and its event loop. So it reaches them
// only through this object.
struct PeerLink::Handle {
  std::mutex mutex;
  PeerLink* link = nullptr;  // null after the link's destructor
};

PeerLink::PeerLink(asio::any_io_executor loop, Config config, Events& events)
    : loop_(std::move(loop)),
      config_(std::move(config)),
      events_(events),
      prng_(config_.seed),
      handle_(std::make_shared<Handle>()),
      attempt_(std::make_shared<Attempt>(loop_, *this)),
      pause_(kPauseMin) {
  handle_->link = this;
  dial();
}

PeerLink::~PeerLink() {
  attempt_->give_up();
  const std::lock_guard lock(handle_->mutex);
  handle_->link = nullptr;
}

bool PeerLink::is_up() const {
  return attempt_->stage == Attempt::Stage::kUp;
}

bool PeerLink::is_sending() const {
  return attempt_->is_sending;
}

void PeerLink::pause() {
  attempt_ = std::make_shared<Attempt>(loop_, *this);
  const auto jitter =
      Duration(static_cast<std::int64_t>(prng_.below(static_cast<std::uint64_t>(pause_.count()))));
  attempt_->timer.expires_after(pause_ / 2 + jitter);
  pause_ = std::min(pause_ * 2, kPauseMax);
  attempt_->timer.async_wait([attempt = attempt_](const ErrorCode& cancelled) {
    if (attempt->link && !cancelled) attempt->link->dial_now();
  });
}

void PeerLink::dial_now() {
  if (attempt_->stage == Attempt::Stage::kPausing) return dial();
  redial_if_hung();
}

void PeerLink::redial_if_hung() {
  const bool is_connecting = attempt_->stage == Attempt::Stage::kConnecting ||
                             attempt_->stage == Attempt::Stage::kProving ||
                             attempt_->stage == Attempt::Stage::kAwaitingHello;
  if (!is_connecting || attempt_->is_replacement) return;
  if (now() - attempt_->connecting_since < stretched(kHungAfter)) return;
  attempt_->give_up();
  attempt_ = std::make_shared<Attempt>(loop_, *this);
  attempt_->is_replacement = true;
  pause_ = kPauseMin;
  dial();
}

// Each host name is looked up on a thread of its own, because that takes half a minute if a name
// server is down, and other links must not wait for it.
void PeerLink::dial() {
  attempt_->stage = Attempt::Stage::kResolving;
  const auto report = [handle = handle_, weak = std::weak_ptr(attempt_)](
                          const ErrorCode& error, const std::vector<tcp::endpoint>& endpoints) {
    const std::lock_guard lock(handle->mutex);
    if (handle->link == nullptr) return;
    asio::post(handle->link->loop_, [weak, error, endpoints] {
      const auto attempt = weak.lock();
      if (attempt && attempt->link) attempt->link->resolved(error, endpoints);
    });
  };
  ErrorCode is_name;
  const auto ip = asio::ip::make_address(address().host, is_name);
  if (!is_name) return report({}, {tcp::endpoint(ip, address().port)});
  std::thread([name = address(), report] {
    ErrorCode error;
    const auto endpoints = look_up(name, error);
    report(error, endpoints);
  }).detach();
}

void PeerLink::resolved(const ErrorCode& error, const std::vector<tcp::endpoint>& endpoints) {
  if (error) return fail("its host name can't be resolved: " + error.message());
  attempt_->stage = Attempt::Stage::kConnecting;
  attempt_->connecting_since = now();
  attempt_->endpoints = endpoints;
  if (config_.is_only_for_loopback) {
    std::erase_if(attempt_->endpoints, [](const tcp::endpoint& endpoint) {
      return !node::stays_on_loopback({endpoint.address().to_string(), endpoint.port()});
    });
    if (attempt_->endpoints.empty()) return fail(node::kNotOnLoopback);
  }
  attempt_->timer.expires_after(stretched(kHelloTimeout));
  attempt_->timer.async_wait([attempt = attempt_](const ErrorCode& cancelled) {
    const bool late = !cancelled && attempt->stage != Attempt::Stage::kUp;
    if (attempt->link && late) attempt->link->fail("it does not answer");
  });
  asio::async_connect(attempt_->socket, attempt_->endpoints,
                      [attempt = attempt_](const ErrorCode& code, const tcp::endpoint&) {
                        if (attempt->link) attempt->link->connected(code);
                      });
}

void PeerLink::connected(const ErrorCode& error) {
  if (error) return fail(error.message());
  prepare_peer_socket(attempt_->socket);
  Transport* transport = config_.transport;
  if (transport == nullptr || !transport->is_secured()) return introduce();
  // While the cluster changes to TLS, the peer may not speak it yet. Each address is tried with TLS
  // first, and without it if that fails.
  const bool was_tried = failed_attempts_ / config_.addresses.size() % 2 == 1;
  if (was_tried && transport->allows_plaintext()) return introduce();
  attempt_->stage = Attempt::Stage::kProving;
  transport->open(std::move(attempt_->socket),
                  [attempt = attempt_](std::expected<Channel, std::string> channel) {
                    if (attempt->link) attempt->link->proved(std::move(channel));
                  });
}

void PeerLink::proved(std::expected<Channel, std::string> channel) {
  if (!channel) return fail(channel.error());
  attempt_->socket = std::move(channel->socket);
  attempt_->session = std::move(channel->session);
  const bool is_certified = attempt_->session->has_peer_certificate();
  if (is_certified && attempt_->session->peer_name() != config_.certificate_name) {
    return fail("its certificate has the common name '" + attempt_->session->peer_name() +
                "', not '" + config_.certificate_name + "'");
  }
  introduce();
}

void PeerLink::introduce() {
  attempt_->stage = Attempt::Stage::kAwaitingHello;
  ErrorCode error;
  attempt_->socket.non_blocking(true, error);
  if (error) return fail(error.message());
  std::string hello = wire::encode(events_.hello_to(peer()));
  attempt_->sending.push_back({.head = std::move(hello), .payloads = {}});
  write_frames();
  read();
}

// The peer sends only its hello on this connection. Reading continues after that, so that this node
// notices at once when the peer's process ends.
void PeerLink::read() {
  attempt_->socket.async_read_some(asio::buffer(attempt_->input),
                                   [attempt = attempt_](const ErrorCode& error, std::size_t size) {
                                     if (!attempt->link) return;
                                     error ? attempt->link->fail(error)
                                           : attempt->link->received(size);
                                   });
}

void PeerLink::received(std::size_t size) {
  const std::string_view bytes(attempt_->input.data(), size);
  if (attempt_->session) {
    std::string plain;
    const auto received = attempt_->session->receive(bytes, plain);
    if (!received) return fail("the TLS connection broke: " + received.error().reason);
    attempt_->reader.feed(plain);
  } else {
    attempt_->reader.feed(bytes);
  }
  auto item = attempt_->reader.next();
  if (!item) return fail(std::string(wire::to_string(item.error())));
  if (!*item) return read();
  const auto* hello = std::get_if<wire::Hello>(&**item);
  hello == nullptr ? fail("it sent a message where only a hello is allowed")
                   : received_hello(*hello);
}

void PeerLink::received_hello(const wire::Hello& hello) {
  if (hello.from != peer()) {
    return fail("it says that it is node " + std::to_string(hello.from.value()));
  }
  if (auto objection = events_.objection_to_answer(hello)) return fail(*objection);
  attempt_->stage = Attempt::Stage::kUp;
  attempt_->up_since = now();
  attempt_->directory = hello.directory;
  attempt_->timer.cancel();
  read();
  events_.link_up(peer(), hello);
}

void PeerLink::leave_other_than(std::uint64_t directory) {
  if (is_up() && attempt_->directory != directory) fail("another process has taken its place");
}

void PeerLink::set_addresses(std::vector<Address> addresses) {
  config_.addresses = std::move(addresses);
}

std::size_t PeerLink::send(const wire::PeerMessage& message) {
  if (!is_up()) return 0;
  if (queue_bytes_ > config_.queue_bytes_max) {
    // The peer has stopped receiving. By the time it continues, the waiting messages will be
    // outdated.
    drop_queue();
    events_.link_overflowed(peer());
    return 0;
  }
  queue_.push_back(wire::encode(message));
  queue_bytes_ += queue_.back().size();
  return queue_.back().size();
}

void PeerLink::flush() {
  if (!is_up() || attempt_->is_sending || queue_.empty()) return;
  attempt_->sending.swap(queue_);
  queue_bytes_ = 0;
  write_frames();
}

void PeerLink::write_frames() {
  attempt_->is_sending = true;
  for (const wire::Frame& frame : attempt_->sending) {
    attempt_->unsent.push_back(frame.head);
    for (const Payload& payload : frame.payloads) {
      if (payload.size() > 0) attempt_->unsent.push_back(payload.view());
    }
  }
  write_next();
}

// The socket mostly takes all bytes at once. The next message then needs no turn of the event loop
// before it. An error is reported in a later turn, because the caller may be another thread.
void PeerLink::write_next() {
  ErrorCode error;
  for (std::size_t bytes = 0; !error && bytes < kWrittenInTurn && attempt_->has_unsent();) {
    bytes += attempt_->write_some(error);
  }
  if (!attempt_->has_unsent()) {
    attempt_->is_sending = false;
    attempt_->sending.clear();
    return flush();
  }
  const auto go_on = [attempt = attempt_](const ErrorCode& code) {
    if (attempt->link) code ? attempt->link->fail(code) : attempt->link->write_next();
  };
  if (error && error != asio::error::would_block) {
    return asio::post(loop_, [go_on, error] { go_on(error); });
  }
  attempt_->socket.async_wait(tcp::socket::wait_write, go_on);
}

// An established connection has failed.
void PeerLink::fail(const ErrorCode& error) {
  if (error == asio::error::eof) return fail("it closed the connection", true);
  const bool by_peer = error == asio::error::connection_reset || error == asio::error::broken_pipe;
  fail(error.message(), by_peer);
}

void PeerLink::fail(const std::string& reason, bool by_peer) {
  const Failure failure{address(), reason, by_peer};
  // A connection that the peer closes soon after it was established does not count as a success, so
  // the pause keeps growing.
  const bool lasted = is_up() && now() - attempt_->up_since >= kPauseMax;
  if (lasted) pause_ = kPauseMin;
  if (!is_up()) ++failed_attempts_;
  attempt_->give_up();
  drop_queue();
  pause();
  events_.link_down(peer(), failure);
}

void PeerLink::drop_queue() {
  queue_.clear();
  queue_bytes_ = 0;
}

}  // namespace holdfast::server
