#include "server/net/handshake.hpp"

#include <utility>

#include "base/patience.hpp"

namespace holdfast::server {

namespace {

constexpr auto kHandshakeTimeout = std::chrono::seconds(10);
constexpr char kTlsHandshakeRecord = 0x16;  // the first byte that a TLS client sends

}  // namespace

Handshake::Handshake(Channel channel, bool is_accepted, bool allows_plaintext, Done done)
    : channel_(std::move(channel)),
      address_(remote_address(channel_.socket)),
      may_be_plaintext_(is_accepted),
      allows_plaintext_(allows_plaintext),
      done_(std::move(done)),
      timer_(channel_.socket.get_executor(), stretched(kHandshakeTimeout)) {}

void Handshake::start() {
  timer_.async_wait([weak = weak_from_this()](const ErrorCode& cancelled) {
    const auto self = weak.lock();
    if (self && !cancelled) self->close("it did not finish the TLS handshake in time");
  });
  proceed();
}

// Sends what the session has produced, then reads on, unless the handshake is finished.
void Handshake::proceed() {
  output_ = channel_.session->take_output();
  if (output_.empty()) {
    if (!channel_.session->is_open()) return read();
    return finish({});
  }
  asio::async_write(channel_.socket, asio::buffer(output_),
                    [self = shared_from_this()](const ErrorCode& error, std::size_t) {
                      if (!self->done_) return;
                      error ? self->close(error.message()) : self->proceed();
                    });
}

void Handshake::read() {
  channel_.socket.async_read_some(
      asio::buffer(input_), [self = shared_from_this()](const ErrorCode& error, std::size_t size) {
        if (!self->done_) return;
        // Port scanners and health checks connect and say nothing.
        if (error) return self->close(error == asio::error::eof ? "" : error.message());
        self->received({self->input_.data(), size});
      });
}

void Handshake::received(std::string_view bytes) {
  if (std::exchange(may_be_plaintext_, false) && bytes.front() != kTlsHandshakeRecord) {
    return received_plaintext(bytes);
  }
  const auto result = channel_.session->receive(bytes, channel_.received);
  // A client may have ended its output right after the handshake. It still gets its replies.
  if (result || channel_.session->is_open()) return proceed();
  // This is the alert that tells the other side what is wrong. It fits into the kernel's buffer.
  ErrorCode ignored;
  channel_.socket.write_some(asio::buffer(channel_.session->take_output()), ignored);
  close(kFailed + result.error().reason);
}

void Handshake::received_plaintext(std::string_view bytes) {
  if (allows_plaintext_) {
    channel_.session.reset();
    channel_.received = bytes;
    return finish({});
  }
  constexpr std::string_view kReply = "-ERR this port speaks TLS only (redis-cli --tls)\r\n";
  ErrorCode ignored;
  channel_.socket.write_some(asio::buffer(kReply), ignored);
  close("it does not speak TLS");
}

void Handshake::finish(std::expected<void, std::string> result) {
  if (!done_) return;
  timer_.cancel();
  std::exchange(done_, {})(*this, std::move(result));
  ErrorCode ignored;
  channel_.socket.close(ignored);  // unless take_channel() was called
}

}  // namespace holdfast::server
