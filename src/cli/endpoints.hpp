#pragma once

#include <functional>
#include <memory>
#include <string>

#include "tools/common/environment.hpp"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace holdfast::cli {

using client::Endpoints;

// Adds --endpoints, and the options for the user, the password, TLS, --config and --instance, to a
// command. They are not read if `is_needed` returns false.
std::shared_ptr<Endpoints> add_endpoints(CLI::App& command, std::function<bool()> is_needed = {});

// Makes `option` parse a shard's number or a number of shards, shown as N. Returns `option`.
CLI::Option* as_shard(CLI::Option* option);

// Makes the command run a tool.
void set_tool(CLI::App& command, int& exit_code, std::function<int(tools::Environment&)> tool,
              tools::Signals signals = tools::Signals::kEndProcess);

struct TimeoutOption {
  double seconds = 0;  // the default
  std::string help = "Give up after this time: seconds, or with a unit";
};
using ClusterTool = std::function<int(tools::Environment&, client::Cluster&, Duration timeout)>;

// Adds these options and --timeout, and makes the command run the tool. The tool may be pointed at
// a shard; see Cluster::accept_shards().
void add_cluster_tool(CLI::App& command, int& exit_code, const TimeoutOption& timeout,
                      ClusterTool tool, tools::Signals signals = tools::Signals::kEndProcess);

}  // namespace holdfast::cli
