#include "cli/leader_request.hpp"

#include <CLI/CLI.hpp>
#include <iostream>
#include "cli/settings/arguments.hpp"

namespace holdfast::cli {

client::LeaderCall LeaderRequest::call() const {
  const auto limit = std::chrono::duration<double>(timeout_seconds);
  const auto deadline =
      client::Clock::now() + std::chrono::duration_cast<client::Clock::duration>(limit);
  return {endpoints->addresses, endpoints->access, deadline};
}

std::shared_ptr<LeaderRequest> add_leader_request(CLI::App& command, double timeout_seconds) {
  auto request = std::make_shared<LeaderRequest>();
  request->endpoints = add_endpoints(command);
  request->timeout_seconds = timeout_seconds;
  add_timeout(command, request->timeout_seconds,
              "Give up after this time: seconds, or with a unit");
  return request;
}

int failed(const client::LeaderCall::Error& error) {
  using Kind = client::LeaderCall::Error::Kind;
  switch (error.kind) {
    case Kind::kRefused:
      std::cerr << "holdfast: refused: " << error.text << "\n";
      return 1;
    case Kind::kNotExecuted:
      std::cerr << "holdfast: not done: " << error.text << "\n";
      return 1;
    case Kind::kUnknown:
      std::cerr << "holdfast: not finished in time, but it may still be carried out: " << error.text
                << "\nIt is safe to run the same command again.\n";
      return 4;
  }
  return 1;
}

}  // namespace holdfast::cli
