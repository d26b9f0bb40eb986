#include "tools/backup/file_kinds.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tools/bucket/bucket_disk.hpp"
#include "tools/import/input.hpp"

namespace holdfast::tools {
namespace {

constexpr std::size_t kTellingBytes = 4096;

bool is_plain_text(std::string_view head) {
  const auto is_printed = [](unsigned char c) {
    return c >= ' ' || c == '\t' || c == '\r' || c == '\n';
  };
  return head.contains('\n') && std::ranges::all_of(head, is_printed);
}

// Returns the rest of the message "FILE is ...", or an empty string if the file may be a backup.
std::string describe_other_file(std::string_view head) {
  if (importing::begins_like_backup(head)) return {};
  if (head.starts_with("REDIS0") || head.starts_with("VALKEY0"))
    return "an RDB file of Redis or Valkey, and no backup of Holdfast. Load it with `holdfast "
           "import`";
  if ((head.starts_with('*') && head.substr(0, 16).contains("\r\n$")) || head.starts_with("#TS:"))
    return "an export or an append-only file, and no backup. Load it with `holdfast import`";
  if (std::string what = importing::describe_container_or_part(head); !what.empty()) return what;
  if (is_plain_text(head))
    return "a text, and no backup. If it has Redis commands, load it with `holdfast import`";
  return {};
}

}  // namespace

void refuse_other_file(storage::File& file, const std::string& name) {
  const std::string what = describe_other_file(or_throw(file.read(0, kTellingBytes)));
  if (!what.empty()) throw Failure(name + " is " + what);
}

void refuse_other_than_folder(Environment& environment, const std::string& path,
                              const std::string& advice) {
  const bool is_in_bucket = bucket::is_url(path);
  if (!is_in_bucket && environment.disk().list(path)) return;
  const auto file = bucket::disk_for(environment, path).open(path, storage::OpenMode::kRead);
  const auto head = file ? (*file)->read(0, kTellingBytes) : std::unexpected(file.error());
  if (!head && is_in_bucket) throw Failure(path + " has no archive");
  if (!head) return;
  if (importing::begins_like_backup(*head))
    throw Failure(fmt::format("{} is a backup, and no archive or data folder. {}", path, advice));
  refuse_other_file(**file, path);
  throw Failure(path + " is a file. Name the folder of an archive, or a node's data folder");
}

}  // namespace holdfast::tools
