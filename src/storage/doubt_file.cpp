#include "storage/doubt_file.hpp"

#include <fmt/format.h>

#include "storage/identity_file.hpp"

namespace holdfast::storage {
namespace {

std::string doubt_file_path(const std::string& dir) {
  return fmt::format("{}/{}", dir, kDoubtFileName);
}

std::string doubt_file_text(const Doubt& doubt) {
  std::string fields = fmt::format("since {}\ndigest {}\ncopy {:d}\n", doubt.since.value(),
                                   doubt.digest, doubt.is_copy);
  for (const NodeId node : doubt.opponents) fields += fmt::format("node {}\n", node.value());
  return fields + checksum_line(fields);
}

}  // namespace

IoResult<void> write_doubt_file(Disk& disk, const std::string& dir,
                                const std::optional<Doubt>& doubt) {
  if (!doubt) return disk.remove_durably(doubt_file_path(dir));
  return create_durably(disk, doubt_file_path(dir), doubt_file_text(*doubt));
}

std::optional<Doubt> read_doubt_file(Disk& disk, const std::string& dir) {
  constexpr std::size_t kBytesMax = 4096;
  const auto opened = disk.open(doubt_file_path(dir), OpenMode::kRead);
  if (!opened) return std::nullopt;
  const std::string text = (*opened)->read(0, kBytesMax).value_or("");
  std::string_view rest = text;
  const auto number = [&](std::string_view name) { return take_number(rest, name).value_or(0); };
  Doubt doubt{
      .since = Index(number("since")), .digest = number("digest"), .is_copy = number("copy") != 0};
  while (rest.starts_with("node ")) {
    const auto node = take_number(rest, "node");
    if (!node) return std::nullopt;
    doubt.opponents.insert(NodeId(*node));
  }
  if (text != doubt_file_text(doubt)) return std::nullopt;
  return doubt;
}

}  // namespace holdfast::storage
