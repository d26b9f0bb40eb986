// Sends the fuzzer's input to the HTTP server over the loopback interface, in two pieces. The
// input's first byte chooses where to split. Each response must be well-formed, whatever was sent.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <regex>
#include <string>
#include <string_view>

#include "base/check.hpp"
#include "server/monitoring/http_server.hpp"

namespace holdfast::server {
namespace {

void answer(const HttpRequest& request, const HttpServer::Respond& respond) {
  CHECK(!request.path.contains('?') && !request.path.contains('\n'));
  if (const auto credentials = basic_credentials(request.authorization)) {
    const auto& [user, password] = *credentials;
    CHECK(!user.contains(':') && user.size() + password.size() < request.authorization.size());
  }
  respond({200, request.path});
}

void check_response(std::string_view request, const std::string& response) {
  static const std::regex kHead(
      "HTTP/1\\.1 (\\d{3}) [ -~]+\r\nContent-Type: [ -~]+\r\nContent-Length: (\\d+)\r\n"
      "(?:[-\\w]+: [ -~]+\r\n)*\r\n");
  std::smatch head;
  CHECK(std::regex_search(response, head, kHead, std::regex_constants::match_continuous));
  const bool has_body = head[1] != "200" || !request.starts_with("HEAD ");
  CHECK(head.suffix().str().size() == (has_body ? std::stoul(head[2]) : 0));
}

class Port {
 public:
  Port() {
    tcp::acceptor acceptor(io_, tcp::endpoint(asio::ip::address_v4::loopback(), 0));
    address_ = acceptor.local_endpoint();
    server_.emplace(io_, std::move(acceptor), std::nullopt, answer);
  }

  void exchange(std::string_view request, std::size_t cut) {
    tcp::socket client(io_);
    ErrorCode error;
    do {
      client.close();
      client.connect(address_, error);
    } while (error == asio::error::interrupted);  // by libFuzzer's timer
    CHECK(!error);
    client.set_option(tcp::no_delay(true));
    // Close with a reset, so that the port does not stay in TIME_WAIT.
    client.set_option(tcp::socket::linger(true, 0));
    for (const std::string_view piece : {request.substr(0, cut), request.substr(cut)}) {
      asio::write(client, asio::buffer(piece), error);
      io_.poll();
    }
    client.non_blocking(true);
    std::string response;
    asio::read(client, asio::dynamic_buffer(response), error);
    // Check the response only at EOF. Without EOF, the server is still waiting for the rest of the
    // request.
    if (error == asio::error::eof) check_response(request, response);
    client.close();
    io_.poll();
  }

 private:
  asio::io_context io_{1};
  tcp::endpoint address_;
  std::optional<HttpServer> server_;
};

}  // namespace
}  // namespace holdfast::server

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static holdfast::server::Port port;
  if (size == 0) return 0;
  const std::string_view request(reinterpret_cast<const char*>(data) + 1, size - 1);
  port.exchange(request, std::min<std::size_t>(data[0], request.size()));
  return 0;
}
