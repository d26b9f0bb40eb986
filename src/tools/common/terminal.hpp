#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "tools/common/environment.hpp"

// Message formatting and progress output for the tools.
namespace holdfast::tools {

// Quotes user-supplied bytes for a message. Truncates long input, and escapes control characters.
std::string in_quotes(std::string_view bytes);
std::string bytes_text(std::uint64_t bytes);  // for example "1.5 GB"

// A progress line. It is redrawn five times a second on a terminal, or logged every ten seconds.
class StatusLine {
 public:
  explicit StatusLine(Environment& environment);
  ~StatusLine();
  StatusLine(const StatusLine&) = delete;
  StatusLine& operator=(const StatusLine&) = delete;

  bool is_due() const { return environment_.now() >= next_; }
  void show(const std::string& text);
  void clear();  // to be called before other output
  // Shows a progress bar if an update is due. Throws Interrupted if the task was interrupted.
  // `done` and `total` are in bytes; `total` is zero if unknown.
  void show_progress(std::string_view activity, std::uint64_t done, std::uint64_t total);

 private:
  Environment& environment_;
  Duration interval_;
  Instant begin_;
  Instant next_;
  bool is_shown_ = false;
};

// Returns "shard N: " to begin a line with, or nothing in a store without shards.
inline std::string label_of(const Cluster& cluster) {
  return cluster.shard() ? "shard " + std::to_string(cluster.shard().value()) + ": " : "";
}

}  // namespace holdfast::tools
