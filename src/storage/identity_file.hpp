#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "storage/log/segment.hpp"

namespace holdfast::storage {

inline constexpr std::uint64_t kFolderVersion = 3;
// A folder that was converted from the first release. It has the layout of kFolderVersion, but may
// contain snapshots and entries that releases without the conversion can't read.
inline constexpr std::uint64_t kConvertedFolderVersion = 4;
inline constexpr std::size_t kIdentityBytesMax = 64 << 10;

// DIR/identity names the node that the data folder belongs to, and the folder's own id. The file is
// text, so that people can read it; docs/internals/log-format.md has an example.
struct IdentityFile {
  Identity identity;
  std::uint64_t version = kFolderVersion;
  // Only a folder of the first release has this: the id of its cluster, and the voters with which
  // the cluster began. There are none if the node joined later.
  raft::Membership first_members = {};
};

std::string identity_path(const std::string& dir);

std::string encode(const Identity& identity, std::uint64_t version = kFolderVersion);

// Why an identity file can't be used.
struct IdentityFlaw {
  std::optional<std::uint64_t> version;  // the file has this format version; nothing: it is damaged
};
std::expected<IdentityFile, IdentityFlaw> decode_identity(std::string_view text);

// Returns the last line of a text file with these fields.
std::string checksum_line(std::string_view fields);
// These remove the line "NAME VALUE" from the front of `text` and return VALUE.
std::optional<std::string_view> take_field(std::string_view& text, std::string_view name);
std::optional<std::uint64_t> take_number(std::string_view& text, std::string_view name);

}  // namespace holdfast::storage
