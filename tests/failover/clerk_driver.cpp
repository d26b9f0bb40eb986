// Lets the tests in Python use the C++ client.
//
//   clerk_driver HOST:PORT…
//
// Each line of standard input is a call, and gets one line as its answer: `+` and the result, `_`
// for a missing key, or `-` and an error. The calls are `put KEY VALUE`, `append KEY VALUE` and
// `get KEY`, and go to a single client::Clerk.

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

#include "client/clerk.hpp"

namespace {

using holdfast::Address;
namespace client = holdfast::client;

// The timeout of each call. It is so long that only a failing test reaches it.
constexpr std::chrono::seconds kPatience(120);

std::string answer(client::Clerk& clerk, const std::string& line) {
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
  for (std::string line; std::getline(std::cin, line);)
    std::cout << answer(clerk, line) << "\n" << std::flush;
  return 0;
}
