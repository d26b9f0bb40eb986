// Put, Append and Get with the C++ client.
//
//   seq 10000 | clerk 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003
//
// The program empties the key `example:words`, and appends each word of its standard input. Kill
// the leader meanwhile: the Clerk finds the next one, and repeats the command that got no reply. At
// the end, the value has every word exactly once. The variable HOLDFAST_PASSWORD has the password,
// if the cluster needs one. docs/install.md shows how to build this file in a project of your own.

#include "client/clerk.hpp"

#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

namespace {

int fail(const std::string& text) {
  std::cerr << "clerk: " << text << "\n";
  return 1;
}

int append_words(holdfast::client::Clerk& clerk) {
  const std::string key = "example:words";
  if (const auto done = clerk.put(key, ""); !done) return fail(done.error().text);

  std::string expected;
  for (std::string word; std::cin >> word;) {
    const auto length = clerk.append(key, word + " ");
    if (!length) return fail(length.error().text);
    expected += word + " ";
    std::cout << "appended " << word << ": " << *length << " bytes\n" << std::flush;
  }

  const auto value = clerk.get(key);
  if (!value) return fail(value.error().text);
  if (*value != expected) return fail("the value differs from the words that were appended");
  std::cout << "the value has every word exactly once\n";
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  std::vector<holdfast::Address> endpoints;
  for (int i = 1; i < argc; ++i) {
    const auto address = holdfast::Address::parse(argv[i]);
    if (!address) return fail("'" + std::string(argv[i]) + "' is not HOST:PORT");
    endpoints.push_back(*address);
  }
  if (endpoints.empty()) return fail("name the nodes: clerk HOST:PORT…");

  holdfast::client::ClerkOptions options;
  if (const char* password = std::getenv("HOLDFAST_PASSWORD")) options.access.password = password;
  holdfast::client::Clerk clerk(endpoints, options, [](const std::string& reason) {
    std::cerr << "trying another node: " << reason << "\n";
  });
  return append_words(clerk);
}
