#include "cli/backup/backup_file.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <CLI/Error.hpp>
#include <iostream>
#include <utility>

#include "cli/settings/values.hpp"

namespace holdfast::cli {

using storage::StorageError;

BackupProgress::BackupProgress(std::string what)
    : what_(std::move(what)), is_terminal_(::isatty(STDERR_FILENO) != 0) {}

BackupProgress::~BackupProgress() {
  if (has_line_) std::cerr << "\n";
}

void BackupProgress::show_bytes(std::uint64_t done, std::uint64_t total) {
  if (total >> 20 != 0) show(fmt::format("{} of {} MiB", done >> 20, total >> 20));
}

void BackupProgress::show(const std::string& text) {
  if (!is_terminal_) return;
  has_line_ = true;
  std::cerr << "\r" + what_ + ": " + text;
}

std::expected<BackupSummary, StorageError> read_backup(storage::File& file, const std::string& path,
                                                       const PairVisitor& visit,
                                                       const ScriptVisitor& visit_script) {
  kv::StateReader reader;
  bool is_newer = false;
  auto header = storage::read_snapshot(file, path, [&](std::string_view chunk) {
    is_newer = is_newer || kv::is_from_newer_version(chunk);
    const auto contents = reader.read(chunk);
    if (const auto* runs = contents ? std::get_if<std::vector<kv::Run>>(&*contents) : nullptr) {
      for (const kv::Run& run : *runs) {
        for (const kv::Pair& pair : run.pairs) visit(run.database, pair);
      }
    }
    using Scripts = std::vector<kv::ScriptSource>;
    if (const auto* scripts = contents ? std::get_if<Scripts>(&*contents) : nullptr) {
      for (const kv::ScriptSource& script : *scripts) visit_script(script);
    }
    return contents.has_value();
  });
  if (is_newer) {
    return std::unexpected(StorageError(StorageError::Kind::kForeign,
                                        path + " was written by a newer version of Holdfast, which "
                                               "is needed to read it."));
  }
  if (!header) return std::unexpected(header.error());
  const auto size = file.size();
  if (!size) return std::unexpected(size.error());
  if (!reader.is_complete() || reader.header().applied_index != header->meta.last.index) {
    return std::unexpected(storage::incomplete_state(path));
  }
  return BackupSummary{std::move(*header), reader.header(), *size};
}

int report_bad_backup(const BackupError& error) {
  std::cerr << "holdfast: " << error.what() << "\n";
  return error.is_damage() ? kBackupDamaged : kBackupFailed;
}

int run_backup_command(const std::function<int()>& command) {
  try {
    return command();
  } catch (const BackupError& error) {
    return report_bad_backup(error);
  } catch (const BadValue& error) {
    throw CLI::ValidationError(error.what());
  }
}

}  // namespace holdfast::cli
