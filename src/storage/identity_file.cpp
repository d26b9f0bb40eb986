#include "storage/identity_file.hpp"

#include "base/checksum.hpp"
#include "base/integer.hpp"
#include "storage/legacy_formats.hpp"

namespace holdfast::storage {
namespace {

constexpr std::string_view kTitle = "holdfast data folder\n";

std::string first_lines(std::uint64_t version) {
  return std::string(kTitle) + "version " + std::to_string(version) + "\n";
}

// `rest` are the lines after the version. Returns them without the checksum, if that is correct.
std::optional<std::string_view> checked_fields(std::uint64_t version, std::string_view rest) {
  const std::string_view fields = rest.substr(0, rest.rfind("checksum "));
  const std::string expected = checksum_line(first_lines(version) + std::string(fields));
  return rest.substr(fields.size()) == expected ? std::optional(fields) : std::nullopt;
}

// A newer version may have another kind of checksum. So its number is believed, unless the checksum
// shows that the file had a known version.
bool had_known_version(std::string_view rest) {
  for (auto known = legacy::kOldFolderVersion; known <= kConvertedFolderVersion; ++known) {
    if (checked_fields(known, rest)) return true;
  }
  return false;
}

std::optional<IdentityFile> decode_fields(std::uint64_t version, std::string_view fields) {
  if (version == legacy::kOldFolderVersion) return legacy::decode_old_identity(fields);
  const auto directory = take_number(fields, "directory");
  const auto node = take_number(fields, "node");
  if (directory.value_or(0) == 0 || node.value_or(0) == 0 || !fields.empty()) return std::nullopt;
  return IdentityFile{{*directory, NodeId(*node)}, version};
}

}  // namespace

std::optional<std::string_view> take_field(std::string_view& text, std::string_view name) {
  const auto end = text.find('\n');
  if (end == std::string_view::npos || !text.starts_with(name)) return {};
  const auto value = text.substr(name.size(), end - name.size());
  if (!value.starts_with(' ')) return {};
  text.remove_prefix(end + 1);
  return value.substr(1);
}

std::optional<std::uint64_t> take_number(std::string_view& text, std::string_view name) {
  const auto value = take_field(text, name);
  return value ? parse_unsigned<std::uint64_t>(*value) : std::nullopt;
}

std::string checksum_line(std::string_view fields) {
  return "checksum " + std::to_string(checksum(fields)) + "\n";
}

std::string identity_path(const std::string& dir) {
  return dir + "/identity";
}

std::string encode(const Identity& identity, std::uint64_t version) {
  const std::string fields = first_lines(version) + "directory " +
                             std::to_string(identity.directory) + "\nnode " +
                             std::to_string(identity.node.value()) + "\n";
  return fields + checksum_line(fields);
}

std::expected<IdentityFile, IdentityFlaw> decode_identity(std::string_view text) {
  const auto damaged = std::unexpected(IdentityFlaw{});
  if (!text.starts_with(kTitle)) return damaged;
  auto rest = text.substr(kTitle.size());
  const auto version = take_number(rest, "version");
  if (!version) return damaged;
  if (*version < legacy::kOldFolderVersion || *version > kConvertedFolderVersion) {
    return had_known_version(rest) ? damaged : std::unexpected(IdentityFlaw{*version});
  }
  const auto fields = checked_fields(*version, rest);
  auto file = fields ? decode_fields(*version, *fields) : std::nullopt;
  if (!file) return damaged;
  return std::move(*file);
}

}  // namespace holdfast::storage
