#include "server/monitoring/documents.hpp"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include "base/overload.hpp"
#include "health/text.hpp"

namespace holdfast::server {

namespace {

namespace json = boost::json;
using health::as_text;

json::value node_json(NodeId node) {
  return node ? json::value(node.value()) : json::value(nullptr);
}

json::object facts_json(const health::Facts& facts) {
  json::object object;
  health::for_each_field(
      facts,
      Overload{[&](const char* name, const std::string& text) { object[name] = as_text(text); },
               [&](const char* name, const std::vector<NodeId>& nodes) {
                 json::array& ids = object[name].emplace_array();
                 for (const NodeId node : nodes) ids.push_back(node_json(node));
               },
               [&](const char* name, const health::Settings& settings) {
                 json::object& values = object[name].emplace_object();
                 for (const auto& [key, value] : settings) values[as_text(key)] = as_text(value);
               },
               [&](const char* name, const std::vector<health::Drift>& all) {
                 json::array& texts = object[name].emplace_array();
                 for (const health::Drift& drift : all) texts.emplace_back(as_text(drift.text));
               },
               [&](const char* name, std::integral auto number) { object[name] = number; }});
  return object;
}

json::object member_json(const health::Member& member) {
  json::object object;
  object["id"] = member.id.value();
  object["address"] = as_text(member.address);
  object["voter"] = member.is_voter();
  object["up"] = member.is_up;
  object["connected"] = member.is_connected;
  object["silent_ms"] = member.silent_ms;
  object["facts"] = nullptr;
  if (member.current() != nullptr) object["facts"] = facts_json(*member.facts);
  return object;
}

json::object problem_json(const health::Problem& problem) {
  json::object object;
  object["check"] = problem.check;
  object["severity"] = problem.severity_name();
  object["node"] = node_json(problem.node);
  object["text"] = as_text(problem.text);
  object["advice"] = problem.advice;
  return object;
}

}  // namespace

std::string status_json(const health::View& view, const std::vector<health::Problem>& problems) {
  json::object object;
  object["state"] = !health::serves(view) ? "down" : problems.empty() ? "ok" : "degraded";
  object["summary"] = view.members.empty() ? "No node answers." : health::survival(view);
  object["spare_voters"] = health::spare_voters(view);
  object["cluster"] = fmt::format("{:016x}", view.cluster);
  object["seen_by"] = node_json(view.observer);
  json::array& found = object["problems"].emplace_array();
  for (const health::Problem& problem : problems) found.emplace_back(problem_json(problem));
  json::array& members = object["members"].emplace_array();
  for (const health::Member& member : view.members) members.emplace_back(member_json(member));
  return json::serialize(object) + "\n";
}

std::string slowlog_json(const std::vector<frontend::SlowLog::Entry>& entries) {
  json::array list;
  for (const frontend::SlowLog::Entry& entry : entries) {
    json::object object;
    object["id"] = entry.id;
    object["unix_seconds"] = entry.unix_seconds;
    object["total_us"] = entry.spent.total.count();
    object["execution_us"] = entry.spent.execution.count();
    object["waiting_us"] = entry.spent.waiting.count();
    object["disk_us"] = entry.spent.disk.count();
    object["quorum_us"] = entry.spent.quorum.count();
    object["applying_us"] = entry.spent.applying.count();
    object["client_address"] = as_text(entry.address);
    object["client_name"] = as_text(entry.client_name);
    json::array& words = object["command"].emplace_array();
    for (const std::string& word : entry.args) words.emplace_back(as_text(word));
    list.emplace_back(std::move(object));
  }
  return json::serialize(list) + "\n";
}

std::string log_line_json(std::string_view time, std::string_view level, NodeId node,
                          std::string_view message) {
  json::object object;
  object["time"] = time;
  object["level"] = level;
  object["node"] = node.value();
  object["message"] = as_text(message);
  return json::serialize(object) + "\n";
}

}  // namespace holdfast::server
