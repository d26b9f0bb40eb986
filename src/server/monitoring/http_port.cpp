#include "server/monitoring/http_port.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <functional>
#include <ranges>
#include <utility>

#include "base/patience.hpp"
#include "health/store_checks.hpp"
#include "node/node.hpp"
#include "server/monitoring/documents.hpp"
#include "server/monitoring/metrics.hpp"
#include "server/net/listener.hpp"

namespace holdfast::server {

extern const std::string_view kStatusPage;

namespace {

constexpr std::string_view kJsonType = "application/json";
constexpr std::string_view kPagePolicy =
    "Content-Security-Policy: default-src 'none'; script-src 'unsafe-inline'; style-src "
    "'unsafe-inline'; connect-src 'self'; img-src data:; form-action 'none'; base-uri 'none'\r\n";
constexpr int kGuardedRequestsMax = 16;
constexpr std::size_t kSlowCommandsMax = 32;
constexpr std::size_t kSlowestCommandsMax = 5;
// A node whose thread is busy still reports itself as ready for this long. All nodes execute a long
// write at the same time, so without this grace period they would all become unready together.
constexpr Duration kReadyBusyMax = std::chrono::seconds(10);

constexpr const char* kStarting = "this node is reading its data, or joining its cluster";

// Whether the Host header is an IP address or localhost. With any other Host, a plaintext request
// always needs a password to log in. This guards against DNS rebinding, where a web page points its
// own host name at 127.0.0.1 to pass as a local client.
bool is_direct(const std::string& host_header) {
  const auto address = Address::parse(host_header);
  const std::string host = address ? address->host : host_header;
  ErrorCode error;
  asio::ip::make_address(host, error);
  return !error || host == "localhost";
}

HttpResponse probe_response(const std::vector<health::Condition>& conditions) {
  std::string body;
  for (const auto& [name, failure, spares_reads] : conditions) {
    body += failure.empty() ? fmt::format("[+]{} ok\n", name)
                            : fmt::format("[-]{} failed: {}\n", name, failure);
  }
  if (health::is_ready(conditions)) return {200, body + "ready\n"};
  return {503, body + "not ready\n"};
}

constexpr std::string_view kChallenge =
    "WWW-Authenticate: Basic realm=\"Holdfast\", charset=\"UTF-8\"\r\n";

// Returns "" if the client only lacks the right password, or has logged in.
std::string_view advice_on(const node::HttpLogin& login) {
  if (login.user) return {};
  switch (login.obstacle) {
    case node::HttpLogin::Obstacle::kPassword:
      return login.has_passwords ? "" : "No enabled user has a password. Set one with ACL SETUSER.";
    case node::HttpLogin::Obstacle::kHostName:
      return "Without a password, keys and slow commands are not shown at a host name. Open the "
             "page by the node's IP address or as localhost, or set a password.";
    case node::HttpLogin::Obstacle::kProtectedMode:
      return "Without a password, keys and slow commands are shown only to the node's own machine. "
             "Open the page there, or set a password.";
  }
  std::unreachable();
}

HttpResponse refusal(const node::HttpLogin& login, const char* commands) {
  if (login.user) return {403, fmt::format("this user may not run {}\n", commands)};
  std::string body = fmt::format("log in as a user who may run {}\n", commands);
  if (const std::string_view advice = advice_on(login); !advice.empty())
    body += fmt::format("{}\n", advice);
  return {.status = 401, .body = std::move(body), .headers = kChallenge};
}

// Tells the status page which user it is, or else what would help.
std::function<HttpResponse()> describe_login(const node::Node&, const node::HttpLogin& login) {
  return [login]() -> HttpResponse {
    std::string body = login_json(login, advice_on(login));
    if (login.user) return {200, std::move(body), kJsonType};
    return {401, std::move(body), kJsonType, kChallenge};
  };
}

}  // namespace

HttpPort::~HttpPort() {
  io_.stop();
  if (thread_.joinable()) thread_.join();
}

std::expected<std::string, std::string> HttpPort::open(const Address& address,
                                                       std::optional<Security> security) {
  auto acceptor = listen_on(io_.get_executor(), address, "--http-listen");
  if (!acceptor) return std::unexpected(acceptor.error());
  std::string url =
      fmt::format("{}://{}/", security ? "https" : "http",
                  Address{address.host, acceptor->local_endpoint().port()}.to_string());
  if (security) {
    // Accept plaintext connections, so that route() can answer with an HTTP error that asks for
    // TLS.
    needs_tls_ = !std::exchange(security->allows_plaintext, true);
    // Health probes can't present a client certificate, so the handshake does not require one.
    if (security->demand == tls::Demand::kRequired) {
      needs_certificate_ = needs_tls_;
      security->demand = tls::Demand::kOptional;
      auto context = tls::Context::from_files(*security->files, security->demand);
      if (!context) return std::unexpected(context.error());
      security->context = std::move(*context);
    }
  }
  server_.emplace(io_, std::move(*acceptor), std::move(security),
                  std::bind_front(&HttpPort::route, this));
  thread_ = std::thread([this] { io_.run(); });
  return url;
}

void HttpPort::route(const HttpRequest& request, HttpServer::Respond respond) {
  if (needs_tls_ && !request.is_encrypted) return respond({400, "this port speaks HTTPS only\n"});
  const auto at_once = [&](OpenRoute make) { return [&, make] { respond((this->*make)()); }; };
  const auto with_new_sample = [&](OpenRoute make) {
    return [&, make] { sampler_.refresh([this, make, respond] { respond((this->*make)()); }); };
  };
  const auto with_login = [&](GuardedRoute show, const char* commands) {
    return [&, show, commands] { after_login(request, respond, guarded(show, commands)); };
  };
  const std::vector<std::pair<std::string_view, std::function<void()>>> routes{
      {"/", at_once(&HttpPort::page)},
      {"/livez", at_once(&HttpPort::livez)},
      {"/readyz", with_new_sample(&HttpPort::readyz)},
      {"/servez", with_new_sample(&HttpPort::servez)},
      {"/metrics", with_new_sample(&HttpPort::metrics)},
      {"/status", with_new_sample(&HttpPort::status)},
      {"/history", at_once(&HttpPort::history)},
      {"/events", with_new_sample(&HttpPort::events)},
      {"/login", [&] { after_login(request, respond, describe_login); }},
      {"/keys", with_login(&HttpPort::keys, "SCAN and MEMORY USAGE")},
      {"/slowlog", with_login(&HttpPort::slowlog, "SLOWLOG GET")}};
  for (const auto& [path, answer] : routes) {
    if (request.path == path) return answer();
  }
  // A test takes the paths from this text, and searches each of them for keys and clients.
  const auto paths = routes | std::views::keys;
  respond({404, fmt::format("this port has {} and {}\n",
                            fmt::join(paths.begin(), paths.end() - 1, ", "), paths.back())});
}

HttpResponse HttpPort::page() const {
  return {200, std::string(kStatusPage), "text/html; charset=utf-8", kPagePolicy};
}

// Says why there is no new sample.
std::string HttpPort::silence_text() const {
  if (const auto work = work_()) return "this node " + work->text();
  if (sampler_.newest() == nullptr) return kStarting;
  return fmt::format("the node's thread has not answered for {} s",
                     sampler_.busy_for() / std::chrono::seconds(1));
}

// The liveness probe. It fails only if the node hangs, because only then does a restart help. It
// succeeds while the node loads its data, applies its log or lacks a majority. It also succeeds
// during a long request, which the node would only execute again after a restart.
HttpResponse HttpPort::livez() const {
  const node::Sample* sample = sampler_.newest();
  const Duration busy = sampler_.busy_for();
  if (sample != nullptr && busy > sample->work_patience && !work_())
    return {503, silence_text() + "\n"};
  return {200, "ok\n"};
}

std::vector<health::Condition> HttpPort::readiness(
    std::vector<health::Condition> (*conditions_of)(const health::View&)) const {
  const node::Sample* sample = sampler_.newest();
  const Duration busy = sampler_.busy_for();
  if (sample == nullptr || busy > stretched(kReadyBusyMax)) return {{"running", silence_text()}};
  return conditions_of(sample->view);
}

HttpResponse HttpPort::readyz() const {
  return probe_response(readiness());
}

HttpResponse HttpPort::servez() const {
  return probe_response(readiness(health::readiness_for_clients));
}

HttpResponse HttpPort::metrics() const {
  return {
      200,
      metrics_text(sampler_.newest(), health::is_ready(readiness()), sampler_.busy_for(), work_()),
      "text/plain; version=0.0.4; charset=utf-8"};
}

HttpResponse HttpPort::status() const {
  const node::Sample* sample = sampler_.newest();
  const Duration busy = sampler_.busy_for();
  if (sample == nullptr || busy >= stretched(std::chrono::seconds(2)))
    return {503, silence_text() + "\n"};
  return {200, status_json(sample->view, health::judge(sample->view)), kJsonType};
}

HttpResponse HttpPort::history() const {
  return {200, history_json(sampler_.history(), now()), kJsonType};
}

HttpResponse HttpPort::events() const {
  return {200, events_json(sampler_.history(), now()), kJsonType};
}

HttpPort::Document HttpPort::slowlog(const node::Node& node, const kv::User& user) {
  if (!may_run(user, {"slowlog", "get"})) return nullptr;
  return [entries = node.slowlog().excerpt(kSlowCommandsMax, kSlowestCommandsMax), user] {
    return slowlog_json(entries, user);
  };
}

HttpPort::Document HttpPort::keys(const node::Node& node, const kv::User& user) {
  if (!may_run(user, {"scan"}) || !may_run(user, {"memory", "usage"})) return nullptr;
  return [report = surveyor_.report(node.replica().machine(), user)] { return keys_json(report); };
}

HttpPort::LoginRoute HttpPort::guarded(GuardedRoute show, const char* commands) {
  return [this, show, commands](const node::Node& node,
                                const node::HttpLogin& login) -> PendingResponse {
    const Document document = login.user ? (this->*show)(node, *login.user) : nullptr;
    if (!document) return [response = refusal(login, commands)] { return response; };
    return [document] { return HttpResponse{200, document(), kJsonType}; };
  };
}

void HttpPort::after_login(const HttpRequest& request, HttpServer::Respond respond,
                           LoginRoute answer) {
  if (needs_certificate_ && !request.certificate_name) {
    return respond({403, "this node demands a client certificate (--tls-auth-clients)\n"});
  }
  if (sampler_.newest() == nullptr) return respond({503, std::string(kStarting) + "\n"});
  if (guarded_requests_ >= kGuardedRequestsMax) return respond({503, "too many requests wait\n"});
  ++guarded_requests_;
  const node::HttpUser visitor{.address = request.address,
                               .credentials = basic_credentials(request.authorization),
                               .certificate_name = request.certificate_name,
                               .needs_password = !request.is_encrypted && !is_direct(request.host),
                               .visit = request.visit};
  mailbox_.post(
      [this, visitor, answer = std::move(answer), respond = std::move(respond)](node::Node& node) {
        const node::HttpLogin login = node.log_in(visitor);
        const auto timer = std::make_shared<asio::steady_timer>(io_, login.delay);
        timer->async_wait([this, timer, respond, response = answer(node, login)](const ErrorCode&) {
          --guarded_requests_;
          respond(response());
        });
      });
}

}  // namespace holdfast::server
