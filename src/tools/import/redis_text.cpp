#include "tools/import/redis_text.hpp"

#include <algorithm>
#include <ranges>

#include "base/text_file.hpp"
#include "frontend/core/local_command.hpp"
#include "kv/core/text.hpp"
#include "resp/inline_args.hpp"

namespace holdfast::tools::importing {

std::string TextLine::first_word() const {
  return kv::lower_case(text.substr(0, text.find_first_of(" \t")));
}

Words TextLine::words() const {
  std::string storage;
  std::vector<resp::Range> ranges;
  if (!resp::split_inline(text, storage, ranges)) return {};
  Words all;
  for (const resp::Range& range : ranges) all.push_back(storage.substr(range.offset, range.size));
  return all;
}

std::vector<TextLine> text_lines(std::string_view bytes) {
  const auto text = plain_text(bytes);
  if (!text) throw Failure("can't read the input: " + text.error());
  std::vector<TextLine> lines;
  for (std::size_t number = 0; const auto part : std::views::split(*text, '\n')) {
    const std::string_view line = without_edge_blanks(std::string_view(part));
    ++number;
    if (!line.empty() && !line.starts_with('#')) lines.push_back({number, std::string(line)});
  }
  return lines;
}

// The text is a redis.conf if it has one of kUsualSettings. Failing that, it is an ACL file if it
// has a `user` line. The scan stops at a line that begins with a command name, because that
// suggests a file of commands. "save" does not count as a command, because it is also a setting.
TextKind kind_of_text(std::string_view head) {
  constexpr std::string_view kUsualSettings =
      " aclfile appendonly bind daemonize dir include masterauth maxmemory port primaryauth "
      "requirepass tls-port ";
  TextKind kind = TextKind::kOther;
  for (const TextLine& line : text_lines(plain_text(head).value_or(""))) {
    const std::string word = line.first_word();
    if (word.starts_with('*')) break;
    if (word != "save" && frontend::find_spec(word) != nullptr) break;
    if (kUsualSettings.contains(" " + word + " ")) return TextKind::kSettings;
    if (word == "user") kind = TextKind::kUsers;
  }
  return kind;
}

}  // namespace holdfast::tools::importing
