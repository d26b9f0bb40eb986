#pragma once

#include <expected>
#include <optional>
#include <string>
#include <thread>

#include "base/address.hpp"
#include "health/checks.hpp"
#include "server/monitoring/http_server.hpp"
#include "server/monitoring/sampler.hpp"

namespace holdfast::server {

// The port of --http-listen; see docs/monitoring.md. It has a thread of its own, so it answers
// while the node reads its data or executes a long command, and none of its clients delays the
// node.
class HttpPort {
 public:
  // REQUIRES: the mailbox outlives this object, and no node runs when this object is destroyed.
  explicit HttpPort(Mailbox& mailbox) : mailbox_(mailbox), sampler_(io_, mailbox) {}
  ~HttpPort();

  // Begins to serve, and returns the URL of the page. `security` is that of the port for clients.
  // The error is one line for the operator.
  [[nodiscard]] std::expected<std::string, std::string> open(const Address& address,
                                                             std::optional<Security> security);

 private:
  void route(const HttpRequest& request, HttpServer::Respond respond);
  std::vector<health::Condition> readiness() const;
  HttpResponse livez() const;
  HttpResponse readyz() const;
  HttpResponse metrics() const;
  HttpResponse status() const;
  void slowlog(const HttpRequest& request, HttpServer::Respond respond);

  Mailbox& mailbox_;
  asio::io_context io_{1};
  Sampler sampler_;
  bool needs_tls_ = false;
  bool needs_certificate_ = false;  // to see keys and clients
  int slowlog_requests_ = 0;        // that have no response yet
  std::optional<HttpServer> server_;
  std::thread thread_;
};

}  // namespace holdfast::server
