#include "storage/legacy_formats.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/integer.hpp"

namespace holdfast::storage::legacy {
namespace {

// Parses "1=HOST:PORT,2=HOST:PORT", or "none".
std::optional<raft::Membership> parse_members(std::string_view text, std::uint64_t cluster) {
  raft::Membership membership;
  if (text == "none") return membership;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(',', begin), text.size());
    const std::string_view member = text.substr(begin, end - begin);
    const std::size_t equals = member.find('=');
    const auto id = parse_unsigned<std::uint64_t>(member.substr(0, equals));
    if (equals == std::string_view::npos || !id) return std::nullopt;
    membership.members.push_back(
        {.id = NodeId(*id), .address = std::string(member.substr(equals + 1))});
    begin = end + 1;
  }
  return in_cluster(std::move(membership), cluster);
}

// Marks an entry so that the state machine executes it as the first release did; see
// kv/compat/first_release.hpp. The mark is a 1 in the payload's first byte. The first release
// always wrote a 2 there, so any other byte gives nullopt.
std::optional<Payload> as_first_release(const Payload& commands) {
  constexpr char kWritten = 2, kOfFirstRelease = 1;
  std::string bytes(commands.view());
  if (bytes.empty()) return commands;
  if (std::exchange(bytes.front(), kOfFirstRelease) != kWritten) return std::nullopt;
  return Payload(std::move(bytes));
}

}  // namespace

std::optional<IdentityFile> decode_old_identity(std::string_view fields) {
  const auto cluster = take_number(fields, "cluster");
  const auto node = take_number(fields, "node");
  const auto members = take_field(fields, "members");
  if (!cluster || !node || *node == 0 || !members || !fields.empty()) return std::nullopt;
  auto first_members = parse_members(*members, *cluster);
  if (!first_members) return std::nullopt;
  first_members->cluster = *cluster;
  return IdentityFile{.identity = {directory_of(*cluster, NodeId(*node)), NodeId(*node)},
                      .version = kOldFolderVersion,
                      .first_members = std::move(*first_members)};
}

std::optional<raft::Entry> convert_entry(Index index, raft::Entry entry,
                                         const IdentityFile& folder) {
  const raft::Membership& first = folder.first_members;
  switch (entry.kind) {
    case raft::EntryKind::kNoop:
      // In the current format, entry 1 is the initial membership. The first release kept that in
      // the identity file, and had a no-op as entry 1. Replacing the no-op is safe, because neither
      // kind of entry affects the state machine.
      //
      // A node that joined later does not know the initial members, so it keeps the no-op. It
      // learns all members from the entry that added it.
      if (index != Index(1) || first.members.empty()) return entry;
      return raft::Entry{entry.term, raft::EntryKind::kMembership, Payload(raft::encode(first))};
    case raft::EntryKind::kCommand: {
      auto commands = as_first_release(entry.payload);
      if (!commands) return std::nullopt;
      return raft::Entry{entry.term, entry.kind, std::move(*commands)};
    }
    case raft::EntryKind::kMembership: {
      const auto membership = decode_old_membership(entry.payload.view(), first.cluster);
      if (!membership) return std::nullopt;
      return raft::Entry{entry.term, entry.kind, Payload(raft::encode(*membership))};
    }
  }
  return std::nullopt;
}

}  // namespace holdfast::storage::legacy
