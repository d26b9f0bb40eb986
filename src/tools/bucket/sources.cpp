#include "tools/bucket/sources.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>

#include <algorithm>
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

bool is_ini_comment(std::string_view text) {
  return text.starts_with('#') || text.starts_with(';');
}

// Returns a value without the blanks and quotes around it, and without a comment behind it.
std::string_view bare_value(std::string_view text) {
  text = without_edge_blanks(text);
  if (text.starts_with('"') || text.starts_with('\'')) {
    const std::size_t end = text.find(text.front(), 1);
    const std::string_view rest = without_edge_blanks(text.substr(end + 1));
    if (rest.empty() || is_ini_comment(rest)) return text.substr(1, end - 1);
  }
  // A comment needs a blank beside its sign, because a key may contain # and ;.
  if (text.starts_with("# ") || text.starts_with("; ")) return {};
  const std::size_t end =
      std::min({text.find(" #"), text.find(" ;"), text.find("\t#"), text.find("\t;")});
  return without_edge_blanks(text.substr(0, end));
}

// REQUIRES: `line` begins with '['.
std::string section_name_in(std::string_view line) {
  std::string name(line.substr(1, line.find(']') - 1));
  std::erase(name, '"');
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
    const std::string_view line = without_edge_blanks(whole);
    if (line.starts_with('[')) {
      section = section_name_in(line);
      sections[section];
      parent.clear();
      continue;
    }
    const std::size_t equals = whole.find('=');
    if (equals == std::string_view::npos || is_ini_comment(line)) continue;
    const std::string name =
        absl::AsciiStrToLower(std::string(without_edge_blanks(whole.substr(0, equals))));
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

std::string Sources::secret(const std::string& name) const {
  std::string value = first_of({name});
  const std::string written = literal(name);
  if (value != written && written.find_first_of("\"'") != 0) {
    throw BadValue(name + " has a blank beside # or ;, which may begin a comment or belong to " +
                   "the secret. Put the secret in quotes");
  }
  return value;
}

std::vector<std::string> Sources::command(const std::string& setting) const {
  const std::string written = literal(setting);
  std::vector<std::string> words;
  for (std::string_view rest = written; !rest.empty() && !is_ini_comment(rest);
       rest = without_edge_blanks(rest)) {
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
  const auto text = read_small_file(path).and_then(plain_text);
  if (!text) throw Failure(path + ": " + text.error());
  // AWS's command line also takes a no-break space for a blank.
  return absl::StrReplaceAll(*text, {{"\u00A0", " "}});
}

}  // namespace holdfast::tools::bucket
