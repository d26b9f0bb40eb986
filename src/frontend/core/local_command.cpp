#include "frontend/core/local_command.hpp"

#include <algorithm>
#include <string>

#include "frontend/core/text.hpp"

namespace holdfast::frontend {

namespace {

// In bytes. No command has a longer name, so a longer argument is refused before it is copied.
constexpr std::size_t kNameMax = 64;

using LocalTable = std::span<const LocalCommand>;

const LocalCommand* find_exact(LocalTable rows, const std::string& name) {
  const auto by_name = [](const LocalCommand& row) { return row.spec.name; };
  const auto at = std::ranges::lower_bound(rows, std::string_view(name), {}, by_name);
  return at != rows.end() && at->spec.name == name ? &*at : nullptr;
}

const LocalCommand* find_in(LocalTable rows, std::string_view name) {
  if (name.size() > kNameMax || name.find('|') != std::string_view::npos) return nullptr;
  return find_exact(rows, lower(name));
}

void find_local_rows(LocalTable rows, ClientCall& call) {
  call.first = call.local = find_in(rows, call.args[0]);
  const bool is_container =
      call.first != nullptr && call.first->kind == LocalCommand::Kind::kContainer;
  if (!is_container || call.args.size() < 2) return;
  const bool is_too_long = call.args[1].size() > kNameMax;
  call.local =
      is_too_long ? nullptr : find_exact(rows, lower(call.args[0]) + "|" + lower(call.args[1]));
}

}  // namespace

const LocalCommand* find_local(std::string_view name) {
  return find_in(local_commands(), name);
}

Specs all_specs() {
  Specs specs;
  for (const kv::Command& row : kv::all_commands()) specs.push_back(&row);
  for (const LocalCommand& row : local_commands()) specs.push_back(&row.spec);
  std::ranges::sort(specs, {}, &kv::Command::name);
  return specs;
}

Specs specs_at(const NodeServices& services) {
  if (!services.is_sentinel()) return all_specs();
  Specs specs;
  for (const LocalCommand& row : sentinel_commands()) specs.push_back(&row.spec);
  return specs;
}

Specs top_specs(Specs specs) {
  std::erase_if(specs, [](const kv::Command* spec) { return spec->is_subcommand(); });
  return specs;
}

Specs subcommands(const kv::Command& container, Specs specs) {
  const std::string prefix = std::string(container.name) + "|";
  std::erase_if(specs, [&](const auto* spec) { return !spec->name.starts_with(prefix); });
  return specs;
}

const kv::Command* find_spec(std::string_view name, const Specs& specs) {
  const auto at = std::ranges::lower_bound(specs, lower(name), {}, &kv::Command::name);
  return at != specs.end() && same_word((*at)->name, name) ? *at : nullptr;
}

ClientCall resolve(kv::Args words) {
  ClientCall call{kv::parse_call(words)};
  if (call.row == nullptr) find_local_rows(local_commands(), call);
  return call;
}

ClientCall resolve_at_sentinel(kv::Args words) {
  ClientCall call{{.words = words, .args = words}};
  find_local_rows(sentinel_commands(), call);
  return call;
}

std::vector<NodeId> peers_to_ask(const NodeServices& services, bool in_all_shards) {
  std::vector<NodeId> peers;
  const replica::Status status = services.replica.status();
  for (const raft::Member& member : status.membership.members) {
    if (member.id != status.id && services.cluster.state_of(member.id).is_up)
      peers.push_back(member.id);
  }
  if (!in_all_shards) return peers;
  // A removed shard forwards its clients' requests until it is stopped.
  const kv::ShardState& shards = services.machine.shards();
  for (const kv::ShardGroups* groups : {&shards.groups, &shards.removed}) {
    for (const auto& [shard, group] : *groups) {
      if (shard == shards.own) continue;
      const ShardStatus other = services.cluster.shard_status(shard);
      for (const NodeId node : other.up) peers.push_back(far_node(shard, node));
    }
  }
  return peers;
}

kv::Reply answer_peer(kv::Args words, const Settings& settings, NodeServices& services,
                      Instant now) {
  if (!words.empty() && words[0] == Cursors::kRequest)
    return services.shared.cursors.answer(now, words);
  const LocalCommand* command = resolve(words).local;
  const bool can_run = command != nullptr && command->run != nullptr &&
                       command->spec.has(kv::flag::kAdmin) && command->spec.accepts(words.size());
  if (!can_run) return kv::unknown_command(words);
  ClientState client;
  client.is_peer = true;
  const ConnectionLoad load;
  LocalCall call{words, client, load, settings, services, now};
  return command->run(call);
}

}  // namespace holdfast::frontend
