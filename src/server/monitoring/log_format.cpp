#include "server/monitoring/log_format.hpp"

#include <fmt/chrono.h>
#include <spdlog/formatter.h>
#include <spdlog/spdlog.h>

#include <array>
#include <ctime>

#include "base/journal.hpp"
#include "health/text.hpp"
#include "server/monitoring/documents.hpp"

namespace holdfast::server {

namespace {

std::string utc_text(std::chrono::system_clock::time_point time) {
  const auto ms = time.time_since_epoch() / std::chrono::milliseconds(1);
  return fmt::format("{:%FT%T}.{:03}Z", fmt::gmtime(std::time_t{ms / 1000}), ms % 1000);
}

std::string_view journal_priority(spdlog::level::level_enum level) {
  constexpr std::array kPriorities{"<7>", "<7>", "<6>", "<4>", "<3>", "<2>", "<2>"};
  return kPriorities.at(level);
}

class LineFormat final : public spdlog::formatter {
 public:
  LineFormat(NodeId node, bool is_json) : node_(node), is_json_(is_json) {}

  void format(const spdlog::details::log_msg& entry, spdlog::memory_buf_t& out) override {
    const std::string time = utc_text(entry.time);
    const auto name = spdlog::level::to_string_view(entry.level);
    const std::string_view level(name.data(), name.size());
    const std::string_view message(entry.payload.data(), entry.payload.size());
    const std::string line = is_json_ ? log_line_json(time, level, node_, message)
                                      : fmt::format("{} {} node={} {}\n", time, level,
                                                    node_.value(), health::as_text(message));
    if (is_for_journal_) out.append(journal_priority(entry.level));
    out.append(line.data(), line.data() + line.size());
    if (is_json_ || is_for_journal_) return;
    entry.color_range_start = time.size() + 1;
    entry.color_range_end = entry.color_range_start + level.size();
  }
  std::unique_ptr<formatter> clone() const override {
    return std::make_unique<LineFormat>(node_, is_json_);
  }

 private:
  NodeId node_;
  bool is_json_;
  bool is_for_journal_ = is_stderr_journal();
};

void set_log_format(const node::Options& options) {
  spdlog::set_formatter(std::make_unique<LineFormat>(options.id, options.logs_json));
}

void set_log_level(const node::Options& options) {
  spdlog::default_logger()->set_level(spdlog::level::from_str(options.log_level));
}

}  // namespace

void apply_log_settings(const node::Options& options) {
  set_log_level(options);
  set_log_format(options);
}

void follow_log_settings(const node::Options& options, const node::Options& before) {
  if (options.log_level != before.log_level) set_log_level(options);
  if (options.logs_json != before.logs_json) set_log_format(options);
}

void log_unfiltered(spdlog::level::level_enum level, const std::string& text) {
  const auto logger = spdlog::get(kUnfilteredLogger);
  (logger ? logger : spdlog::default_logger())->log(level, "{}", text);
}

}  // namespace holdfast::server
