#pragma once

#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <thread>

#include "base/address.hpp"
#include "health/checks.hpp"
#include "node/clients/http_login.hpp"
#include "server/monitoring/http_server.hpp"
#include "server/monitoring/sampler.hpp"
#include "server/monitoring/surveyor.hpp"

namespace holdfast::server {

// The port of --http-listen; see docs/monitoring.md. It has its own thread, so it answers even
// while the node is loading data or executing a long command. HTTP clients don't delay the node.
class HttpPort {
 public:
  // REQUIRES: the mailbox outlives this object, and no node runs when this object is destroyed.
  HttpPort(Mailbox& mailbox, health::AskBusy work)
      : mailbox_(mailbox),
        work_(std::move(work)),
        sampler_(io_, mailbox),
        surveyor_(io_, mailbox) {}
  ~HttpPort();

  // Starts serving, and returns the status page's URL. `security` is the client port's TLS setup.
  // The error is one line for the operator.
  [[nodiscard]] std::expected<std::string, std::string> open(const Address& address,
                                                             std::optional<Security> security);

 private:
  // An OpenRoute handles a path that needs no login. It must show no key, value or client.
  using OpenRoute = HttpResponse (HttpPort::*)() const;
  // A GuardedRoute handles a path that needs a login. It runs on the node's thread, where it only
  // copies the data to show. The Document that it returns then builds the JSON on the HTTP thread.
  // The Document is null if the user lacks permission.
  using Document = std::function<std::string()>;
  using GuardedRoute = Document (HttpPort::*)(const node::Node&, const kv::User&);
  // A LoginRoute also runs on the node's thread, but even if the login has failed.
  using PendingResponse = std::function<HttpResponse()>;
  using LoginRoute = std::function<PendingResponse(const node::Node&, const node::HttpLogin&)>;

  void route(const HttpRequest& request, HttpServer::Respond respond);
  std::string silence_text() const;
  std::vector<health::Condition> readiness(std::vector<health::Condition> (*conditions_of)(
                                               const health::View&) = health::readiness) const;
  HttpResponse page() const;
  HttpResponse livez() const;
  HttpResponse readyz() const;
  HttpResponse servez() const;
  HttpResponse metrics() const;
  HttpResponse status() const;
  HttpResponse history() const;
  HttpResponse events() const;
  Document slowlog(const node::Node& node, const kv::User& user);
  Document keys(const node::Node& node, const kv::User& user);
  // `commands` is for the error message: it names the commands that the user must be allowed to
  // run.
  LoginRoute guarded(GuardedRoute show, const char* commands);
  // Checks the request's login, and then responds with the result of `answer`.
  void after_login(const HttpRequest& request, HttpServer::Respond respond, LoginRoute answer);

  Mailbox& mailbox_;
  const health::AskBusy work_;
  asio::io_context io_{1};
  Sampler sampler_;
  Surveyor surveyor_;
  bool needs_tls_ = false;
  bool needs_certificate_ = false;  // routes that show keys or clients need a client certificate
  int guarded_requests_ = 0;        // pending requests for a LoginRoute
  std::optional<HttpServer> server_;
  std::thread thread_;
};

}  // namespace holdfast::server
