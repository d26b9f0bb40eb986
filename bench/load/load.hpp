#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/histogram.hpp"
#include "base/prng.hpp"
#include "load/client.hpp"
#include "load/options.hpp"
#include "load/pace.hpp"

namespace holdfast::bench {

using Histogram = holdfast::Histogram<128>;

// The result of a load.
struct Outcome {
  Histogram times;  // answered or `unsent` operations, from when they were due
  double seconds = 0;
  std::uint64_t offered = 0;   // due during the load; in a closed loop, sent
  std::uint64_t answered = 0;  // during the load
  // Due, but not sent because the client waited for earlier replies. They are counted as if they
  // had been answered at the end, so their real times would have been at least as long.
  std::uint64_t unsent = 0;
  std::uint64_t unanswered = 0;  // after waiting for some time at the end
  std::uint64_t errors = 0;
  std::uint64_t misses = 0;  // GETs that did not find the key
  std::string first_error;
};

// Loads one server with many clients, in one thread.
class Load {
 public:
  explicit Load(const Options& options);

  // Connects, runs, and waits for the last replies. Throws if a connection breaks.
  Outcome run();

  // These functions are for the clients.
  server::asio::io_context& io() { return io_; }
  const Options& options() const { return options_; }
  std::unique_ptr<Dialogue> make_dialogue();
  // Returns the client's operation with this number, or nullopt if it is not due yet.
  std::optional<Operation> next(std::uint64_t client, std::uint64_t number, Clock::time_point now);
  void record(const std::vector<Answer>& answers);
  // Shared by all clients. Each uses them only within one call.
  std::array<char, 64 << 10>& read_buffer() { return read_buffer_; }
  std::vector<Answer>& cleared_answers();

 private:
  void begin();
  void tick();
  void wait_for_end();
  void end_if_all_is_answered();
  void count_unsent();

  Options options_;
  std::string value_;
  Prng prng_;
  server::asio::io_context io_{1};
  server::asio::steady_timer ticks_{io_}, end_{io_};
  std::vector<std::unique_ptr<Client>> clients_;
  std::array<char, 64 << 10> read_buffer_;
  std::vector<Answer> answers_;

  std::optional<Pace> pace_;  // set when the load begins
  Clock::time_point begin_, until_;
  std::uint64_t slot_ = 0;  // the first slot of the schedule whose client has not been called yet
  std::uint64_t requests_ = 0, replies_ = 0;
  bool is_over_ = false;
  Outcome outcome_;
};

}  // namespace holdfast::bench
