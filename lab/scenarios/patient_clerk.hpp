#pragma once

#include <functional>
#include <string>
#include <vector>

#include "sim/clerk_client.hpp"

namespace holdfast::sim {

// A production client that repeats each command until it is answered, as the course's client does.
// It executes one operation at a time and records it. Throws ScenarioFailure if the production
// client gives up.
class PatientClerk {
 public:
  // Called after an operation, with the value that a Get found. The value is empty if the key is
  // missing, and for other operations.
  using Callback = std::function<void(std::string value)>;

  PatientClerk(Cluster& cluster, Recorder& recorder, std::uint64_t number, std::uint64_t seed);
  ~PatientClerk() { *alive_ = false; }
  PatientClerk(const PatientClerk&) = delete;
  PatientClerk& operator=(const PatientClerk&) = delete;

  void put(std::string key, std::string value, Callback then = {});
  void append(std::string key, std::string value, Callback then = {});
  void get(std::string key, Callback then = {});
  // Executes any command that only reads. It is not recorded.
  void ask(std::vector<std::string> command, Callback then);

  bool is_idle() const { return is_idle_; }
  std::uint64_t number() const { return number_; }

 private:
  void record(lincheck::Operation operation, Callback then);
  void start(client::ClerkCore::Kind kind, std::vector<std::string> command,
             std::function<void(const resp::Value&)> answered, Callback then);

  Cluster& cluster_;
  Recorder& recorder_;
  std::uint64_t number_;
  ClerkDriver driver_;
  bool is_idle_ = true;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace holdfast::sim
