#pragma once

#include <string_view>

#include "frontend/core/local_command.hpp"
#include "kv/core/info_text.hpp"

namespace holdfast::frontend {

// Adds the sections of INFO that the client has asked for. At the sentinel port, it adds only the
// sections that Redis Sentinel and a Redis server have in common.
void add_info_sections(const LocalCall& call, kv::InfoText& text);

// Adds placeholder fields to the section `title`, for features of Redis that Holdfast lacks.
// Monitoring tools expect these fields. Each has the value that Redis shows for an idle feature.
void add_idle_fields(std::string_view title, kv::InfoText& text);

}  // namespace holdfast::frontend
