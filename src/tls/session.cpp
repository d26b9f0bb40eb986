#include "tls/session.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/check.hpp"
#include "tls/openssl.hpp"

namespace holdfast::tls {

// What OpenSSL reads and writes instead of a socket.
struct Session::Pipe {
  std::string_view input;  // of the current call of receive()
  std::string output;
  std::size_t answer_bytes = 0;  // the part of `output` that receive() has produced
  // The input so far, as long as the handshake can begin again with the context's other secret.
  std::optional<std::string> greeting;
};

namespace {

constexpr std::size_t kRecordBytesMax = 16 << 10;
// The other side can ask for new keys, for example, again and again. The answers wait until the
// owner sends something, so there must be a limit for them.
constexpr std::size_t kAnswerBytesMax = 16 << 10;

template <class Pipe>
int read_pipe(BIO* bio, char* to, std::size_t size, std::size_t* count) {
  auto& input = static_cast<Pipe*>(BIO_get_data(bio))->input;
  BIO_clear_retry_flags(bio);
  *count = std::min(size, input.size());
  if (*count == 0) {
    BIO_set_retry_read(bio);
    return 0;
  }
  input.copy(to, *count);
  input.remove_prefix(*count);
  return 1;
}

template <class Pipe>
int write_pipe(BIO* bio, const char* from, std::size_t size, std::size_t* count) {
  static_cast<Pipe*>(BIO_get_data(bio))->output.append(from, size);
  *count = size;
  return 1;
}

long control_pipe(BIO*, int command, long, void*) {
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

template <class Pipe>
BIO* make_bio(Pipe& pipe) {
  static const auto kMethod = [] {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "pipe");
    CHECK(method != nullptr);
    BIO_meth_set_read_ex(method, read_pipe<Pipe>);
    BIO_meth_set_write_ex(method, write_pipe<Pipe>);
    BIO_meth_set_ctrl(method, control_pipe);
    return method;
  }();
  BIO* bio = BIO_new(kMethod);
  CHECK(bio != nullptr);
  BIO_set_data(bio, &pipe);
  BIO_set_init(bio, 1);
  return bio;
}

}  // namespace

void Session::Free::operator()(ssl_st* ssl) const {
  SSL_free(ssl);
}

Session::Session(const Context& context, bool accepts)
    : context_(context.shared()),
      pipe_(new Pipe, [](Pipe* pipe) { delete pipe; }),
      ssl_(SSL_new(context_->ssl.get())) {
  CHECK(ssl_ != nullptr);
  BIO* bio = make_bio(*pipe_);
  SSL_set_bio(ssl_.get(), bio, bio);
  accepts ? SSL_set_accept_state(ssl_.get()) : SSL_set_connect_state(ssl_.get());
}

Session Session::accept(const Context& context) {
  Session session(context, true);
  if (context.shared()->other) session.pipe_->greeting.emplace();
  return session;
}

Session Session::connect(const Context& context, const std::string& host) {
  Session session(context, false);
  SSL* ssl = session.ssl_.get();
  const std::string& name = context.server_name().empty() ? host : context.server_name();
  if (!name.empty()) {
    X509_VERIFY_PARAM* checks = SSL_get0_param(ssl);
    const bool is_ip = X509_VERIFY_PARAM_set1_ip_asc(checks, name.c_str()) == 1;
    if (!is_ip) {
      CHECK(X509_VERIFY_PARAM_set1_host(checks, name.data(), name.size()) == 1);
      SSL_set_tlsext_host_name(ssl, name.c_str());
    }
  }
  ERR_clear_error();
  SSL_do_handshake(ssl);  // produces the first bytes to send
  return session;
}

// The first message of the other side does not name its secret, but fails with a wrong one. Nothing
// has been sent by then, so a new session can try the same message with the other secret.
std::expected<void, Session::Ended> Session::receive(std::string_view bytes, std::string& plain) {
  auto result = decrypt(bytes, plain);
  if (!pipe_->greeting) return result;
  std::string greeting = *std::exchange(pipe_->greeting, std::nullopt) + std::string(bytes);
  if (!result) {
    *this = Session(*context_->other, true);
    return decrypt(greeting, plain);
  }
  if (pipe_->output.empty() && greeting.size() < kRecordBytesMax) {
    pipe_->greeting = std::move(greeting);
  }
  return result;
}

std::expected<void, Session::Ended> Session::decrypt(std::string_view bytes, std::string& plain) {
  ERR_clear_error();
  pipe_->input = bytes;
  const bool was_open = is_open();
  const std::size_t output_before = pipe_->output.size();
  std::array<char, kRecordBytesMax> record;
  while (true) {
    std::size_t size = 0;
    if (SSL_read_ex(ssl_.get(), record.data(), record.size(), &size) == 1) {
      plain.append(record.data(), size);
      continue;
    }
    const int error = SSL_get_error(ssl_.get(), 0);
    const bool needs_more = error == SSL_ERROR_WANT_READ;
    pipe_->input = {};
    if (was_open) pipe_->answer_bytes += pipe_->output.size() - output_before;
    if (needs_more && pipe_->answer_bytes > kAnswerBytesMax) {
      return std::unexpected(Ended{"it sends too many TLS messages without data"});
    }
    if (needs_more) return {};
    if (error == SSL_ERROR_ZERO_RETURN) return std::unexpected(Ended{});
    const long verified = SSL_get_verify_result(ssl_.get());
    std::string reason = last_error();
    if (verified != X509_V_OK) {
      reason += std::string(": ") + X509_verify_cert_error_string(verified);
    }
    if (context_->has_secret && !is_open()) reason += " (both sides must have the same secret)";
    return std::unexpected(Ended{std::move(reason)});
  }
}

void Session::send(std::string_view plain) {
  if (plain.empty()) return;
  ERR_clear_error();
  std::size_t size = 0;
  // This can only fail after a fatal error, which receive() has reported.
  const bool is_sent = SSL_write_ex(ssl_.get(), plain.data(), plain.size(), &size) == 1;
  CHECK(!is_sent || size == plain.size());
}

void Session::end() {
  ERR_clear_error();
  if (is_open()) SSL_shutdown(ssl_.get());
}

std::string Session::take_output() {
  pipe_->answer_bytes = 0;
  return std::exchange(pipe_->output, {});
}

bool Session::is_open() const {
  return SSL_is_init_finished(ssl_.get()) == 1;
}

bool Session::has_peer_certificate() const {
  return SSL_get0_peer_certificate(ssl_.get()) != nullptr;
}

std::string Session::peer_name() const {
  const X509* certificate = SSL_get0_peer_certificate(ssl_.get());
  return certificate == nullptr ? std::string() : common_name(*certificate);
}

}  // namespace holdfast::tls
