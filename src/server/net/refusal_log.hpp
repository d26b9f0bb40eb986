#pragma once

#include <map>
#include <string>

namespace holdfast::server {

// Logs why connections were closed: each reason once for each host, so that a program that connects
// again and again does not fill the disk with log lines.
class RefusalLog {
 public:
  // `connections` says in log lines which ones are meant, for example "to the peer port".
  explicit RefusalLog(std::string connections) : connections_(std::move(connections)) {}

  // `address` is that of the other side, HOST:PORT.
  void report(const std::string& address, const std::string& reason);

 private:
  std::string connections_;
  std::map<std::string, int> reported_;  // by host and reason
};

}  // namespace holdfast::server
