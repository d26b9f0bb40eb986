#include "tools/bucket/sources.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <optional>
#include <ranges>
#include <utility>

#include "base/text_file.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools::bucket {
namespace {

using Section = std::map<std::string, std::string>;
using Sections = std::map<std::string, Section>;

// Text that is copied from a web page or a word processor brings these spaces and quotes along.
constexpr auto kPastedSpaces = std::to_array<std::string_view>(
    {"\u00A0", "\u2007", "\u2009", "\u200B", "\u202F", "\u2060", "\u3000", kByteOrderMark});
constexpr auto kQuotePairs = std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"\"", "\""}, {"'", "'"}, {"“", "”"}, {"‘", "’"}, {"„", "“"}});

std::string_view without_edge_spaces(std::string_view text) {
  for (std::size_t before = 0; before != text.size();) {
    before = text.size();
    text = without_edge_blanks(text);
    if (text.starts_with('\xA0')) text.remove_prefix(1);  // the no-break space of Latin-1
    for (const std::string_view space : kPastedSpaces) {
      if (text.starts_with(space)) text.remove_prefix(space.size());
      if (text.ends_with(space)) text.remove_suffix(space.size());
    }
  }
  return text;
}

bool is_ini_comment(std::string_view text) {
  return text.starts_with('#') || text.starts_with(';');
}

// REQUIRES: `line` begins with '['.
std::string section_name_in(std::string_view line) {
  std::string name(without_edge_spaces(line.substr(1, line.find(']') - 1)));
  absl::StrReplaceAll({{"\"", ""}, {"\u00A0", " "}}, &name);
  absl::RemoveExtraAsciiWhitespace(&name);
  return name;
}

// Parses an AWS INI file. The indented lines below "s3 =" get names such as "s3.endpoint_url".
Sections sections_in(const std::string& text) {
  Sections sections;
  std::string section, parent;
  std::size_t parent_indent = 0;
  for (const auto part : std::views::split(text, '\n')) {
    const std::string_view whole(part);
    const std::string_view line = without_edge_spaces(whole);
    if (line.starts_with('[')) {
      section = section_name_in(line);
      sections[section];
      parent.clear();
      continue;
    }
    const std::size_t equals = whole.find('=');
    if (equals == std::string_view::npos || is_ini_comment(line)) continue;
    const std::string name =
        absl::AsciiStrToLower(std::string(without_edge_spaces(whole.substr(0, equals))));
    const std::string_view value = whole.substr(equals + 1);
    const std::size_t indent = whole.find(line);
    if (indent <= parent_indent) parent.clear();
    sections[section][parent + name] = value;
    if (!parent.empty() || !bare_value(value).empty()) continue;
    parent = name + ".";
    parent_indent = indent;
  }
  return sections;
}

// Removes the first word of a command from `text`. Returns nothing if a quote is not closed.
std::optional<std::string> take_shell_word(std::string_view& text) {
  std::string word;
  char quote = '\0';
  for (; !text.empty() && (quote != '\0' || !absl::ascii_isblank(text[0])); text.remove_prefix(1)) {
    const bool is_escape = text[0] == '\\' && text.size() > 1 &&
                           (quote == '\0' || (quote == '"' && (text[1] == '"' || text[1] == '\\')));
    if (is_escape) {
      text.remove_prefix(1);
      word += text[0];
    } else if (text[0] == quote) {
      quote = '\0';
    } else if (quote == '\0' && (text[0] == '"' || text[0] == '\'')) {
      quote = text[0];
    } else {
      word += text[0];
    }
  }
  if (quote != '\0') return std::nullopt;
  return word;
}

bool is_variable_name(const std::string& name) {
  return absl::ascii_isupper(name[0]);
}

}  // namespace

std::string_view bare_value(std::string_view text) {
  text = without_edge_spaces(text);
  for (const auto& [opening, closing] : kQuotePairs) {
    const std::size_t end = text.find(closing, opening.size());
    if (!text.starts_with(opening) || end == std::string_view::npos) continue;
    const std::string_view rest = without_edge_spaces(text.substr(end + closing.size()));
    if (rest.empty() || is_ini_comment(rest))
      return without_edge_spaces(text.substr(opening.size(), end - opening.size()));
  }
  // A comment needs a blank beside its sign, because a key may contain # and ;.
  if (text.starts_with("# ") || text.starts_with("; ")) return {};
  for (std::size_t at = 1; at < text.size(); ++at) {
    if (!is_ini_comment(text.substr(at))) continue;
    const std::string_view value = without_edge_spaces(text.substr(0, at));
    if (value.size() < at) return value;
  }
  return text;
}

Sources::Sources(const Variables& variables) : variables_(variables) {
  const std::string chosen = first_of({"AWS_PROFILE", "AWS_DEFAULT_PROFILE"});
  const std::string name = chosen.empty() ? "default" : chosen;
  Sections config = sections_in(read_file("AWS_CONFIG_FILE", "config"));
  Sections credentials = sections_in(read_file("AWS_SHARED_CREDENTIALS_FILE", "credentials"));
  if (name != "default" && !credentials.contains(name) && !config.contains("profile " + name))
    throw BadValue("AWS_PROFILE: neither file of AWS has the profile " + shown(name));
  profile_ = credentials[name];
  profile_.merge(config["profile " + name]);
  if (name == "default") profile_.merge(config[name]);
  for (const auto& [key, value] : config["services " + first_of({"services"})])
    profile_["services." + key] = value;
}

std::string Sources::first_of(std::initializer_list<std::string> names) const {
  for (const std::string& name : names) {
    const std::string written = literal(name);
    const std::string_view value =
        is_variable_name(name) ? std::string_view(written) : bare_value(written);
    if (std::ranges::any_of(value, absl::ascii_iscntrl))
      throw BadValue(name + " contains a line break or another control character");
    if (!value.empty()) return std::string(value);
  }
  return {};
}

bool Sources::is_on(std::initializer_list<std::string> names) const {
  return absl::AsciiStrToLower(first_of(names)) == "true";
}

std::string Sources::literal(const std::string& name) const {
  const Section& section = is_variable_name(name) ? variables_ : profile_;
  const auto found = section.find(name);
  return found == section.end() ? "" : std::string(without_edge_blanks(found->second));
}

std::string Sources::file_name(const std::string& variable, const std::string& setting) const {
  std::error_code unknown;
  if (literal(variable).empty() && std::filesystem::exists(literal(setting), unknown))
    return literal(setting);
  return first_of({variable, setting});
}

std::vector<std::string> Sources::command(const std::string& setting) const {
  const std::string written = literal(setting);
  std::vector<std::string> words;
  for (std::string_view rest = without_edge_spaces(written); !rest.empty() && !is_ini_comment(rest);
       rest = without_edge_spaces(rest)) {
    auto word = take_shell_word(rest);
    if (!word) throw BadValue(setting + " has a quote that is not closed");
    words.push_back(std::move(*word));
  }
  return words;
}

std::string Sources::read_file(const std::string& variable, const std::string& usual_name) const {
  const std::string home = first_of({"HOME"});
  std::string path = first_of({variable});
  if (path.empty() && home.empty()) return {};
  const bool is_named = !path.empty();
  if (!is_named) path = home + "/.aws/" + usual_name;
  if (path.starts_with("~/")) path.replace(0, 1, home);
  std::error_code error;
  if (!std::filesystem::exists(path, error) && (!error || !is_named)) return {};
  const auto bytes = read_small_file(path);
  if (!bytes) throw Failure(path + ": " + bytes.error());
  return plain_text(*bytes);
}

}  // namespace holdfast::tools::bucket
