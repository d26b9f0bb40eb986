#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "frontend/shared/slowlog.hpp"
#include "health/verdict.hpp"

namespace holdfast::node {
struct HttpLogin;
}

// The JSON texts of the HTTP port, of `holdfast doctor` and of the log. Each is one line.
namespace holdfast::server {

class History;
struct KeyReport;

std::string status_json(const health::View& view, const health::Verdict& verdict);
// `advice` tells a client whose login has failed what to do.
std::string login_json(const node::HttpLogin& login, std::string_view advice);
std::string slowlog_json(const std::vector<frontend::SlowLog::Entry>& entries,
                         const kv::User& user);
std::string history_json(const History& history, Instant now);
std::string events_json(const History& history, Instant now);
std::string keys_json(const KeyReport& report);
std::string log_line_json(std::string_view time, std::string_view level, NodeId node,
                          std::string_view message);

}  // namespace holdfast::server
