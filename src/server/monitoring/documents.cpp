#include "server/monitoring/documents.hpp"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include "health/refusals.hpp"
#include "health/text.hpp"
#include "node/clients/http_login.hpp"
#include "server/monitoring/history.hpp"
#include "server/monitoring/key_report.hpp"

namespace holdfast::server {

namespace {

namespace json = boost::json;
using health::as_text;

json::value node_json(NodeId node) {
  return node ? json::value(node.value()) : json::value(nullptr);
}

// Converts a field of the facts.
struct FieldJson {
  static json::value of(const std::integral auto& number) { return number; }
  static json::value of(NodeId node) { return node_json(node); }
  static json::value of(const std::string& text) { return json::string(as_text(text)); }
  static json::value of(const health::Drift& drift) { return of(drift.text); }
  static json::value of(const auto& row) { return fields_of(row); }
  template <class T>
  static json::value of(const std::vector<T>& all) {
    json::array list;
    for (const T& one : all) list.push_back(of(one));
    return list;
  }
  template <class T>
  static json::value of(const std::map<std::string, T>& all) {
    json::object object;
    for (const auto& [name, value] : all) object[as_text(name)] = of(value);
    return object;
  }
  static json::object fields_of(const auto& facts) {
    json::object object;
    for_each_field(facts, [&](const char* name, const auto& field) { object[name] = of(field); });
    return object;
  }
};

json::object room_json(const health::DataRoom& room, bool is_full) {
  return {{"used_bytes", room.used_bytes}, {"limit_bytes", room.limit_bytes}, {"full", is_full}};
}

json::object facts_json(health::Facts facts) {
  // Between nodes, lost files also count as a full disk, but operators must see the true cause.
  if (!facts.disk.lost_files.empty()) facts.disk.is_full = false;
  json::object object = FieldJson::fields_of(facts);
  object.erase("figures");
  object["room_in_memory"] = room_json(facts.room_in_memory(), health::is_memory_full(facts));
  object["room_on_disk"] = room_json(facts.room_on_disk(), health::is_disk_room_full(facts));
  for (const auto& [name, number] : facts.figures) object[as_text(name)] = number;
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
  object["advice"] = as_text(problem.advice);
  object["shard"] = nullptr;
  if (problem.shard != 0) object["shard"] = problem.shard;
  return object;
}

json::object shard_json(const health::ShardHealth& shard) {
  json::object object;
  object["shard"] = shard.shard;
  object["state"] = health::Verdict{.serves = shard.serves, .problems = shard.problems}.state();
  object["summary"] = as_text(shard.summary);
  object["spare_voters"] = shard.spare_voters;
  object["keys"] = shard.keys;
  object["data_bytes"] = shard.data_bytes;
  object["page_url"] = as_text(shard.page_url);
  json::array& nodes = object["nodes"].emplace_array();
  for (const health::ShardHealth::Node& node : shard.nodes) {
    json::object& shown = nodes.emplace_back(nullptr).emplace_object();
    shown["id"] = node_json(node.id);
    shown["address"] = as_text(node.address);
    shown["up"] = node.is_up;
  }
  return object;
}

json::array prefixes_json(const std::vector<KeyReport::Prefix>& prefixes) {
  json::array list;
  for (const KeyReport::Prefix& prefix : prefixes) {
    json::object& object = list.emplace_back(nullptr).emplace_object();
    object["database"] = prefix.database;
    object["prefix"] = as_text(prefix.text);
    object["keys"] = prefix.amount.keys;
    object["bytes"] = prefix.amount.bytes;
    if (!prefix.parts.empty()) object["parts"] = prefixes_json(prefix.parts);
  }
  return list;
}

json::array ranking_json(const std::vector<KeyReport::Key>& keys) {
  json::array list;
  for (const KeyReport::Key& key : keys) {
    json::object& object = list.emplace_back(nullptr).emplace_object();
    object["database"] = key.database;
    object["key"] = as_text(key.name);
    object["type"] = key.type;
    object["bytes"] = key.bytes;
    if (key.length) object["length"] = *key.length;
    if (key.is_cold) object["cold"] = true;
    if (!key.group_count) continue;
    object["group_count"] = *key.group_count;
    json::array& groups = object["groups"].emplace_array();
    for (const KeyReport::Group& group : key.groups) {
      json::object& shown = groups.emplace_back(nullptr).emplace_object();
      shown["name"] = as_text(group.name);
      shown["lag"] = group.lag;
      shown["pending"] = group.pending;
      shown["consumers"] = group.consumers;
    }
  }
  return list;
}

}  // namespace

std::string status_json(const health::View& view, const health::Verdict& verdict) {
  json::object object;
  object["state"] = verdict.state();
  object["summary"] = as_text(verdict.summary);
  object["spare_voters"] = verdict.spare_voters;
  object["cluster"] = fmt::format("{:016x}", view.cluster);
  object["seen_by"] = node_json(view.observer);
  json::array& found = object["problems"].emplace_array();
  for (const health::Problem& problem : verdict.problems) found.emplace_back(problem_json(problem));
  json::array& members = object["members"].emplace_array();
  for (const health::Member& member : view.members) members.emplace_back(member_json(member));
  json::array& shards = object["shards"].emplace_array();
  for (const health::ShardHealth& shard : verdict.shards) shards.emplace_back(shard_json(shard));
  return json::serialize(object) + "\n";
}

std::string login_json(const node::HttpLogin& login, std::string_view advice) {
  json::object object;
  object["user"] = nullptr;
  if (login.user) object["user"] = as_text(login.name);
  object["certified"] = login.is_certified;
  object["has_passwords"] = login.has_passwords;
  object["advice"] = advice;
  return json::serialize(object) + "\n";
}

std::string slowlog_json(const std::vector<frontend::SlowLog::Entry>& entries,
                         const kv::User& user) {
  const frontend::ReadableKeys readable(user);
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
    for (const std::string& word : entry.words.shown_to(readable))
      words.emplace_back(as_text(word));
    list.emplace_back(std::move(object));
  }
  return json::serialize(list) + "\n";
}

