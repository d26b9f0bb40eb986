#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/address.hpp"
#include "client/clerk_types.hpp"

namespace holdfast::client {

// A blocking client of a Holdfast cluster. It finds the leader, and repeats a command when a node
// dies, the leader changes or a reply is lost. A repeated write is still executed only once. In a
// store with several shards, it sends each command to the shard of its key.
//
// Each call takes at most `options.deadline`. Not thread-safe: give every thread its own Clerk.
//
//   Clerk clerk({{"127.0.0.1", 7001}, {"127.0.0.1", 7002}, {"127.0.0.1", 7003}});
//   clerk.append("log", "x");
class Clerk {
 public:
  template <class T>
  using Result = std::expected<T, ClerkError>;

  // `endpoints` are client addresses of nodes. They need not include every node of the cluster.
  // REQUIRES: `endpoints` is not empty.
  // `report` is called with the reason each time a node can't be reached.
  using Report = std::function<void(const std::string& reason)>;
  explicit Clerk(std::vector<Address> endpoints, ClerkOptions options = {}, Report report = {});
  // Closes the session of the writes. If no node answers within 200 ms, the session expires later.
  ~Clerk();
  Clerk(const Clerk&) = delete;
  Clerk& operator=(const Clerk&) = delete;

  Result<void> put(const std::string& key, const std::string& value);
  // Returns the value, or nothing if the key does not exist. The read is linearizable.
  Result<std::optional<std::string>> get(const std::string& key);
  // Returns the value's new length in bytes.
  Result<std::int64_t> append(const std::string& key, const std::string& value);

  // Execute any command on data and return its reply.
  // REQUIRES: a command for read() changes nothing, because it may be executed more than once.
  Result<resp::Value> write(std::vector<std::string> args);
  Result<resp::Value> read(std::vector<std::string> args);

 private:
  // Only clerk.cpp defines this class, so that few headers need to be installed.
  class Driver;
  std::unique_ptr<Driver> driver_;
};

}  // namespace holdfast::client
