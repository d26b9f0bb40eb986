#pragma once

#include <functional>

#include "tools/common/environment.hpp"

namespace CLI {
class App;
}  // namespace CLI

namespace holdfast::cli {

using Tool = std::function<int(tools::Environment&)>;

// Adds the options for s3:// to a command.
void add_bucket_options(CLI::App& command);
// Wraps `tool` so that it sees the command's --s3-* options and the bucket environment variables.
Tool with_buckets(const CLI::App& command, Tool tool);

}  // namespace holdfast::cli
