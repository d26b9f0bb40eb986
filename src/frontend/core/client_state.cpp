#include "frontend/core/client_state.hpp"

#include <fmt/format.h>

#include "base/address.hpp"

namespace holdfast::frontend {

std::size_t ClientState::memory() const {
  constexpr std::size_t kWatchBytes = 64;  // for its place in the map
  return transaction.bytes() + kWatchBytes * transaction.watches().size() + tracking.prefix_bytes;
}

bool is_of_this_machine(std::string_view address) {
  return address.starts_with('/') || Address::parse(address).value_or(Address{}).is_loopback();
}

std::string flags_of(const ClientState& client, const ConnectionLoad& load) {
  std::string flags;
  if (client.read_only) flags += 'r';
  if (client.closing) flags += 'c';
  if (client.transaction.is_open()) flags += 'x';
  if (client.is_monitor) flags += 'O';
  if (load.is_waiting) flags += 'b';
  if (load.subscriptions != Subscriptions::Counts()) flags += 'P';
  const TrackingMode& tracking = client.tracking;
  if (tracking.is_on) flags += 't';
  if (tracking.has_broken_redirect) flags += 'R';
  if (tracking.broadcasts) flags += 'B';
  if (client.address.starts_with('/')) flags += 'U';
  if (client.is_kept) flags += 'e';
  if (client.is_no_touch) flags += 'T';
  return flags.empty() ? "N" : flags;
}

std::string describe(const ClientState& client, const ConnectionLoad& load, Instant now) {
  std::string line = "id=" + std::to_string(client.id);
  const auto add = [&line](const char* name, const auto& value) {
    fmt::format_to(std::back_inserter(line), " {}={}", name, value);
  };
  const TrackingMode& tracking = client.tracking;
  add("addr", client.address);
  add("laddr", client.local_address);
  add("name", client.name);
  add("age", (now - client.connected_at) / std::chrono::seconds(1));
  add("idle", (now - client.last_received_at) / std::chrono::seconds(1));
  add("flags", flags_of(client, load));
  add("db", std::to_string(client.database));
  for (std::size_t kind = 0; const char* name : {"sub", "psub", "ssub"}) {
    add(name, std::to_string(load.subscriptions[kind++]));
  }
  add("multi",
      client.transaction.is_open() ? std::to_string(client.transaction.commands().size()) : "-1");
  add("watch", std::to_string(client.transaction.watches().size()));
  add("qbuf", std::to_string(load.query_bytes));
  add("omem", std::to_string(load.output_bytes));
  add("tot-mem", std::to_string(load.query_bytes + load.output_bytes));
  add("events", "r");
  add("cmd", client.last_command.empty() ? "NULL" : client.last_command);
  add("user", client.authenticated ? client.user : "(none)");
  add("redir", tracking.is_on ? std::to_string(tracking.redirect) : "-1");
  add("resp", client.protocol == resp::Protocol::kResp3 ? "3" : "2");
  add("lib-name", client.lib_name);
  add("lib-ver", client.lib_version);
  return line;
}

std::string describe_with_totals(const ClientState& client, const ConnectionLoad& load,
                                 Instant now) {
  const ConnectionTotals& totals = client.totals;
  return fmt::format("{} tot-net-in={} tot-net-out={} tot-cmds={}", describe(client, load, now),
                     totals.bytes_in, totals.bytes_out, totals.commands);
}

}  // namespace holdfast::frontend
