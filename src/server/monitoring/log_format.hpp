#pragma once

#include <spdlog/common.h>

#include "node/core/options.hpp"

namespace holdfast::server {

// The name of a logger that writes where the default logger does, but at all levels.
inline constexpr const char* kUnfilteredLogger = "unfiltered";

// Applies --log-level and --log-format to spdlog's default logger. Each line will name the node.
void apply_log_settings(const node::Options& options);
// Like apply_log_settings(), for changed settings only. May be called while other threads log.
void follow_log_settings(const node::Options& options, const node::Options& before);
// Logs the text regardless of --log-level. Without a registered kUnfilteredLogger, the level
// applies.
void log_unfiltered(spdlog::level::level_enum level, const std::string& text);

}  // namespace holdfast::server
