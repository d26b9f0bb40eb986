#include "client/leader_call.hpp"

#include <poll.h>

#include <algorithm>
#include <array>
#include <span>
#include <thread>
#include <utility>

namespace holdfast::client {

namespace {

constexpr auto kPause = std::chrono::milliseconds(200);
// For requests that a node answers immediately.
constexpr auto kReplyTimeout = std::chrono::seconds(2);

bool starts_with_any(const std::string& text, std::span<const std::string_view> starts) {
  return std::ranges::any_of(starts,
                             [&](std::string_view start) { return text.starts_with(start); });
}

// Whether the node did not execute the command because it does not lead, or is not ready.
bool is_refusal_without_effect(const std::string& error) {
  constexpr std::array<std::string_view, 3> kStarts{"ERR this node is not the leader",
                                                    "CLUSTERDOWN ", "LOADING "};
  return starts_with_any(error, kStarts);
}

// Whether the leader accepted the command but replied before it was finished.
bool is_unfinished(const std::string& error) {
  constexpr std::array<std::string_view, 2> kStarts{"UNKNOWN ", "TRYAGAIN "};
  return starts_with_any(error, kStarts);
}

bool is_about_password(const std::string& error) {
  constexpr std::array<std::string_view, 3> kStarts{"NOAUTH ", "WRONGPASS ", "ERR AUTH "};
  return starts_with_any(error, kStarts);
}

}  // namespace

LeaderCall::LeaderCall(std::vector<Address> endpoints, Access access, Clock::time_point deadline)
    : endpoints_(std::move(endpoints)), access_(std::move(access)), deadline_(deadline) {}

std::expected<resp::Value, LeaderCall::Error> LeaderCall::run(
    const std::vector<std::string>& args) {
  while (true) {
    if (auto ended = attempt(args)) return std::move(*ended);
    if (!pause(nullptr)) return std::unexpected(give_up());
  }
}

// Sends the command once. Returns nothing if it must be sent again.
std::optional<std::expected<resp::Value, LeaderCall::Error>> LeaderCall::attempt(
    const std::vector<std::string>& args) {
  const auto leader = find_leader();
  if (!leader) return std::unexpected(leader.error());
  const bool may_be_executed_before = may_be_executed_;
  auto reply = ask(*leader, args);
  if (!reply) {
    last_reason_ = leader->to_string() + ": " + reply.error();
    return std::nullopt;
  }
  const auto* error = std::get_if<resp::Value::Error>(&reply->value);
  if (error == nullptr) return std::move(*reply);
  last_reason_ = error->text;
  if (is_unfinished(error->text)) return std::nullopt;
  may_be_executed_ = may_be_executed_before;
  if (is_refusal_without_effect(error->text)) return std::nullopt;
  return std::unexpected(Error{Error::Kind::kRefused, error->text});
}

std::expected<Address, LeaderCall::Error> LeaderCall::find_leader() {
  while (true) {
    const auto found = find_leader_once();
    if (!found) return std::unexpected(found.error());
    if (*found) return **found;
    if (!pause(nullptr)) return std::unexpected(give_up());
  }
}

// Asks the known nodes, and those that they name as the leader. Returns nothing if none leads.
std::expected<std::optional<Address>, LeaderCall::Error> LeaderCall::find_leader_once() {
  std::string reasons;
  for (std::size_t i = 0; i < endpoints_.size(); ++i) {
    const Address address = endpoints_[i];
    auto status = ask_status(address, access_);
    if (status && cluster_.find_first_not_of('0') == std::string::npos) {
      cluster_ = status->text("cluster");
    }
    if (status && status->text("cluster") != cluster_) {
      status = std::unexpected("it belongs to another cluster");
    }
    if (!status && is_about_password(status.error())) {
      return std::unexpected(Error{Error::Kind::kRefused, status.error()});
    }
    if (status && status->leads()) {
      std::rotate(endpoints_.begin(), endpoints_.begin() + static_cast<std::ptrdiff_t>(i),
                  endpoints_.begin() + static_cast<std::ptrdiff_t>(i) + 1);
      return address;
    }
    if (status) {
      if (const auto leader = Address::parse(status->text("leader_address"))) add_endpoint(*leader);
    }
    reasons += (reasons.empty() ? "" : "; ") + address.to_string() + ": " +
               (status ? "not the leader" : status.error());
  }
  last_reason_ = "no leader was found: " + reasons;
  return std::nullopt;
}

void LeaderCall::add_endpoint(const Address& address) {
  if (std::ranges::find(endpoints_, address) == endpoints_.end()) endpoints_.push_back(address);
}

std::expected<resp::Value, std::string> LeaderCall::ask(const Address& leader,
                                                        const std::vector<std::string>& args) {
  const auto until = std::min(deadline_, Clock::now() + kReplyTimeout);
  auto connection = Connection::connect(leader, until, access_.tls.get());
  if (!connection) return std::unexpected(connection.error());
  if (const auto auth = access_.auth_command(); !auth.empty()) {
    const auto sent = connection->send(auth, until);
    if (!sent) return std::unexpected(sent.error());
    auto reply = connection->receive(until);
    if (!reply || reply->is_error()) return reply;
  }
  may_be_executed_ = true;
  if (const auto sent = connection->send(args, until); !sent) return std::unexpected(sent.error());
  if (!wait_for_reply(*connection, leader)) return std::unexpected("no reply came");
  auto reply = connection->receive(Clock::now() + kReplyTimeout);
  if (reply) answered_ = std::make_shared<Connection>(std::move(*connection));
  return reply;
}

std::expected<NodeStatus, std::string> LeaderCall::ask_who_answered() {
  if (!answered_) return std::unexpected("no node has replied yet");
  auto status = ask_status(*answered_, kReplyTimeout);
  if (!status) answered_.reset();
  return status;
}

bool LeaderCall::wait_for_reply(Connection& connection, const Address& leader) {
  pollfd readable{connection.socket(), POLLIN, 0};
  auto ask_again_at = Clock::now() + kReplyTimeout;
  while (::poll(&readable, 1, static_cast<int>(kPause.count())) <= 0) {
    if (!pause(&leader)) return false;
    if (Clock::now() < ask_again_at) continue;
    // A machine that crashes does not close its connections, so check that it still answers.
    if (!ask_status(leader, access_, kReplyTimeout)) return false;
    ask_again_at = Clock::now() + kReplyTimeout;
  }
  return true;
}

bool LeaderCall::pause(const Address* leader) {
  if (wait_callback_ && !wait_callback_(leader)) is_told_to_stop_ = true;
  if (is_told_to_stop_ || Clock::now() >= deadline_) return false;
  if (leader == nullptr) std::this_thread::sleep_until(std::min(deadline_, Clock::now() + kPause));
  return true;
}

LeaderCall::Error LeaderCall::give_up() const {
  return {may_be_executed_ ? Error::Kind::kUnknown : Error::Kind::kNotExecuted, last_reason_};
}

}  // namespace holdfast::client
