#include "storage/commit_file.hpp"

#include <fmt/format.h>

#include "storage/data_folder.hpp"

namespace holdfast::storage {
namespace {

std::string commit_file_path(const std::string& dir) {
  return fmt::format("{}/{}", dir, kCommitFileName);
}

std::string commit_file_text(const CommitFile& file) {
  std::string fields =
      fmt::format("directory {}\nindex {}\nterm {}\ncontradicted {:d}\n", file.directory,
                  file.committed.index.value(), file.committed.term.value(), file.is_contradicted);
  if (file.stored) fields += fmt::format("stored {}\n", file.stored.value());
  return fields + checksum_line(fields);
}

}  // namespace

IoResult<void> write_commit_file(Disk& disk, const std::string& dir, const CommitFile& file) {
  return create_durably(disk, commit_file_path(dir), commit_file_text(file));
}

std::optional<CommitFile> read_commit_file(Disk& disk, const std::string& dir) {
  constexpr std::size_t kBytesMax = 1024;
  const auto opened = disk.open(commit_file_path(dir), OpenMode::kRead);
  if (!opened) return std::nullopt;
  const std::string text = (*opened)->read(0, kBytesMax).value_or("");
  std::string_view rest = text;
  const auto number = [&](std::string_view name) { return take_number(rest, name).value_or(0); };
  const CommitFile file{.directory = number("directory"),
                        .committed = {Index(number("index")), Term(number("term"))},
                        .is_contradicted = number("contradicted") != 0,
                        .stored = Index(number("stored"))};
  if (text != commit_file_text(file)) return std::nullopt;
  return file;
}

std::string find_lost_writes(Disk& disk, const std::string& dir) {
  std::string found;
  std::uint64_t newest = 0;
  for (const std::string& name : disk.list(dir).value_or(std::vector<std::string>())) {
    const std::uint64_t number = parse_damaged_name(name).value_or(0);
    if (number <= newest) continue;
    const std::string path = fmt::format("{}/{}", dir, name);
    if (!read_commit_file(disk, path).value_or(CommitFile()).is_contradicted) continue;
    newest = number;
    found = path;
  }
  return found;
}

}  // namespace holdfast::storage
