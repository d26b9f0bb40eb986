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

using SettingRows = std::vector<const config::Setting*>;

std::optional<std::string> text_of(const Configuration& all, std::string_view name) {
  const auto found = all.texts.find(std::string(name));
  return found == all.texts.end() ? std::nullopt : std::optional(found->second);
}

bool is_reloadable(const config::Setting& row) {
  return row.owner != config::Owner::kDerived && row.changes != config::Changes::kNever;
}

bool differs(const config::Setting& row, const Configuration& one, const Configuration& other) {
  return !row.is_equal(one.options, other.options) ||
         text_of(one, row.name) != text_of(other, row.name);
}

// Returns `running` with the lines that `wanted` has for the rows `edited`. The settings that
// nobody has given follow from that mixture, and so never from a value that waits for a restart.
Configuration with_edits(Configuration running, const Configuration& wanted,
                         const SettingRows& edited) {
  for (const config::Setting* row : edited) {
    row->copy(wanted.options, running.options);
    running.texts.erase(std::string(row->name));
    if (const auto text = text_of(wanted, row->name)) running.texts.emplace(row->name, *text);
  }
  const auto is_given = [&](const std::string& name) { return running.texts.contains(name); };
  node::Options derived;
  for (const config::Setting& row : config::settings()) {
    if (row.field != nullptr && is_given(std::string(row.name))) row.copy(running.options, derived);
  }
  config::follow_memory_limit(derived, is_given, host_memory());
  for (const config::Setting& row : config::settings()) {
    if (is_reloadable(row) && !is_given(std::string(row.name))) row.copy(derived, running.options);
  }
  return running;
}

// Returns the reloadable settings whose lines were added, changed or removed.
SettingRows find_edits(const Configuration& running, const Configuration& wanted) {
  // If memory-limit takes the place of maxmemory, the node keeps its only limit until the restart.
  const bool gets_limit = running.options.memory_limit == 0 && wanted.options.memory_limit != 0;
  SettingRows edited;
  for (const config::Setting& row : config::settings()) {
    const bool is_given = text_of(wanted, row.name).has_value();
    if (!is_given && (!text_of(running, row.name) || (gets_limit && row.follows != nullptr)))
      continue;
    if (is_reloadable(row) && differs(row, running, wanted)) edited.push_back(&row);
  }
  return edited;
}

// Takes over the edits one by one, as far as they fit the settings that wait for a restart. One
// edit may make room for another, so the rest is tried again.
Configuration with_edits_that_fit(Configuration running, const Configuration& wanted,
                                  SettingRows edited) {
  const auto try_edit = [&](const config::Setting* row) {
    Configuration next = with_edits(running, wanted, {row});
    if (node::check(next.options)) return false;
    running = std::move(next);
    return true;
  };
  while (std::erase_if(edited, try_edit) > 0) continue;
  return running;
}

// Returns the names of the settings whose changes `next` lacks.
std::vector<std::string_view> find_waiting(const Configuration& next, const Configuration& wanted) {
  std::vector<std::string_view> names;
  for (const config::Setting& row : config::settings()) {
    if (row.owner == config::Owner::kDerived) continue;
    if (!row.is_equal(next.options, wanted.options)) names.push_back(row.name);
  }
  return names;
}

}  // namespace

Reload::Reload(ServerSettings& settings, node::Options options)
    : settings_(settings), applied_{std::move(options), settings.sources().texts()} {
  for (const Settings::Note& note : settings.notes()) warnings_.insert(note.text);
}

void Reload::run(const server::ChangeOptions& change) {
  std::error_code unknown;
  const std::string& file = applied_.options.config_file;
  if (std::filesystem::is_other(file, unknown))
    return answer(spdlog::level::warn, file + " is no regular file, so it can't be read again");
  try {
    reload(change);
  } catch (const std::runtime_error& error) {
    std::string reason = error.what();
    std::ranges::replace(reason, '\n', ' ');
    answer(spdlog::level::err, "all settings stay as they are: " + reason);
  }
}

void Reload::reload(const server::ChangeOptions& change) {
  const Configuration wanted{settings_.read_values(), settings_.sources().texts()};
  const auto start_error = node::check(wanted.options);
  const SettingRows edited = find_edits(applied_, wanted);
  Configuration next = with_edits(applied_, wanted, edited);
  if (node::check(next.options)) {
    if (start_error) settings_.sources().refuse(*start_error);
    next = with_edits_that_fit(applied_, wanted, edited);
  }
  SettingRows changed;
  std::vector<std::string> shown;
  for (const config::Setting& row : config::settings()) {
    if (!is_reloadable(row) || !differs(row, applied_, next)) continue;
    changed.push_back(&row);
    const auto text = text_of(next, row.name);
    const bool is_secret = text && row.secret != config::Secret::kNo;
    shown.push_back(
        fmt::format("{}={}", row.name, is_secret ? "(secret)" : text.value_or("(default)")));
  }
  // Apply the logging settings here and now. change() takes effect only once the node has loaded
  // its data, which may take long.
  server::follow_log_settings(next.options, applied_.options);
  change([changed, from = next.options](node::Options& to) {
    for (const config::Setting* row : changed) row->copy(from, to);
  });
  applied_ = std::move(next);

  report_new_warnings();
  if (const auto waiting = find_waiting(applied_, wanted); !waiting.empty()) {
    answer(spdlog::level::warn,
           fmt::format("these changes need a restart: {}", fmt::join(waiting, ", ")));
  }
  if (start_error) answer(spdlog::level::warn, "the next start would fail: " + *start_error);
  const std::string& file = applied_.options.config_file;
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
