#include "tools/backup/archive_printer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <map>

#include "kv/machine/transaction.hpp"

namespace holdfast::tools {

namespace {

std::string for_the_shell(const std::string& word) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view("/._-+:@").contains(static_cast<char>(c));
  };
  if (std::ranges::all_of(word, is_plain)) return word;
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? "'\\''" : std::string(1, c);
  return quoted + "'";
}

std::string command_text(const kv::Call& call) {
  std::string text = call.database == 0 ? "" : fmt::format(" database {}:", call.database);
  for (const std::string_view word : kv::without_passwords(call.row, call.args)) {
    text += fmt::format(" \"{}\"", readable(word));
  }
  return text;
}

std::string request_text(const LoggedRequest& request) {
  std::string text = fmt::format("node {} #{}", request.source.value(), request.seq);
  if (request.call.sender) text += ", user " + readable(request.call.sender->name);
  if (!request.is_transaction()) return text + ":" + command_text(request.call);
  text += ": MULTI;";
  for (const kv::Call& call : request.commands) {
    if (call.args[0] != kv::kLocalReply) text += command_text(call) + ";";
  }
  return text + " EXEC";
}

// The scripts follow the header, so the rest of the file need not be read. If it is damaged, the
// search knows fewer scripts.
void note_scripts_of(const Archive& archive, const BaseFile& base, LogSearch& search) {
  kv::StateReader reader;
  [[maybe_unused]] const auto ended =
      storage::read_snapshot(*archive.open(base.path), base.path, [&](std::string_view chunk) {
        const auto contents = reader.read(chunk);
        if (!contents) return false;
        const auto* scripts = std::get_if<std::vector<kv::ScriptSource>>(&*contents);
        if (scripts == nullptr) return std::holds_alternative<kv::StateHeader>(*contents);
        for (const kv::ScriptSource& script : *scripts) {
          search.note_script(script.source, script.is_library);
        }
        return true;
      });
}

class ArchivePrinter {
 public:
  ArchivePrinter(const TextSink& out, const Archive& archive, LogSearch& search, bool json)
      : out_(out), archive_(archive), spans_(archive.spans()), search_(search), json_(json) {}

  // Returns false if the search finds nothing in the entry.
  bool print(const ArchivedEntry& entry) {
    std::vector<std::string> found;
    std::map<std::string_view, std::uint64_t> others;  // by name
    const bool is_decoded = visit_requests(entry.entry, [&](const LoggedRequest& request) {
      if (search_.is_empty() || search_.matches(request)) {
        found.push_back(request_text(request));
      } else if (request.call.row != nullptr) {
        ++others[request.is_transaction() ? "exec" : request.call.row->name];
      }
    });
    if (!is_decoded) found.emplace_back("requests that this version of Holdfast can't decode");
    if (found.empty() && !search_.is_empty()) return false;
    if (json_) {
      const auto& [term, kind, payload] = entry.entry;
      out_(entry_as_json(entry.index, {term, kind, Payload(std::string(payload))}) + "\n");
      return true;
    }
    if (found.empty()) found.emplace_back("no requests");
    const std::string time = local_time_text(entry.time_ms);
    for (const std::string& line : found) {
      out_(fmt::format("{}  entry {}  {}\n", time, entry.index.value(), line));
    }
    if (!search_.is_empty()) print_way_back(entry.index, others);
    return true;
  }

 private:
  void print_way_back(Index index, const std::map<std::string_view, std::uint64_t>& others) const {
    std::string counts;
    for (const auto& [name, count] : others) {
      counts += fmt::format("{}{} {}", counts.empty() ? "" : ", ", count, name);
    }
    const std::string dir = for_the_shell(archive_.dir());
    if (!counts.empty()) {
      out_(fmt::format("    also in this entry ({}): holdfast log {} --from {} --limit 1\n", counts,
                       dir, index.value()));
    }
    const auto has_it = [&](const ArchiveSpan& span) { return span.contains({.index = index}); };
    if (std::ranges::none_of(spans_, has_it)) {
      out_("    the archive has no base backup that leads to this entry\n");
      return;
    }
    out_(fmt::format(
        "    the state before it: holdfast restore {} --until {} --id 1 --data restored/1\n", dir,
        index.value()));
  }

  const TextSink& out_;
  const Archive& archive_;
  const std::vector<ArchiveSpan> spans_;
  LogSearch& search_;
  const bool json_;
};

}  // namespace

PrintedArchive print_archive(Environment& environment, const TextSink& out, const Archive& archive,
                             LogSearch& search, const ArchivePrintOptions& options) {
  // The entries between a base backup and `from` may load scripts.
  Index first(1);
  for (const BaseFile& base : archive.bases()) {
    if (!options.from.is_reached_by(base.index, base.time_ms)) first = base.index.next();
  }
  for (const BaseFile& base : archive.bases()) {
    if (search.needs_scripts() && base.index.next() >= first)
      note_scripts_of(archive, base, search);
  }
  if (options.from.index && !search.needs_scripts()) first = options.from.index;
  PrintedArchive printed;
  ArchivePrinter printer(out, archive, search, options.json);
  const auto visit = [&](const ArchivedEntry& entry) {
    if (options.until && options.until->is_reached_by(entry.index, entry.time_ms)) return false;
    if (options.from.is_reached_by(entry.index, entry.time_ms)) {
      printed.entries += printer.print(entry) ? 1 : 0;
    } else if (search.needs_scripts()) {
      visit_requests(entry.entry, [&](const LoggedRequest& request) { search.matches(request); });
    }
    return printed.entries < options.limit;
  };
  const auto damaged = [&](const Failure& error) {
    environment.notice(error.what());
    printed.has_damage = true;
  };
  if (options.limit > 0) archive.read(first, visit, damaged);
  return printed;
}

}  // namespace holdfast::tools
