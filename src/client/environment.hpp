#pragma once

#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "base/address.hpp"
#include "base/time.hpp"
#include "tls/context.hpp"

namespace holdfast::client {

// A byte stream to one server. Errors are human-readable messages.
class Stream {
 public:
  virtual ~Stream() = default;

  // Adds bytes to those that transfer() sends.
  virtual void queue(std::string_view bytes) = 0;
  virtual bool has_unsent() const = 0;
  // Sends queued bytes, and appends received bytes to `in`. Returns true as soon as any bytes were
  // sent or received, and false at the deadline `until`. Fails if the connection is closed, or if
  // the other machine has acknowledged nothing for 20 s, not even keepalive probes.
  [[nodiscard]] virtual std::expected<bool, std::string> transfer(std::string& in,
                                                                  Instant until) = 0;
};

// Gives Link and Cluster their time and their sockets, so that the simulator can run them.
class Environment {
 public:
  virtual ~Environment() = default;

  virtual Instant now() = 0;
  // May return before `time` has passed, unlike pause().
  virtual void sleep(Duration time) = 0;
  [[nodiscard]] virtual std::expected<std::unique_ptr<Stream>, std::string> connect(
      const Address& address, const tls::Context* tls, Instant until) = 0;
  // Throws Interrupted if the task was cancelled. Every wait calls this several times a second.
  virtual void stop_if_interrupted() {}
  // Shows a progress message to the user.
  virtual void notice(const std::string& /*text*/) {}

  // Sleeps for the whole time, unless stop_if_interrupted() throws.
  void pause(Duration time);
};

// The clock and the sockets of the operating system. Any thread may use it.
Environment& system_environment();

}  // namespace holdfast::client
