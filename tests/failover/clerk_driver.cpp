// Lets the tests in Python use the C++ client.
//
//   clerk_driver HOST:PORT…
//
// Each line of standard input is a call, and gets one line as its answer: `+` and the result, `_`
// for a missing key, or `-` and an error. The calls `put KEY VALUE`, `append KEY VALUE` and
// `get KEY` go to a single client::Clerk. All other calls go to class FirstRelease below.

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

#include "client/clerk.hpp"
#include "client/leader_call.hpp"
#include "client/node_status.hpp"

namespace {

using holdfast::Address;
using holdfast::client::LeaderCall;
namespace client = holdfast::client;

// The timeout of each call. It is so long that only a failing test reaches it.
constexpr std::chrono::seconds kPatience(120);

// Checks source compatibility by using the client API of the first release: the old names, and a
// password in place of an Access.
class FirstRelease {
 public:
  FirstRelease(const std::vector<Address>& endpoints, const std::string& password)
      : password_(password), call_(endpoints, password, client::Clock::now() + kPatience) {
    static_assert(LeaderCall::Error::Kind::kNotDone != LeaderCall::Error::Kind::kUnfinished);
    call_.watch_with(LeaderCall::Watch([](const Address*) { return true; }));
  }

  std::string set(const std::string& key, const std::string& value) {
    const auto done = call_.run({"SET", key, value});
    return done ? "+" : "-" + done.error().text;
  }

  std::string who_answered() {
    const auto status = call_.ask_who_answered();
    return status ? "+" + std::to_string(status->number("id")) : "-" + status.error();
  }

  // Calls each function that takes a password, and returns the number of members.
  std::string count_members(const Address& node) const {
    if (const auto pong = client::ask_node(node, password_, {"PING"}, kPatience); !pong)
      return "-" + pong.error();
    if (const auto status = client::ask_status(node, password_.c_str(), kPatience); !status)
      return "-" + status.error();
    if (const auto status = client::ask_status_and_digest(node, password_); !status)
      return "-" + status.error();
    const auto members = client::ask_members(node, password_);
    return members ? "+" + std::to_string(members->size()) : "-" + members.error();
  }

  static std::string status_without_password(const Address& node) {
    const auto status = client::ask_status(node, {}, kPatience);
    return status ? "+" : "-" + status.error();
  }

 private:
  std::string password_;
  LeaderCall call_;
};

std::string answer(client::Clerk& clerk, FirstRelease& first_release, const std::string& line) {
  std::string call;
  std::string key;
  std::string value;
  std::istringstream(line) >> call >> key >> value;
  if (call == "put") {
    const auto done = clerk.put(key, value);
    return done ? "+" : "-" + done.error().text;
  }
  if (call == "append") {
    const auto length = clerk.append(key, value);
    return length ? "+" + std::to_string(*length) : "-" + length.error().text;
  }
  if (call == "get") {
    const auto found = clerk.get(key);
    if (!found) return "-" + found.error().text;
    return *found ? "+" + **found : "_";
  }
  if (call == "set") return first_release.set(key, value);
  if (call == "who-answered") return first_release.who_answered();
  const auto node = Address::parse(key);
  if (node && call == "count-members") return first_release.count_members(*node);
  if (node && call == "status-without-password")
    return FirstRelease::status_without_password(*node);
  return "-unknown call: " + line;
}

}  // namespace

int main(int argc, char** argv) {
  std::vector<Address> endpoints;
  for (int i = 1; i < argc; ++i) {
    if (const auto address = Address::parse(argv[i])) endpoints.push_back(*address);
  }
  if (endpoints.empty() || std::ssize(endpoints) != argc - 1) {
    std::cerr << "usage: clerk_driver HOST:PORT…\n";
    return 2;
  }
  client::ClerkOptions options;
  options.deadline = kPatience;
  if (const char* password = std::getenv("HOLDFAST_PASSWORD")) options.access.password = password;
  client::Clerk clerk(endpoints, options);
  FirstRelease first_release(endpoints, options.access.password);
  for (std::string line; std::getline(std::cin, line);)
    std::cout << answer(clerk, first_release, line) << "\n" << std::flush;
  return 0;
}
