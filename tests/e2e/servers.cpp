#include "e2e/servers.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <fstream>
#include <thread>

#include "base/overload.hpp"
#include "paths.hpp"

namespace holdfast::e2e {

using resp::Value;

namespace {

bool reports_a_bug(const std::string& line) {
  constexpr std::array kSigns{"Sanitizer:", "runtime error:", "CHECK failed", "please report this"};
  return std::ranges::any_of(kSigns, [&](const char* sign) { return line.contains(sign); });
}

}  // namespace

Servers::Servers(std::vector<std::string> args, int count)
    : LocalCluster(count, std::move(args), tested_binary()), leader_at_start(start()) {
  // A node can know the leader before it has the entry that makes it a member.
  for (int id = 1; id <= count; ++id) {
    cli::wait_until("each node to apply the first entry", kPatience,
                    [&] { return status(id).number("applied_index") > 0; });
  }
}

Servers::~Servers() {
  for (int id = 1; id <= servers().count(); ++id) {
    servers().kill9(id);
    std::ifstream log(servers().log_file(id));
    std::string report;
    for (std::string line; std::getline(log, line);) {
      if (!report.empty() || reports_a_bug(line)) report += line + "\n";
    }
    EXPECT_TRUE(report.empty()) << "node " << id << " logged:\n" << report;
  }
}

// Only node 1 starts with short timeouts, so that it is elected at once. When it stops, it hands
// over to another node.
SteadyServers::SteadyServers()
    : Servers(NotStarted(),
              {"--config=" + tests_folder() + "/e2e/steady.toml", "--announce-moves"}) {
  servers().start(1, {"--cluster=" + members_of(*this), "--election-timeout-min=300ms",
                      "--election-timeout-max=600ms"});
  for (const int id : others(1)) servers().start(id);
  wait_for_leader();
  servers().terminate(1);
  servers().start(1);
  leader_at_start = wait_for_leader();
  // After this read, the restarted node has connections to and from the leader.
  EXPECT_EQ(ask(1, {"DBSIZE"}), "0");
}

std::string Servers::log_of(int id) {
  std::ifstream in(servers().log_file(id));
  return {std::istreambuf_iterator<char>(in), {}};
}

void Servers::wait_for_log(int id, const std::string& text) {
  cli::wait_until("node " + std::to_string(id) + " to log: " + text, kPatience,
                  [&] { return log_of(id).contains(text); });
}

std::string Servers::members_of(cli::LocalCluster& cluster) {
  std::string text;
  for (int id = 1; id <= cluster.servers().count(); ++id) {
    text += (id == 1 ? "" : ",") + std::to_string(id) + "=" +
            cluster.servers().peer_address(id).to_string();
  }
  return text;
}

std::string Servers::endpoints_option(const std::vector<Address>& addresses) {
  std::string option;
  for (const Address& address : addresses) {
    option += (option.empty() ? " --endpoints " : ",") + address.to_string();
  }
  return option;
}

client::Clock::time_point soon() {
  return client::Clock::now() + kPatience;
}

client::Connection Servers::connect_to(const Address& address) {
  auto connection = client::Connection::connect(address, soon());
  cli::expect(connection.has_value(), "a connection", connection ? "" : connection.error());
  return std::move(*connection);
}

std::string receive(client::Connection& connection) {
  const auto reply = connection.receive(soon());
  if (!reply) return "(no reply) " + reply.error();
  return std::visit(Overload{[](const Value::Status& status) { return status.text; },
                             [](const Value::Error& error) { return "(error) " + error.text; },
                             [](const Value::Bulk& bulk) { return bulk.bytes; },
                             [](std::int64_t number) { return std::to_string(number); },
                             [](const auto&) { return std::string("(nil)"); }},
                    reply->value);
}

std::string ask(client::Connection& connection, const std::vector<std::string>& args) {
  const auto sent = connection.send(args, soon());
  return sent ? receive(connection) : "(not sent) " + sent.error();
}

struct Appenders::Client {
  Client(const std::vector<Address>& endpoints, int number)
      : key("appender" + std::to_string(number)) {
    thread = std::jthread([this, endpoints](const std::stop_token& stop) { run(endpoints, stop); });
  }

  void run(const std::vector<Address>& endpoints, const std::stop_token& stop) {
    client::Clerk clerk(endpoints);
    while (!stop.stop_requested()) {
      const auto done = clerk.append(key, std::to_string(acknowledged) + ";");
      if (!done) {
        failure = done.error().text;
        return;
      }
      ++acknowledged;
    }
  }

  std::string key;
  std::atomic<int> acknowledged = 0;
  std::string failure;
  std::jthread thread;
};

Appenders::Appenders(const std::vector<Address>& endpoints, int count) {
  for (int i = 0; i < count; ++i) clients_.push_back(std::make_unique<Client>(endpoints, i));
}

Appenders::~Appenders() = default;

int Appenders::acknowledged() const {
  int sum = 0;
  for (const auto& client : clients_) sum += client->acknowledged;
  return sum;
}

void Appenders::stop_and_check(cli::LocalCluster& cluster) {
  stop_and_check_appends(cluster, clients_);
}

}  // namespace holdfast::e2e
