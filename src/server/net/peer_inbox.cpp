#include "server/net/peer_inbox.hpp"

#include <array>
#include <utility>

#include "server/net/peer_socket.hpp"

namespace holdfast::server {

namespace {

constexpr std::size_t kPeerReadBytes = 256 << 10;
constexpr int kReadsMax = 4;  // in one call of read_arrived()
constexpr std::size_t kFrameBytesMax = 1 << 30;

}  // namespace

PeerInbox::PeerInbox(Channel channel, NodeId certified, Events& events)
    : socket_(std::move(channel.socket)),
      session_(std::move(channel.session)),
      certified_(certified),
      hello_timer_(socket_.get_executor(), kHelloTimeout),
      events_(events),
      address_(remote_address(socket_)),
      reader_(kFrameBytesMax) {
  reader_.feed(channel.received);
}

void PeerInbox::start() {
  ErrorCode error;
  socket_.non_blocking(true, error);
  if (error) return close(error.message());
  prepare_peer_socket(socket_);
  hello_timer_.async_wait([weak = weak_from_this()](const ErrorCode& cancelled) {
    const auto self = weak.lock();
    if (self && !cancelled) self->close("it did not introduce itself in time");
  });
  handle_all();  // the hello may have arrived together with the end of the TLS handshake
  if (is_open_) read();
}

void PeerInbox::close(const std::string& reason) {
  if (!is_open_) return;
  is_open_ = false;
  hello_timer_.cancel();
  ErrorCode ignored;
  socket_.close(ignored);
  events_.closed(*this, reason);
}

void PeerInbox::read() {
  socket_.async_wait(tcp::socket::wait_read, [self = shared_from_this()](const ErrorCode& error) {
    if (!self->is_open_) return;
    if (error) return self->close(error.message());
    self->read_some();
    if (self->is_open_) self->read();
  });
}

void PeerInbox::read_arrived() {
  for (int reads = 0; reads < kReadsMax && read_some(); ++reads) {
  }
}

void PeerInbox::read_into_reader(ErrorCode& error) {
  // Returns zero if there is an error.
  const auto read = [&](std::span<char> to) {
    return socket_.read_some(asio::buffer(to.data(), to.size()), error);
  };
  if (!session_ && reader_.awaits_payloads()) return reader_.read_payloads(read);
  // All inboxes are read by one thread, one after another, so they share the buffers.
  static thread_local std::array<char, kPeerReadBytes> buffer;
  static thread_local std::string plain;
  const std::string_view bytes(buffer.data(), read(buffer));
  if (!session_ || bytes.empty()) return reader_.feed(bytes);
  plain.clear();
  const auto received = session_->receive(bytes, plain);
  reader_.feed(plain);
  if (!received)
    error = received.error().reason.empty() ? ErrorCode(asio::error::eof)
                                            : ErrorCode(asio::error::fault);
}

bool PeerInbox::read_some() {
  if (!is_open_) return false;
  ErrorCode code;
  read_into_reader(code);
  if (code == asio::error::would_block) return false;
  // A connection that the peer closed in the normal way is not worth a log line. The peer's own log
  // says why it was closed.
  if (code) {
    close(code == asio::error::eof ? std::string() : code.message());
    return false;
  }
  handle_all();
  if (is_open_ && reader_.awaits_payloads()) events_.is_receiving(peer());
  return is_open_;
}

void PeerInbox::handle_all() {
  while (is_open_) {
    auto item = reader_.next();
    if (!item) return refuse(item.error());
    if (!*item) return;
    handle(std::move(**item));
  }
}

void PeerInbox::handle(wire::FrameReader::Item item) {
  if (auto* hello = std::get_if<wire::Hello>(&item)) return handle_hello(*hello);
  events_.received(peer(), std::move(std::get<wire::PeerMessage>(item)));
}

void PeerInbox::handle_hello(const wire::Hello& hello) {
  hello_timer_.cancel();
  if (certified_ && hello.from != certified_) {
    return close("its certificate belongs to node " + std::to_string(certified_.value()) +
                 ", but it says that it is node " + std::to_string(hello.from.value()));
  }
  const auto objection = events_.objection_to(hello);
  // The peer gets this node's hello even if it is refused, so that it can find and log the reason
  // too.
  write_then(wire::encode(events_.hello_to(hello.from)), objection.value_or(std::string()));
  if (objection || !is_open_) return;
  hello_ = hello;
  events_.introduced(hello);
}

void PeerInbox::refuse(wire::FrameError error) {
  const std::string reason(wire::to_string(error));
  if (error == wire::FrameError::kNotAPeer) {
    return write_then(
        "-ERR this port is for connections between Holdfast nodes; clients use another port\r\n",
        reason);
  }
  if (error == wire::FrameError::kOtherVersion) {
    return write_then(wire::encode(events_.hello_to(NodeId{})), reason);
  }
  close(reason);
}

// Writes the bytes, then closes the connection if a reason is given. This does not block: these are
// the first few bytes on the connection, so they fit into the kernel's buffer.
void PeerInbox::write_then(std::string bytes, const std::string& reason_to_close) {
  ErrorCode error;
  if (session_) {
    session_->send(bytes);
    bytes = session_->take_output();
  }
  asio::write(socket_, asio::buffer(bytes), error);
  if (error) return close(error.message());
  if (reason_to_close.empty()) return;
  socket_.shutdown(tcp::socket::shutdown_send, error);
  close(reason_to_close);
}

}  // namespace holdfast::server
