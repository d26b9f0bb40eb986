#include "cli/catching_up.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>

namespace holdfast::cli {

namespace {

constexpr auto kPause = std::chrono::seconds(1);
constexpr double kBytesPerMegabyte = 1 << 20;

}  // namespace

void CatchingUp::update(const Address& leader) {
  const auto now = std::chrono::steady_clock::now();
  if (now < next_update_) return;
  next_update_ = now + kPause;
  const auto members = client::ask_members(leader, access_);
  if (!members) return;
  const auto is_node = [this](const auto& member) { return member.number("id") == node_; };
  const auto member = std::ranges::find_if(*members, is_node);
  std::string line = member == members->end() ? "waiting until it has joined: start it with --join"
                                              : describe(*member);
  if (line == last_line_) return;
  std::cerr << "node " << node_ << ": " << line << std::endl;
  last_line_ = std::move(line);
}

std::string CatchingUp::describe(const client::NodeStatus& member) const {
  if (member.number("connected") == 0) {
    return "waiting: the leader can't reach it at " + member.text("address");
  }
  if (const std::string snapshot = describe_snapshot(member); !snapshot.empty()) return snapshot;
  const std::uint64_t has = member.number("match");
  return fmt::format("{}, has {} of {} log entries", member.text("standing"), has,
                     member.maybe_number("last_index").value_or(has + member.number("lag")));
}

std::string CatchingUp::describe_snapshot(const client::NodeStatus& member) const {
  const auto address = Address::parse(member.text("client_address"));
  if (!address || member.number("lag") == 0) return {};
  const auto status = client::ask_status(*address, access_);
  if (!status || status->number("snapshot_total") == 0) return {};
  return fmt::format("{}, has received {:.1f} of {:.1f} MiB of a snapshot", member.text("standing"),
                     static_cast<double>(status->number("snapshot_received")) / kBytesPerMegabyte,
                     static_cast<double>(status->number("snapshot_total")) / kBytesPerMegabyte);
}

}  // namespace holdfast::cli
