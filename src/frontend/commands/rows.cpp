#include "frontend/commands/rows.hpp"

#include <algorithm>

#include "base/integer.hpp"
#include "frontend/core/text.hpp"

namespace holdfast::frontend {

namespace {

// Fills in the columns that follow from the file and from other columns, and adds the rows.
std::vector<LocalCommand> sorted_with(std::vector<LocalCommand> all,
                                      std::initializer_list<LocalRows> files) {
  for (const LocalRows& rows : files) {
    for (LocalCommand row : rows.rows) {
      if (row.spec.group == nullptr) row.spec.group = &rows.group;
      row.spec.flags |= flag::kLocal | row.spec.group->flags;
      if (row.kind == Kind::kBeforeAuth) row.spec.flags |= flag::kNoAuth;
      if (row.kind == Kind::kSubscribe) row.spec.flags |= flag::kForSubscribers;
      all.push_back(row);
    }
  }
  std::ranges::sort(all, {}, [](const LocalCommand& command) { return command.spec.name; });
  return all;
}

}  // namespace

std::span<const LocalCommand> local_commands() {
  static const std::vector<LocalCommand> kSorted = sorted_with(
      {}, {kAclRows, kClientRows, kClusterRows, kCommandRows, kConfigRows, kHelloRows, kInfoRows,
           kMemberRows, kPubsubRows, kRaftRows, kSearchConfigRows, kServerRows, kShardAdminRows,
           kSlowlogRows, kTrackingRows, kTransactionRows});
  return kSorted;
}

std::span<const LocalCommand> sentinel_commands() {
  static const std::vector<LocalCommand> kSorted = [] {
    std::vector<LocalCommand> shared;
    std::ranges::copy_if(local_commands(), std::back_inserter(shared),
                         &LocalCommand::is_at_sentinel);
    return sorted_with(std::move(shared), {kSentinelRows});
  }();
  return kSorted;
}

Reply do_help(LocalCall& call) {
  const kv::Command& container = resolve_at(call.services, call.args).first->spec;
  Reply::Array lines;
  lines.push_back(Reply::status(shown_name(container.name) +
                                " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"));
  for (const kv::Command* spec : subcommands(container, specs_at(call.services))) {
    const std::string syntax(spec->syntax);
    lines.push_back(Reply::status(shown_name(spec->name.substr(container.name.size() + 1)) +
                                  (syntax.empty() ? "" : " " + syntax)));
    lines.push_back(Reply::status("    " + std::string(spec->summary)));
  }
  return Reply::array(std::move(lines));
}

std::optional<NodeId> parse_node(std::string_view text) {
  const auto id = parse_integer(text);
  if (!id || *id <= 0 || *id > kNodeIdMax) return std::nullopt;
  return NodeId(static_cast<std::uint64_t>(*id));
}

std::optional<Reply> refuse_client_name(std::string_view what, std::string_view name) {
  constexpr std::size_t kBytesMax = 1024;  // CLIENT LIST has the names of all clients
  const std::string start = "ERR " + std::string(what);
  if (!is_plain_name(name)) {
    return Reply::error(start + " cannot contain spaces, newlines or special characters.");
  }
  if (name.size() <= kBytesMax) return std::nullopt;
  return Reply::error(start + " can have at most " + std::to_string(kBytesMax) + " bytes");
}

}  // namespace holdfast::frontend
