#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "storage/log/segment.hpp"

namespace holdfast::storage {

inline constexpr std::uint64_t kFolderVersion = 3;
inline constexpr std::size_t kIdentityBytesMax = 4 << 10;

// DIR/identity names the node that the data folder belongs to, and the folder's own id. The file is
// text, so that people can read it; docs/log-format.md has an example.
std::string encode(const Identity& identity);

// Why an identity file can't be used.
struct IdentityFlaw {
  std::optional<std::uint64_t> version;  // the file has this format version; nothing: it is damaged
};
std::expected<Identity, IdentityFlaw> decode_identity(std::string_view text);

}  // namespace holdfast::storage
