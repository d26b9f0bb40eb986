#include "cli/watch/any_node.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include "cli/import/terminal.hpp"
#include "client/node_status.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::cli::watching {
namespace {

using importing::LinkLost;

constexpr auto kConnectTime = std::chrono::seconds(3);
constexpr auto kReplyTime = std::chrono::seconds(10);
constexpr auto kRetryPause = std::chrono::milliseconds(50);
constexpr auto kQuietTime = std::chrono::seconds(2);  // a failover needs no notice

// A new cluster puts its newest rules in force shortly after its first election.
bool may_pass(const std::string& error) {
  return importing::is_passing(error) || error.contains("can be used as soon as all nodes");
}

}  // namespace

AnyNode::AnyNode(const WatchOptions& options)
    : options_(options), addresses_(options.endpoints->addresses) {}

std::vector<resp::Value> AnyNode::call_all(const std::vector<Words>& commands) {
  const auto begin = Clock::now();
  for (bool is_told = false;;) {
    importing::stop_if_interrupted();
    try {
      auto replies = attempt(commands);
      if (is_told) importing::notice(addresses_.front().to_string() + " answers");
      return replies;
    } catch (const LinkLost& lost) {
      const std::chrono::duration<double> waited = Clock::now() - begin;
      if (!has_been_served_ && waited.count() >= options_.timeout_seconds) throw;
      if (waited >= kQuietTime && !std::exchange(is_told, true)) {
        importing::notice(std::string("no node answers yet, trying again: ") + lost.what());
      }
    }
    std::this_thread::sleep_for(kRetryPause);
  }
}

bool AnyNode::try_call(const Words& words) {
  for (std::size_t left = addresses_.size(); left > 0; --left) {
    try {
      attempt({words});
      return true;
    } catch (const importing::Failure&) {
      continue;
    }
  }
  return false;
}

std::vector<resp::Value> AnyNode::attempt(const std::vector<Words>& commands) {
  try {
    const bool is_new = !connection_;
    if (is_new) connect();
    auto replies = exchange(commands);
    if (is_new) learn_members();
    has_been_served_ = true;
    return replies;
  } catch (const LinkLost& lost) {
    connection_.reset();
    std::ranges::rotate(addresses_, addresses_.begin() + 1);
    throw LinkLost(addresses_.back().to_string() + ": " + lost.what());
  }
}

void AnyNode::connect() {
  const client::Access& access = options_.endpoints->access;
  auto connection = client::Connection::connect(addresses_.front(), Clock::now() + kConnectTime,
                                                access.tls.get());
  if (!connection) throw LinkLost(connection.error());
  connection_ = std::move(*connection);
  if (const Words login = access.auth_command(); !login.empty()) exchange({login});
  if (options_.database != 0) exchange({{"SELECT", std::to_string(options_.database)}});
}

std::vector<resp::Value> AnyNode::exchange(const std::vector<Words>& commands) {
  if (!connection_) throw LinkLost("not connected");
  client::Connection& connection = *connection_;
  std::string requests;
  for (const Words& words : commands) resp::write_request(words, requests);
  const auto sent = connection.send_bytes(requests, Clock::now() + kReplyTime);
  if (!sent) throw LinkLost(sent.error());
  std::vector<resp::Value> replies;
  for (const Words& words : commands) {
    auto reply = connection.receive(Clock::now() + kReplyTime);
    if (!reply) throw LinkLost(reply.error());
    const std::string* error = importing::error_in(*reply);
    if (error != nullptr && may_pass(*error)) throw LinkLost(*error);
    if (error != nullptr && !error->starts_with("WRONGTYPE ")) {
      connection_.reset();  // further replies may be on their way
      throw importing::Failure(addresses_.front().to_string() + " refuses " + words[0] + ": " +
                               *error);
    }
    replies.push_back(std::move(*reply));
  }
  return replies;
}

// A user without the right to ask for the members must name all nodes in --endpoints.
void AnyNode::learn_members() {
  const Address asked = addresses_.front();
  const auto members = client::ask_members(asked, options_.endpoints->access);
  if (members) importing::add_addresses(*members, asked, addresses_);
}

}  // namespace holdfast::cli::watching
