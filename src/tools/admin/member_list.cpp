#include <fmt/format.h>

#include <array>
#include <boost/json.hpp>

#include "tools/admin/admin.hpp"

namespace holdfast::tools {

namespace {

std::string or_dash(const std::string& text) {
  return text.empty() ? "-" : text;
}

std::string number_or_dash(const Fields& member, const std::string& name) {
  const auto number = member.maybe_number(name);
  return number ? std::to_string(*number) : "-";
}

void print_table(Environment& environment, const std::vector<Fields>& members) {
  constexpr auto kLine = "{:>5}  {:<14} {:<8} {:<22} {:<22} {:>10} {:>8}  {}\n";
  environment.print(fmt::format(kLine, "ID", "STANDING", "ROLE", "PEERS", "CLIENTS", "MATCH", "LAG",
                                "CONNECTED"));
  for (const Fields& member : members) {
    environment.print(
        fmt::format(kLine, member.number("id"), member.text("standing"),
                    member.number("leader") != 0 ? "leader" : "-", or_dash(member.text("address")),
                    or_dash(member.text("client_address")), number_or_dash(member, "match"),
                    number_or_dash(member, "lag"), member.number("connected") != 0 ? "yes" : "no"));
  }
}

void print_json(Environment& environment, const std::vector<Fields>& members) {
  constexpr std::array kTexts{"address", "client_address", "standing"};
  constexpr std::array kNumbers{"id", "replaces", "leader", "connected"};
  boost::json::array rows;
  for (const Fields& member : members) {
    boost::json::object row;
    for (const char* name : kNumbers) row[name] = member.number(name);
    for (const char* name : kTexts) row[name] = member.text(name);
    for (const char* name : {"match", "lag"}) {
      const auto number = member.maybe_number(name);
      row[name] = number ? boost::json::value(*number) : boost::json::value(nullptr);
    }
    rows.push_back(std::move(row));
  }
  environment.print(boost::json::serialize(rows) + "\n");
}

}  // namespace

int list_members(Environment& environment, Cluster& cluster, bool json, Duration timeout) {
  const auto list = [&](Attempts attempts) {
    const auto members = Fields::of_rows(cluster.demand({"RAFT", "MEMBERS"}, attempts));
    json ? print_json(environment, members) : print_table(environment, members);
  };
  try {
    list({Choice::kLeader, timeout});
    return 0;
  } catch (const LinkLost& lost) {
    environment.notice(std::string("no leader was found: ") + lost.what());
  }
  list({Choice::kAny, {}});
  return 1;
}

}  // namespace holdfast::tools
