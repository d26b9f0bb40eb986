#include "tools/common/terminal.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "health/text.hpp"

namespace holdfast::tools {
namespace {

constexpr std::string_view kClearLine = "\r\033[K";

// Whether the status line is redrawn in place. Tasks with a label never do that, because they run
// in parallel and would overwrite each other's line.
bool redraws_status(Environment& environment) {
  return environment.has_terminal() && environment.label.empty();
}

}  // namespace

void Environment::notice(const std::string& text) {
  std::string lines = std::string(has_terminal() ? kClearLine : "") + "holdfast: " + label;
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    lines += health::as_text(line) + "\n";
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
  }
  print_error(lines);
}

std::string in_quotes(std::string_view bytes) {
  constexpr std::size_t kShownMax = 200;
  return "'" + health::as_text(bytes.substr(0, kShownMax)) +
         (bytes.size() > kShownMax ? "…'" : "'");
}

std::string bytes_text(std::uint64_t bytes) {
  return bytes < 1024 ? fmt::format("{} bytes", bytes) : health::size_text(bytes);
}

StatusLine::StatusLine(Environment& environment)
    : environment_(environment),
      interval_(std::chrono::milliseconds(redraws_status(environment) ? 200 : 10'000)),
      begin_(environment.now()),
      next_(begin_ + interval_) {}

StatusLine::~StatusLine() {
  clear();
}

void StatusLine::clear() {
  if (std::exchange(is_shown_, false)) environment_.print_error(kClearLine);
}

void StatusLine::show(const std::string& text) {
  next_ = environment_.now() + interval_;
  is_shown_ = redraws_status(environment_);
  is_shown_ ? environment_.print_error(std::string(kClearLine) + health::as_text(text))
            : environment_.notice(text);
}

void StatusLine::show_progress(std::string_view activity, std::uint64_t done, std::uint64_t total) {
  constexpr std::uint64_t kWidth = 20;
  environment_.stop_if_interrupted();
  if (!is_due()) return;
  if (total == 0 || done == 0) return show(fmt::format("{} {}", activity, bytes_text(done)));
  done = std::min(done, total);
  const std::chrono::duration<double> taken = environment_.now() - begin_;
  show(fmt::format("{} [{:<{}}] {}% of {}, {:.0f} s left", activity,
                   std::string(kWidth * done / total, '#'), kWidth, 100 * done / total,
                   bytes_text(total),
                   taken.count() * static_cast<double>(total - done) / static_cast<double>(done)));
}

}  // namespace holdfast::tools
