#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "cli/server_command.hpp"
#include "config/setting.hpp"
#include "server/monitoring/log_format.hpp"

namespace holdfast::cli {

namespace {

// Logs the outcome of a SIGHUP, regardless of the configured log level.
void answer(spdlog::level::level_enum level, const std::string& text) {
  server::log_unfiltered(level, "SIGHUP: " + text);
}

std::optional<std::string> text_of(const std::map<std::string, std::string>& texts,
                                   std::string_view name) {
  const auto found = texts.find(std::string(name));
  return found == texts.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace

Reload::Reload(ServerSettings& settings, node::Options options)
    : settings_(settings), options_(std::move(options)), texts_(settings.sources().texts()) {
  for (const Settings::Note& note : settings.notes()) warnings_.insert(note.text);
}

void Reload::run(const server::ChangeOptions& change) {
  std::error_code unknown;
  if (std::filesystem::is_other(options_.config_file, unknown)) {
    return answer(spdlog::level::warn,
                  options_.config_file + " is no regular file, so it can't be read again");
  }
  try {
    reload(change);
  } catch (const std::runtime_error& error) {
    std::string reason = error.what();
    std::ranges::replace(reason, '\n', ' ');
    answer(spdlog::level::err, "all settings stay as they are: " + reason);
  }
}

void Reload::reload(const server::ChangeOptions& change) {
  const node::Options wanted = settings_.read_values();
  auto texts = settings_.sources().texts();
  node::Options next = options_;
  std::vector<const config::Setting*> changed;
  std::vector<std::string> shown;
  std::vector<std::string_view> fixed;
  for (const config::Setting& row : config::settings()) {
    if (row.owner == config::Owner::kDerived) continue;
    const bool is_equal = row.is_equal(options_, wanted);
    const auto text = text_of(texts, row.name);
    if (row.changes == config::Changes::kNever) {
      if (!is_equal) fixed.push_back(row.name);
    } else if (!is_equal || text != text_of(texts_, row.name)) {
      row.copy(wanted, next);
      changed.push_back(&row);
      const bool is_secret = text && row.secret != config::Secret::kNo;
      shown.push_back(
          fmt::format("{}={}", row.name, is_secret ? "(secret)" : text.value_or("(default)")));
    }
  }
  if (const auto error = node::check(next)) settings_.sources().refuse(*error);
  // Apply the logging settings here and now. change() takes effect only once the node has loaded
  // its data, which may take long.
  server::follow_log_settings(next, options_);
  change([changed, next](node::Options& to) {
    for (const config::Setting* row : changed) row->copy(next, to);
  });
  options_ = std::move(next);
  texts_ = std::move(texts);

  report_new_warnings();
  if (!fixed.empty()) {
    answer(spdlog::level::warn,
           fmt::format("these changes need a restart: {}", fmt::join(fixed, ", ")));
  }
  if (const auto error = node::check(wanted)) {
    answer(spdlog::level::warn, "the next start would fail: " + *error);
  }
  const std::string& file = options_.config_file;
  if (file.empty() && shown.empty()) {
    return answer(spdlog::level::info,
                  "there is nothing to reload, because this node has no --config");
  }
  if (shown.empty()) shown.emplace_back("nothing has changed that applies without a restart");
  answer(spdlog::level::info, fmt::format("reloaded {}: {}", file.empty() ? "the secrets" : file,
                                          fmt::join(shown, " ")));
}

void Reload::report_new_warnings() {
  std::set<std::string> warnings;
  for (const auto& [is_warning, text] : settings_.notes()) {
    if (is_warning && !warnings_.contains(text)) answer(spdlog::level::warn, text);
    warnings.insert(text);
  }
  warnings_ = std::move(warnings);
  for (const std::string& name : settings_.sources().ignored_in_file()) {
    answer(spdlog::level::warn,
           name + " in the file is ignored, because a flag or variable sets it");
  }
}

}  // namespace holdfast::cli
