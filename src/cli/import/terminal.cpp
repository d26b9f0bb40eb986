#include "cli/import/terminal.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <utility>

namespace holdfast::cli::importing {
namespace {

// A signal handler can reach only a global variable.
std::atomic<bool> is_interrupted = false;

bool has_terminal() {
  return ::isatty(STDERR_FILENO) == 1;
}

Clock::duration time_between_lines() {
  return std::chrono::milliseconds(has_terminal() ? 200 : 10'000);
}

// Replaces the status line, if there is one.
void print_line(const std::string& text) {
  static_cast<void>(std::fputs(((has_terminal() ? "\r\033[K" : "") + text).c_str(), stderr));
}

}  // namespace

void notice(const std::string& text) {
  print_line("holdfast: " + text + "\n");
}

std::string in_quotes(std::string_view bytes) {
  constexpr std::size_t kShownMax = 200;
  std::string text = "'";
  for (const char c : bytes.substr(0, kShownMax)) {
    const auto code = static_cast<unsigned char>(c);
    text += code < ' ' || code == 0x7f ? fmt::format("\\x{:02x}", code) : std::string(1, c);
  }
  return text + (bytes.size() > kShownMax ? "…'" : "'");
}

std::string bytes_text(std::uint64_t bytes) {
  const auto number = static_cast<double>(bytes);
  if (number >= 1e9) return fmt::format("{:.1f} GB", number / 1e9);
  if (number >= 1e6) return fmt::format("{:.1f} MB", number / 1e6);
  return fmt::format("{} bytes", bytes);
}

std::string with_remedy(const std::string& error) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 6> kSettings{{
      {"ERR key is longer", "--max-key-bytes"},
      {"ERR value is longer", "--max-value-bytes"},
      {"ERR command is longer", "--max-value-bytes"},
      {"ERR string exceeds", "--max-value-bytes"},
      {"ERR bit offset is not", "--max-value-bytes"},
      {"ERR DB index is out", "--databases"},
  }};
  for (const auto& [beginning, setting] : kSettings) {
    if (error.contains(beginning) && !error.contains(setting)) {
      return fmt::format("{} (the servers' option {} sets the limit)", error, setting);
    }
  }
  return error;
}

StatusLine::StatusLine() : next_(begin_ + time_between_lines()) {}

StatusLine::~StatusLine() {
  if (is_shown_) print_line({});
}

void StatusLine::show(const std::string& text) {
  next_ = Clock::now() + time_between_lines();
  is_shown_ = true;
  has_terminal() ? print_line(text) : notice(text);
}

void StatusLine::show_progress(std::string_view activity, std::uint64_t done, std::uint64_t total) {
  constexpr std::uint64_t kWidth = 20;
  if (!is_due()) return;
  if (total == 0 || done == 0) return show(fmt::format("{} {}", activity, bytes_text(done)));
  done = std::min(done, total);
  const std::chrono::duration<double> taken = Clock::now() - begin_;
  show(fmt::format("{} [{:<{}}] {}% of {}, {:.0f} s left", activity,
                   std::string(kWidth * done / total, '#'), kWidth, 100 * done / total,
                   bytes_text(total),
                   taken.count() * static_cast<double>(total - done) / static_cast<double>(done)));
}

void catch_interruptions() {
  struct sigaction action {};
  action.sa_handler = [](int) { is_interrupted = true; };
  action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
  for (const int signal : {SIGINT, SIGTERM}) ::sigaction(signal, &action, nullptr);
}

void stop_if_interrupted() {
  if (is_interrupted) throw Interrupted();
}

}  // namespace holdfast::cli::importing