// Writes each point as an array of numbers, and the field names only once. This keeps the JSON
// small, although there are thousands of points.
std::string history_json(const History& history, Instant now) {
  json::object object;
  object["columns"] =
      json::array{"age_ms", "reads_per_second", "writes_per_second", "read_p99_us", "write_p99_us"};
  json::array& points = object["points"].emplace_array();
  for (const History::Point& point : history.points()) {
    points.push_back({(now - point.at) / std::chrono::milliseconds(1), point.reads_per_second,
                      point.writes_per_second, point.read_p99_us, point.write_p99_us});
  }
  return json::serialize(object) + "\n";
}

std::string events_json(const History& history, Instant now) {
  json::array list;
  for (auto event = history.events().rbegin(); event != history.events().rend(); ++event) {
    json::object& object = list.emplace_back(nullptr).emplace_object();
    object["unix_ms"] = event->unix_ms;
    object["age_ms"] = (now - event->at) / std::chrono::milliseconds(1);
    object["kind"] = event->kind;
    object["fault"] = event->is_fault;
    object["text"] = as_text(event->text);
  }
  return json::serialize(list) + "\n";
}

std::string keys_json(const KeyReport& report) {
  json::object object;
  object["share"] = report.share;
  object["age_ms"] = report.age / std::chrono::milliseconds(1);
  object["restricted"] = report.is_restricted;
  object["prefixes"] = prefixes_json(report.prefixes.largest);
  object["other_keys"] = report.prefixes.others.keys;
  object["other_bytes"] = report.prefixes.others.bytes;
  object["largest"] = ranking_json(report.largest);
  object["lists"] = ranking_json(report.lists);
  object["streams"] = ranking_json(report.streams);
  return json::serialize(object) + "\n";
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
