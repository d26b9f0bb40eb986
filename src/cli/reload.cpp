#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <set>

#include "cli/server_command.hpp"
#include "server/monitoring/log_format.hpp"

namespace holdfast::cli {

namespace {

// A setting that can change while the server runs.
struct Changeable {
  std::string_view name;
  void (*copy)(const node::Options& from, node::Options& to);
};

template <auto kField>
constexpr Changeable changeable(std::string_view name) {
  return {name, [](const node::Options& from, node::Options& to) { to.*kField = from.*kField; }};
}

constexpr std::array kChangeable{
    changeable<&node::Options::caches>("caches"),
    changeable<&node::Options::logs_json>("log-format"),
    changeable<&node::Options::log_level>("log-level"),
    changeable<&node::Options::max_clients>("max-clients"),
    changeable<&node::Options::maxmemory>("maxmemory"),
    changeable<&node::Options::maxmemory_clients>("maxmemory-clients"),
    changeable<&node::Options::maxmemory_policy>("maxmemory-policy"),
    changeable<&node::Options::keepalive_time>("tcp-keepalive"),
    changeable<&node::Options::idle_time_max>("timeout"),
};

using SettingTexts = std::map<std::string, std::string>;

std::set<std::string> differing_settings(const SettingTexts& one, const SettingTexts& other) {
  std::vector<SettingTexts::value_type> differing;
  std::ranges::set_symmetric_difference(one, other, std::back_inserter(differing));
  std::set<std::string> names;
  for (const auto& [name, text] : differing) names.insert(name);
  return names;
}

}  // namespace

void Reload::run(const server::ChangeOptions& change) {
  const node::Options before = options_;
  // The operator gets an answer at any log level.
  spdlog::set_level(std::min(spdlog::level::info, spdlog::level::from_str(before.log_level)));
  std::error_code unknown;
  if (before.config_file.empty()) {
    spdlog::info("SIGHUP: there is nothing to reload, because this node has no --config");
  } else if (std::filesystem::is_other(before.config_file, unknown)) {
    spdlog::warn("SIGHUP: {} is no regular file, so it can't be read again", before.config_file);
  } else {
    try {
      reload(change);
    } catch (const std::runtime_error& error) {
      options_ = before;
      std::string reason = error.what();
      std::ranges::replace(reason, '\n', ' ');
      spdlog::error("SIGHUP: all settings stay as they are: {}", reason);
    }
  }
  spdlog::set_level(spdlog::level::from_str(options_.log_level));
}

void Reload::reload(const server::ChangeOptions& change) {
  settings_.collect_file_again();
  const SettingTexts texts = settings_.texts();
  std::set<std::string> fixed = differing_settings(texts_, texts);
  std::vector<Changeable> changed;
  for (const Changeable& setting : kChangeable) {
    if (fixed.erase(std::string(setting.name)) == 0) continue;
    setting.copy(node::Options(), options_);
    settings_.read_again(std::string(setting.name));
    changed.push_back(setting);
  }
  if (const auto error = node::check(options_)) settings_.refuse(*error);
  change([changed, from = options_](node::Options& to) {
    for (const Changeable& setting : changed) setting.copy(from, to);
  });
  std::vector<std::string> shown;
  for (const Changeable& setting : changed) {
    const std::string name(setting.name);
    if (name == "log-format") server::set_log_format(options_);
    texts_.erase(name);
    if (texts.contains(name)) texts_[name] = texts.at(name);
    shown.push_back(name + "=" + (texts.contains(name) ? texts.at(name) : "(default)"));
  }
  for (const Settings::Note& note : settings_.notes()) {
    if (note.is_warning) spdlog::warn("SIGHUP: {}", note.text);
  }
  for (const auto& [name, text] : texts) {
    if (!settings_.is_given(name, Source::kFile) || settings_.source_of(name) == Source::kFile)
      continue;
    spdlog::warn("SIGHUP: {} in the file is ignored, because a flag or variable sets it", name);
  }
  if (!fixed.empty()) {
    spdlog::warn("SIGHUP: these changes need a restart: {}", fmt::join(fixed, ", "));
  }
  spdlog::info("SIGHUP: reloaded {}: {}", options_.config_file,
               shown.empty() ? "nothing has changed that applies without a restart"
                             : fmt::format("{}", fmt::join(shown, " ")));
}

}  // namespace holdfast::cli
