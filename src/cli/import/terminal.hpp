#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "cli/import/destination.hpp"

// How an import talks to its user, on stderr.
namespace holdfast::cli::importing {

using Clock = std::chrono::steady_clock;

// Prints "holdfast: TEXT". Any thread may call it.
void notice(const std::string& text);
// Returns the beginning of a user's bytes in quotes, with escapes for control characters.
std::string in_quotes(std::string_view bytes);
std::string bytes_text(std::uint64_t bytes);  // for example "1.5 GB"
// Adds the name of the setting to an error of the cluster that comes from a limit.
std::string with_remedy(const std::string& error);

// Shows a line that changes. A terminal gets it five times a second, a log every ten seconds.
class StatusLine {
 public:
  StatusLine();
  ~StatusLine();
  StatusLine(const StatusLine&) = delete;
  StatusLine& operator=(const StatusLine&) = delete;

  bool is_due() const { return Clock::now() >= next_; }
  void show(const std::string& text);
  // Shows a bar if one is due. `total` is zero if it is not known.
  void show_progress(std::string_view activity, std::uint64_t done, std::uint64_t total);

 private:
  Clock::time_point begin_ = Clock::now();
  Clock::time_point next_;
  bool is_shown_ = false;
};

struct Interrupted : Failure {
  Interrupted() : Failure("it was interrupted") {}
};
// After this call, the first SIGINT or SIGTERM only makes stop_if_interrupted() throw.
void catch_interruptions();
void stop_if_interrupted();

}  // namespace holdfast::cli::importing
