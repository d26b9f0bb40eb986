#include "cli/settings/config_file.hpp"

#include <toml++/toml.h>

#include <algorithm>
#include <sstream>

#include "base/integer.hpp"
#include "base/text_file.hpp"
#include "cli/settings/values.hpp"
#include "config/redis_settings.hpp"

namespace holdfast::cli {

namespace {

using Names = std::vector<std::string>;

BadValue error_at(const std::string& path, const toml::source_region& source,
                  const std::string& text) {
  return BadValue{path + ":" + std::to_string(source.begin.line) + ": " + text};
}

std::string line_of(const std::string& text, std::uint32_t number) {
  std::istringstream lines(text);
  std::string line;
  for (std::uint32_t i = 0; i < number; ++i) std::getline(lines, line);
  return std::string(without_edge_blanks(line));
}

// Explains a TOML syntax error in `line`. Omits the part of the parser's message (`description`)
// that quotes the input, because the input might be a password.
std::string explain_syntax(const std::string& line, std::string_view description,
                           const Names& names) {
  const std::size_t name_end = std::min(line.find_first_of(" \t=:"), line.size());
  const std::string_view rest = without_edge_blanks(std::string_view(line).substr(name_end));
  const std::string name = probably_meant(line.substr(0, name_end), names).value_or("name");
  const std::string example = name + " = \"…\"";
  const std::string in_toml = "; Holdfast reads TOML, with lines such as " + example;
  if (description.contains("utf-8")) return "the file is not text in UTF-8; save it as that";
  if (description.contains("redefine")) return "this setting or table is there twice; remove one";
  if (line.starts_with(';') || line.starts_with("//")) return "in TOML, a comment begins with #";
  if (line.starts_with('{')) return "this looks like JSON" + in_toml;
  if (line.starts_with('-')) return "this looks like a command line or YAML" + in_toml;
  if (rest.starts_with(':')) return "this looks like YAML" + in_toml;
  if (line.contains("“") || line.contains("”") || line.contains("‘") || line.contains("’")) {
    return "the line has typographic quotes; TOML needs straight ones, as in " + example;
  }
  if (line.contains("\xC2\xA0") || line.contains("\xE2\x80\x8B") || line.contains(kByteOrderMark)) {
    return "the line has a no-break space or an invisible character; type it again";
  }
  if (rest.starts_with('=')) {
    const std::string_view value = without_edge_blanks(rest.substr(1));
    if (value.empty()) return "the value is missing, as in " + example;
    if (value.find_first_of("\"'[{") != 0) {
      return "in TOML, a value needs quotes unless it is a plain number, true or false: " + example;
    }
    if (value.starts_with('"') && value.contains('\\')) {
      return "in double quotes, a backslash begins an escape sequence; use single quotes";
    }
  } else if (!line.empty() && line.find_first_of("[\"'#") != 0) {
    if (rest.empty()) return "the line has no value" + in_toml;
    return "this looks like a redis.conf" + in_toml +
           ". `holdfast settings --from-redis FILE` translates it";
  }
  const std::size_t quotation = std::min(description.find(", saw"), description.find(" '"));
  const bool says_expected = description.substr(0, quotation).ends_with("expected");
  return "this is not valid TOML: " +
         std::string(description.substr(0, says_expected ? description.find(", saw") : quotation));
}

toml::table parse_toml(const std::string& path, const Names& names) {
  const auto text = read_small_file(path).and_then(plain_text);
  if (!text) throw BadValue("can't read the configuration file " + path + ": " + text.error());
  try {
    return toml::parse(*text, path);
  } catch (const toml::parse_error& error) {
    throw error_at(
        path, error.source(),
        explain_syntax(line_of(*text, error.source().begin.line), error.description(), names));
  }
}

std::string scalar_as_text(const toml::node& node) {
  if (const auto* text = node.as_string()) return text->get();
  std::ostringstream text;
  if (const auto* integer = node.as_integer()) text << *integer;
  if (const auto* real = node.as_floating_point()) text << *real;
  if (const auto* boolean = node.as_boolean()) text << *boolean;
  return text.str();
}

std::string cluster_as_text(const std::string& path, const toml::table& nodes, const Names& names) {
  std::string text;
  for (const auto& [key, address] : nodes) {
    const std::string id(key.str());
    if (!parse_unsigned<std::uint64_t>(id)) {
      throw error_at(path, address.source(),
                     probably_meant(id, names)
                         ? "'" + id + "' stands below [cluster], so TOML takes it for a node; " +
                               "move it above that line"
                         : "a line below [cluster] must have the form 1 = \"HOST:PORT\"");
    }
    if (!address.is_string()) {
      throw error_at(path, address.source(), "node " + id + " needs an address, \"HOST:PORT\"");
    }
    text += (text.empty() ? "" : ",") + id + "=" + scalar_as_text(address);
  }
  return text;
}

FileEntry entry_of(const std::string& path, const std::string& name, const toml::node& node,
                   const Names& names) {
  using Form = FileEntry::Form;
  FileEntry entry{name, scalar_as_text(node), Form::kOther, node.source().begin.line};
  if (node.is_string()) entry.form = Form::kText;
  if (node.is_number() || node.is_boolean()) entry.form = Form::kUnquoted;
  if (name == "cluster" && node.is_table()) {
    entry.text = cluster_as_text(path, *node.as_table(), names);
    entry.form = Form::kList;
  }
  if (const auto* items = node.as_array();
      items != nullptr && (items->empty() || items->is_homogeneous(toml::node_type::string))) {
    for (const toml::node& item : *items) entry.text += scalar_as_text(item) + ",";
    entry.form = Form::kList;
  }
  return entry;
}

}  // namespace

std::vector<FileEntry> read_config_file(const std::string& path, const Names& names) {
  const toml::table table = parse_toml(path, names);
  std::vector<FileEntry> entries;
  for (const auto& [key, node] : table) {
    const std::string name(key.str());
    if (std::ranges::find(names, name) != names.end()) {
      entries.push_back(entry_of(path, name, node, names));
      continue;
    }
    if (const std::string_view advice = config::advice_for_redis_setting(name); !advice.empty())
      throw error_at(path, node.source(),
                     "there is no setting '" + name + "'; " + std::string(advice));
    const auto meant = probably_meant(name, names);
    if (node.is_table() && !meant) {
      throw error_at(path, node.source(),
                     "there is no table [" + name + "]; all settings stand above [cluster], the " +
                         "only table, and have no dots in their names");
    }
    throw error_at(path, node.source(),
                   "there is no setting '" + name + "'; " +
                       (meant ? "did you mean '" + *meant + "'?" : "see `holdfast server --help`"));
  }
  std::ranges::sort(entries, {}, &FileEntry::line);
  return entries;
}

}  // namespace holdfast::cli
