#include "server/net/peer_inbox.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "base/patience.hpp"
#include "base/slot.hpp"
#include "server/net/peer_link.hpp"

namespace holdfast::server {

namespace {

constexpr int kReadsMax = 16;  // in one call of read()
// A follower that catches up always has more to read. Each fresh megabyte costs page faults, which
// may take milliseconds, so the rest waits for the next turn.
constexpr std::size_t kReadInTurn = 256 << 10;
// After a shorter read the socket is probably empty, so another one would be wasted.
constexpr std::size_t kLongReadBytes = 32 << 10;
constexpr std::size_t kFrameBytesMax = 1 << 30;

Channel prepared(Channel channel) {
  prepare_peer_socket(channel.socket);
  return channel;
}

}  // namespace

PeerInbox::PeerInbox(EventLoop& loop, Channel channel, NodeId certified, Events& events)
    : socket_(prepared(std::move(channel))),
      certified_(certified),
      hello_timer_(loop.executor(), stretched(kHelloTimeout)),
      events_(events),
      reader_(kFrameBytesMax) {
  watch_.emplace(loop.poller(), socket_.fd(), static_cast<Poller::Events&>(*this),
                 Poller::Urgency::kUrgent);
}

void PeerInbox::start() {
  if (!watch_->set(Poller::Interest::kInput)) return close("the kernel refuses to watch it");
  hello_timer_.async_wait([weak = weak_from_this()](const ErrorCode& cancelled) {
    const auto self = weak.lock();
    if (self && !cancelled && !self->peer()) self->close("it did not introduce itself in time");
  });
  // The hello may have arrived together with the end of the TLS handshake.
  if (socket_.has_unread()) read_arrived();
}

void PeerInbox::close(const std::string& reason) {
  if (!is_open_) return;
  is_open_ = false;
  hello_timer_.cancel();
  watch_.reset();
  socket_.close();
  events_.closed(*this, reason);
}

void PeerInbox::ready(bool /*is_broken*/) {
  const auto self = shared_from_this();  // the owner drops an inbox that closes
  read(kLongReadBytes);
}

void PeerInbox::read_arrived() {
  read(1);
}

void PeerInbox::read(std::size_t least) {
  std::size_t bytes = 0;
  for (int reads = 0; reads < kReadsMax && bytes < kReadInTurn; ++reads) {
    const std::size_t size = read_some();
    if (size < least) break;
    bytes += size;
  }
  while (is_open_ && socket_.has_unread()) read_some();
}

std::expected<std::size_t, ClientSocket::Error> PeerInbox::read_into_reader() {
  if (!socket_.is_encrypted() && reader_.awaits_payloads()) {
    std::expected<std::size_t, ClientSocket::Error> size;
    reader_.read_payloads([&](std::span<char> to) {
      return (size = socket_.read(to.first(std::min(to.size(), kReadInTurn)))).value_or(0);
    });
    return size;
  }
  const auto bytes = socket_.read();
  if (!bytes) return std::unexpected(bytes.error());
  reader_.feed(*bytes);
  return bytes->size();
}

std::size_t PeerInbox::read_some() {
  if (!is_open_) return 0;
  const auto size = read_into_reader();
  events_.has_read(size.value_or(0));
  if (!size) {
    // A connection that the peer closed in the normal way is not worth a log line. The peer's own
    // log says why it was closed.
    if (size.error() != ClientSocket::Error::kWouldBlock) close(socket_.failure());
    return 0;
  }
  handle_all();
  if (is_open_ && reader_.awaits_payloads()) events_.is_receiving(peer());
  return is_open_ ? *size : 0;
}

void PeerInbox::handle_all() {
  while (is_open_) {
    auto item = reader_.next();
    if (!item) return refuse(item.error());
    if (!*item) return;
    if (const auto* hello = std::get_if<wire::Hello>(&**item)) {
      handle_hello(*hello);
    } else {
      events_.received(peer(), std::move(std::get<wire::PeerMessage>(**item)));
    }
  }
}

void PeerInbox::handle_hello(const wire::Hello& hello) {
  hello_timer_.cancel();
  if (certified_ && node_in_shard(hello.from) != certified_) {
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
void PeerInbox::write_then(std::string_view bytes, const std::string& reason_to_close) {
  if (socket_.write(bytes) != bytes.size()) return close("it does not take an answer");
  if (reason_to_close.empty()) return;
  ::shutdown(socket_.fd(), SHUT_WR);
  close(reason_to_close);
}

}  // namespace holdfast::server
