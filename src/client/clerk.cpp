#include "client/clerk.hpp"

#include <map>
#include <random>
#include <thread>
#include <utility>

#include "base/overload.hpp"
#include "base/patience.hpp"
#include "client/connection.hpp"
#include "client/shard_router.hpp"

namespace holdfast::client {

namespace {

using Action = ClerkCore::Action;

constexpr auto kCloseTimeout = std::chrono::milliseconds(200);

Instant now() {
  return instant_of(Clock::now());
}

ClerkOptions with_seed(ClerkOptions options) {
  while (options.seed == 0) options.seed = std::random_device()();
  return options;
}

ClerkError unexpected_type(const std::string& command) {
  return {ClerkError::Kind::kProtocol, command + ": the reply has an unexpected type"};
}

}  // namespace

// Carries out the actions of a ShardRouter with blocking sockets.
class Clerk::Driver {
 public:
  Driver(std::vector<Address> endpoints, ClerkOptions options, Report report)
      : tls_(options.access.tls),
        core_(std::move(endpoints), with_seed(std::move(options))),
        report_(std::move(report)) {}

  ClerkResult run(ClerkCore::Kind kind, std::vector<std::string> args);
  void close_sessions();

 private:
  Action carry_out(const ClerkCore::Connect& connect);
  Action carry_out(const ClerkCore::Send& send);
  Action carry_out(const ClerkCore::Pause& pause);
  Action disconnected(const std::string& reason);

  std::shared_ptr<const tls::Context> tls_;
  ShardRouter core_;
  Report report_;
  Address address_;
  std::map<std::uint64_t, Connection> connections_;  // by ShardRouter::link()
};

Clerk::Clerk(std::vector<Address> endpoints, ClerkOptions options, Report report)
    : driver_(
          std::make_unique<Driver>(std::move(endpoints), std::move(options), std::move(report))) {}

Clerk::~Clerk() {
  driver_->close_sessions();
}

Clerk::Result<void> Clerk::put(const std::string& key, const std::string& value) {
  const auto reply = write({"SET", key, value});
  if (!reply) return std::unexpected(reply.error());
  return {};
}

Clerk::Result<std::optional<std::string>> Clerk::get(const std::string& key) {
  auto reply = read({"GET", key});
  if (!reply) return std::unexpected(reply.error());
  if (std::holds_alternative<resp::Value::Null>(reply->value)) return std::nullopt;
  auto* bulk = std::get_if<resp::Value::Bulk>(&reply->value);
  if (bulk == nullptr) return std::unexpected(unexpected_type("GET"));
  return std::move(bulk->bytes);
}

Clerk::Result<std::int64_t> Clerk::append(const std::string& key, const std::string& value) {
  const auto reply = write({"APPEND", key, value});
  if (!reply) return std::unexpected(reply.error());
  const auto* length = std::get_if<std::int64_t>(&reply->value);
  if (length == nullptr) return std::unexpected(unexpected_type("APPEND"));
  return *length;
}

Clerk::Result<resp::Value> Clerk::write(std::vector<std::string> args) {
  return driver_->run(ClerkCore::Kind::kWrite, std::move(args));
}

Clerk::Result<resp::Value> Clerk::read(std::vector<std::string> args) {
  return driver_->run(ClerkCore::Kind::kRead, std::move(args));
}

void Clerk::Driver::close_sessions() {
  for (auto& [link, connection] : connections_) {
    const auto session = core_.session_of(link);
    if (!session) continue;
    const std::vector<std::string> close{"SESSION", "CLOSE", std::to_string(*session)};
    static_cast<void>(connection.call(close, stretched(kCloseTimeout)));
  }
}

ClerkResult Clerk::Driver::run(ClerkCore::Kind kind, std::vector<std::string> args) {
  Action action = core_.start(now(), kind, std::move(args));
  while (!std::holds_alternative<ClerkCore::Done>(action)) {
    action = std::visit(Overload{[](ClerkCore::Done& done) -> Action { return std::move(done); },
                                 [this](auto& todo) { return carry_out(todo); }},
                        action);
  }
  return std::get<ClerkCore::Done>(std::move(action)).result;
}

Action Clerk::Driver::disconnected(const std::string& reason) {
  if (report_) report_(address_.to_string() + ": " + reason);
  return core_.disconnected(now(), reason);
}

Action Clerk::Driver::carry_out(const ClerkCore::Connect& connect) {
  connections_.erase(core_.link());
  address_ = connect.address;
  auto connection = Connection::connect(connect.address, time_point_of(connect.until), tls_.get());
  if (!connection) return disconnected(connection.error());
  connections_.emplace(core_.link(), std::move(*connection));
  return core_.connected(now());
}

Action Clerk::Driver::carry_out(const ClerkCore::Send& send) {
  const auto until = time_point_of(send.until);
  Connection& connection = connections_.at(core_.link());
  const auto sent = connection.send(send.args, until);
  if (!sent) return disconnected(sent.error());
  auto reply = connection.receive(until);
  if (!reply) return disconnected(reply.error());
  return core_.received(now(), std::move(*reply));
}

Action Clerk::Driver::carry_out(const ClerkCore::Pause& pause) {
  std::this_thread::sleep_until(time_point_of(pause.until));
  return core_.timed_out(now());
}

}  // namespace holdfast::client
