#include "server/monitoring/http_server.hpp"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <array>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <utility>

#include "base/patience.hpp"

namespace holdfast::server {

namespace {

namespace http = boost::beast::http;

constexpr std::uint32_t kRequestBytesMax = 16 << 10;
constexpr std::size_t kExchangesMax = 64;
constexpr auto kExchangeTime = std::chrono::seconds(10);

}  // namespace

// One connection: reads a request, writes the response, and then discards the input until the
// client closes its side. If the socket were closed with unread input, the kernel would reset the
// connection, and the client might lose the response.
class HttpServer::Exchange : public std::enable_shared_from_this<Exchange> {
 public:
  Exchange(HttpServer& server, Channel channel)
      : server_(server),
        channel_(std::move(channel)),
        timer_(channel_.socket.get_executor(), stretched(kExchangeTime)) {
    parser_.header_limit(kRequestBytesMax);
  }

  void start() {
    timer_.async_wait([self = shared_from_this()](const ErrorCode& cancelled) {
      if (!cancelled) self->close();
    });
    parse();
  }

  void close() {
    ErrorCode ignored;
    channel_.socket.close(ignored);
    timer_.cancel();
    server_.exchanges_.remove(shared_from_this());
  }

 private:
  void read() {
    channel_.socket.async_read_some(
        asio::buffer(input_),
        [self = shared_from_this()](const ErrorCode& error, std::size_t size) {
          error ? self->close() : self->received({self->input_.data(), size});
        });
  }

  void received(std::string_view bytes) {
    if (is_answered_) return read();
    if (channel_.session == nullptr) {
      channel_.received += bytes;
    } else if (const auto result = channel_.session->receive(bytes, channel_.received);
               !result && (!result.error().reason.empty() || channel_.received.empty())) {
      return close();
    }
    parse();
  }

  void parse() {
    if (channel_.received.empty()) return read();
    ErrorCode error;
    channel_.received.erase(0, parser_.put(asio::buffer(channel_.received), error));
    if (error == http::error::need_more) return read();
    if (error == http::error::header_limit) return respond({431, "the request is too large\n"});
    if (error && !parser_.is_header_done()) {
      return respond({400, "this port speaks HTTP/1.1; Redis clients need that of --listen\n"});
    }
    const auto& message = parser_.get();
    if (message.method() != http::verb::get && message.method() != http::verb::head) {
      return respond(
          {.status = 405, .body = "this port only reads\n", .headers = "Allow: GET, HEAD\r\n"});
    }
    if (!parser_.is_done()) return respond({413, "a request must have no body\n"});
    is_head_ = message.method() == http::verb::head;
    const std::string target(message.target());
    HttpRequest request{.path = target.substr(0, target.find('?')),
                        .host = std::string(message[http::field::host]),
                        .authorization = std::string(message[http::field::authorization]),
                        .visit = std::string(message["Holdfast-Visit"]),
                        .address = remote_address(channel_.socket),
                        .is_encrypted = channel_.session != nullptr};
    if (request.is_encrypted && channel_.session->has_peer_certificate()) {
      request.certificate_name = channel_.session->peer_name();
    }
    server_.handler_(request, [weak = weak_from_this()](const HttpResponse& response) {
      if (const auto self = weak.lock()) self->respond(response);
    });
  }

  void respond(const HttpResponse& response) {
    is_answered_ = true;
    output_ = fmt::format(
        "HTTP/1.1 {} {}\r\nContent-Type: {}\r\nContent-Length: {}\r\nConnection: close\r\n"
        "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n{}\r\n",
        response.status, std::string(http::obsolete_reason(http::int_to_status(response.status))),
        response.type, response.body.size(), response.headers);
    if (!is_head_) output_ += response.body;
    if (channel_.session != nullptr) {
      if (!channel_.session->is_open()) return close();
      channel_.session->send(output_);
      channel_.session->end();
      output_ = channel_.session->take_output();
    }
    asio::async_write(channel_.socket, asio::buffer(output_),
                      [self = shared_from_this()](ErrorCode error, std::size_t) {
                        if (!error)
                          self->channel_.socket.shutdown(tcp::socket::shutdown_send, error);
                        error ? self->close() : self->read();
                      });
  }

  HttpServer& server_;
  Channel channel_;
  asio::steady_timer timer_;
  http::request_parser<http::empty_body> parser_;
  std::array<char, 4096> input_{};
  std::string output_;
  bool is_head_ = false;
  bool is_answered_ = false;
};

HttpServer::HttpServer(asio::io_context& io, tcp::acceptor acceptor,
                       std::optional<Security> security, Handler handler)
    : handler_(std::move(handler)),
      transport_(io.get_executor(), std::move(acceptor), "an HTTP client", std::move(security),
                 [this](Channel channel) { accepted(std::move(channel)); }) {
  transport_.start();
}

HttpServer::~HttpServer() = default;

void HttpServer::accepted(Channel channel) {
  if (exchanges_.size() >= kExchangesMax) std::shared_ptr(exchanges_.front())->close();
  const auto exchange = std::make_shared<Exchange>(*this, std::move(channel));
  exchanges_.push_back(exchange);
  exchange->start();
}

std::optional<std::pair<std::string, std::string>> basic_credentials(std::string_view header) {
  constexpr std::string_view kScheme = "Basic ";
  if (!boost::beast::iequals(header.substr(0, kScheme.size()), kScheme)) return std::nullopt;
  const std::string_view encoded = header.substr(kScheme.size());
  std::string plain(encoded.size(), '\0');
  const int size = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(plain.data()),
                                   reinterpret_cast<const unsigned char*>(encoded.data()),
                                   static_cast<int>(encoded.size()));
  if (size < 3) return std::nullopt;
  // EVP_DecodeBlock() outputs a zero byte for each '=' of padding, so cut those bytes off.
  const std::size_t padding = encoded.ends_with("==") ? 2 : encoded.ends_with('=') ? 1 : 0;
  plain.resize(static_cast<std::size_t>(size) - padding);
  const std::size_t colon = plain.find(':');
  if (colon == std::string::npos) return std::nullopt;
  return std::pair(plain.substr(0, colon), plain.substr(colon + 1));
}

}  // namespace holdfast::server
