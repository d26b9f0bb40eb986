#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/net/transport.hpp"

namespace holdfast::server {

struct HttpRequest {
  std::string path;  // without the query
  std::string host;
  std::string authorization;
  std::string visit;    // the header Holdfast-Visit; see node::HttpUser
  std::string address;  // the client's HOST:PORT
  bool is_encrypted = false;
  std::optional<std::string> certificate_name = {};  // if the client has shown a certificate
};

struct HttpResponse {
  unsigned status = 200;
  std::string body;
  std::string_view type = "text/plain; charset=utf-8";
  std::string_view headers = {};  // further lines, each of which ends with \r\n
};

// Answers one GET or HEAD on each connection. A request has at most 16 KiB and no body. The client
// has ten seconds to send it and read the response. Beyond 64 connections, the oldest one is
// closed, so that stalled clients can't lock out a health check.
class HttpServer {
 public:
  // Sends the response, or does nothing if the client is gone. It must be called in the event loop,
  // at most once, but any thread may copy and destroy it.
  using Respond = std::function<void(const HttpResponse&)>;
  using Handler = std::function<void(const HttpRequest&, Respond)>;

  // REQUIRES: `io` outlives this object, and has stopped for good before this object is destroyed.
  HttpServer(asio::io_context& io, tcp::acceptor acceptor, std::optional<Security> security,
             Handler handler);
  ~HttpServer();

 private:
  class Exchange;

  void accepted(Channel channel);

  const Handler handler_;
  std::list<std::shared_ptr<Exchange>> exchanges_;  // the oldest first
  Transport transport_;
};

// Returns the user and the password in the header Authorization (RFC 7617), or nullopt if it has
// none.
std::optional<std::pair<std::string, std::string>> basic_credentials(std::string_view header);

}  // namespace holdfast::server
