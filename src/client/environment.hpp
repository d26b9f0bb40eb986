#pragma once

#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "base/address.hpp"
#include "base/time.hpp"
#include "tls/context.hpp"

namespace holdfast::client {

// The bytes to and from one server. Errors are texts for people.
class Stream {
 public:
  virtual ~Stream() = default;

  // Adds bytes to those that transfer() sends.
  virtual void queue(std::string_view bytes) = 0;
  virtual bool has_unsent() const = 0;
  // Sends queued bytes, and appends those that have arrived to `in`. It returns true as soon as
  // bytes have moved in either direction, and false at `until`. It fails if the connection is
  // closed, or if the other machine has not confirmed for 20 s that it still has the connection.
  [[nodiscard]] virtual std::expected<bool, std::string> transfer(std::string& in,
                                                                  Instant until) = 0;
};

// Gives Link and Cluster their time and their sockets, so that the simulator can run them.
class Environment {
 public:
  virtual ~Environment() = default;

  virtual Instant now() = 0;
  // It may return earlier.
  virtual void sleep(Duration time) = 0;
  [[nodiscard]] virtual std::expected<std::unique_ptr<Stream>, std::string> connect(
      const Address& address, const tls::Context* tls, Instant until) = 0;
  // Throws Interrupted if the work is to end. Every wait calls it several times a second.
  virtual void stop_if_interrupted() {}
  // Tells the user what happens.
  virtual void notice(const std::string& /*text*/) {}

  // Sleeps for the whole time, unless the work is interrupted.
  void pause(Duration time);
};

// The clock and the sockets of the operating system. Any thread may use it.
Environment& system_environment();

}  // namespace holdfast::client
