#include "tools/import/export_form.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/checksum.hpp"
#include "kv/request/command_table.hpp"
#include "tools/import/filters.hpp"
#include "tools/import/users.hpp"

namespace holdfast::tools::importing {

KeyPart KeyParts::read(Args args) {
  using enum KeyPart::Kind;
  const kv::Call call = kv::parse_call(args);
  const std::string_view name = call.is_valid() && !call.once ? call.row->name : "";
  KeyPart part{.name = name};
  if (kv::same_word(args[0], "select") || is_about_scripts(name) || name == "ft.create" ||
      name == "ft.aliasadd") {
    part.kind = kNoKey;
  } else if (name == "import|restore") {
    if (args.size() % kWordsOfRestoredKey == 0) part.kind = kBatch;
  } else if (!name.empty()) {
    part.key_at = only_key_of(call);
  }
  if (part.key_at > 0 && !part.deletes() && key_ == args[part.key_at]) {
    part.kind = kFurther;
  } else if (part.key_at > 0 && (part.deletes() || name == "restore")) {
    part.kind = kFirst;
    key_ = args[part.key_at];
  } else {
    if (name == "set") part.kind = kString;
    key_.reset();
  }
  return part;
}

bool ExportBounds::take_mark(Args args) {
  if (args.size() != 2 || args[0] != "ECHO") return false;
  if (args[1] != kExportBegins && args[1] != kExportEnds) return false;
  if (args[1] == kExportBegins && is_open_)
    throw Failure("an export is cut off, and another one follows it");
  is_open_ = args[1] == kExportBegins;
  return true;
}

void ExportBounds::require_end() const {
  if (is_open_) throw TruncatedInput("the export is cut off: its last command is missing");
}

void require_part_of_export(const Place& place, Args args, const KeyPart& part) {
  if (part.kind != KeyPart::Kind::kForeign) return;
  throw Failure(place.text() + ": " + name_unknown_command(args[0]) +
                " does not rebuild a key as an export does. Only --overwrite executes such a "
                "command within an export, and --only-missing takes none");
}

bool UnmarkedExport::fits(const KeyPart& part, Args args) const {
  using enum KeyPart::Kind;
  constexpr auto kBuilders = std::to_array<std::string_view>(
      {"RPUSH", "SADD", "ZADD", "HSET", "HPEXPIREAT", "XADD", "XSETID", "XGROUP", "XCLAIM", "XDEL",
       "XTRIM", "JSON.SET", "BF.LOADCHUNK", "RESTORE", "PEXPIREAT", "PERSIST"});
  if (part.kind == kFurther) return std::ranges::count(kBuilders, args[0]) > 0;
  if (awaits_value_) return false;
  if (part.kind == kString) return args.size() == 3 || (args.size() == 5 && args[3] == "PXAT");
  if (part.kind == kFirst) return part.name != "unlink";
  if (part.kind != kNoKey) return false;
  if (!part.name.empty()) return !is_about_scripts(part.name) || part.name.ends_with("|load");
  // This is SELECT. An append-only file usually begins with SELECT 0, and an export never does.
  return args.size() == 2 && !(is_first_ && args[1] == "0");
}

void UnmarkedExport::add(Args args) {
  using enum KeyPart::Kind;
  if (!is_possible_) return;
  const KeyPart part = parts_.read(args);
  is_possible_ = fits(part, args);
  if (!is_possible_) return;
  is_first_ = false;
  awaits_value_ = part.deletes();
  if (part.kind == kNoKey && part.name.empty()) database_ = database_named(args[1]).value_or(0);
  if (part.kind == kString || part.kind == kFirst)
    hashes_.push_back(checksum(args[part.key_at], database_));
}

bool UnmarkedExport::is_whole_file() {
  std::vector<std::uint64_t> hashes = std::exchange(hashes_, {});
  if (!is_possible_ || awaits_value_ || hashes.empty()) return false;
  std::ranges::sort(hashes);
  return std::ranges::adjacent_find(hashes) == hashes.end();
}

}  // namespace holdfast::tools::importing
