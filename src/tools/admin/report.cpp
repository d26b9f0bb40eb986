// The part of `holdfast doctor --report` that describes each member.

#include <fmt/format.h>

#include "health/text.hpp"
#include "tools/admin/visit.hpp"

namespace holdfast::tools {

namespace {

// Whether the field may hold a secret, and must be kept out of the report. This is only a
// precaution, because nodes don't reveal secrets in the first place.
bool is_private_field(std::string_view name) {
  return name.contains("pass") || name.contains("secret") || name.ends_with("auth");
}

std::string field_lines(const Fields& fields) {
  std::string text;
  for (const auto& [name, value] : fields.fields) {
    if (!is_private_field(name)) text += health::as_text(name + ": " + text_in(value)) + "\n";
  }
  return text;
}

std::string pair_lines(const resp::Value& reply) {
  return field_lines(Fields::of_pairs(reply));
}

std::string info_lines(const resp::Value& reply) {
  return field_lines(Fields::of_info(reply));
}

std::string member_lines(const resp::Value& reply) {
  std::string text;
  for (const Fields& member : Fields::of_rows(reply))
    text += (text.empty() ? "" : "\n") + field_lines(member);
  return text;
}

// A SLOWLOG entry is [id, time, microseconds, arguments]. Only the command's name is printed,
// because the arguments may be private.
std::string slow_command_lines(const resp::Value& reply) {
  std::string text;
  for (const resp::Value& entry : items_in(reply)) {
    const auto& parts = items_in(entry);
    if (parts.size() < 4 || items_in(parts[3]).empty()) continue;
    text += fmt::format("at {}: {} took {} us\n", text_in(parts[1]),
                        health::as_text(text_in(items_in(parts[3])[0])), text_in(parts[2]));
  }
  return text;
}

// Returns one node's section of the report. It omits INFO errorstats, because a script may put
// private data into its errors.
std::string describe_node(Link& link) {
  struct Part {
    std::string_view title;
    Words question;
    std::string (*lines)(const resp::Value&);
  };
  const std::vector<Part> parts{
      {"RAFT STATUS", {"RAFT", "STATUS"}, pair_lines},
      {"RAFT MEMBERS", {"RAFT", "MEMBERS"}, member_lines},
      {"CONFIG GET", {"CONFIG", "GET", "*"}, pair_lines},
      {"INFO",
       {"INFO", "server", "tls", "clients", "memory", "persistence", "stats", "replication", "cpu",
        "commandstats", "latencystats", "keyspace", "raft"},
       info_lines},
      {"SLOWLOG GET", {"SLOWLOG", "GET", "32"}, slow_command_lines},
      {"SLOWLOG GET WAITING", {"SLOWLOG", "GET", "32", "WAITING"}, slow_command_lines}};
  std::string text;
  for (const Part& part : parts) {
    const resp::Value reply = link.call(part.question, kDoctorPatience);
    const std::string* error = error_in(reply);
    text += fmt::format("\n### {}\n\n{}", part.title,
                        error != nullptr ? health::as_text(*error) + "\n" : part.lines(reply));
  }
  return text;
}

}  // namespace

// The user's endpoints are asked first, because a member's advertised address may itself be wrong.
std::string describe_members(Environment& environment, const Endpoints& endpoints,
                             const health::View& view) {
  Cluster cluster(environment, endpoints);
  cluster.accept_shards();
  if (view.cluster != 0) cluster.group().pin(view.cluster);
  for (const health::Member& member : view.members) {
    const auto address = dialed_address(member.address, endpoints);
    if (address && member.is_up)
      cluster.group().learn_member(member.id.value(), address->to_string());
  }
  std::string text;
  for (const Address& address : cluster.group().addresses()) {
    text += "\n## The node at " + health::as_text(address.to_string()) + "\n";
    try {
      Link link = cluster.open(address, false).link;
      text += describe_node(link);
    } catch (const Failure& failure) {
      text += "\nIt can't be asked: " + health::as_text(failure.cause_at(address)) + "\n";
    }
  }
  return text;
}

}  // namespace holdfast::tools
