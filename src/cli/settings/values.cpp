#include "cli/settings/values.hpp"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <numeric>
#include <utility>

#include "base/text_file.hpp"
#include "kv/core/text.hpp"

namespace holdfast::cli {

namespace {

namespace fs = std::filesystem;

bool holds_data(const fs::path& path) {
  std::error_code error;
  return fs::exists(path, error) && !(fs::is_directory(path, error) && fs::is_empty(path, error));
}

std::string in_full(const fs::path& path) {
  std::error_code error;
  const fs::path full = fs::absolute(path, error);
  return error ? path : full.lexically_normal();
}

// Expands `name`, the first component of a path, which is ~, ~USER, $VARIABLE or ${VARIABLE}.
std::string folder_named(const std::string& name) {
  std::string variable = name == "~" ? "HOME" : name.substr(1);
  if (variable.starts_with('{') && variable.ends_with('}')) {
    variable = variable.substr(1, variable.size() - 2);
  }
  if (name == "~" || name.starts_with('$')) {
    const char* value = std::getenv(variable.c_str());
    if (value != nullptr && *value != '\0') return value;
  }
  if (name.starts_with('~')) {
    const passwd* user = name == "~" ? ::getpwuid(::geteuid()) : ::getpwnam(variable.c_str());
    if (user != nullptr) return user->pw_dir;
  }
  throw BadValue(
      "the path begins with a home folder or a variable that does not exist; write the "
      "full path, or begin it with ./");
}

std::string letters_of(std::string_view name) {
  std::string letters = kv::lower_case(name);
  std::erase_if(letters, [](char c) { return c == '-' || c == '_'; });
  return letters;
}

// The Levenshtein distance.
std::size_t edits_between(const std::string& a, const std::string& b) {
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  for (const char letter : a) {
    std::size_t diagonal = row[0]++;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t replaced = diagonal + (letter == b[j - 1] ? 0 : 1);
      diagonal = std::exchange(row[j], std::min({replaced, row[j] + 1, row[j - 1] + 1}));
    }
  }
  return row.back();
}

}  // namespace

std::string read_path(const std::string& text, const fs::path& file_folder, Remarks& remarks) {
  if (text.contains("-----BEGIN")) throw BadValue("it must be the path of a file, not its content");
  if (without_edge_blanks(text) != text)
    remarks.emplace_back("the path begins or ends with a blank");
  if (text.starts_with('~') || text.starts_with('$')) {
    const std::size_t slash = std::min(text.find('/'), text.size());
    if (!holds_data(text)) return folder_named(text.substr(0, slash)) + text.substr(slash);
    remarks.push_back("it is read as " + in_full(text) +
                      ", and not expanded, because that holds data already. Move it to a better "
                      "place while nothing uses it, and write that path");
    return text;
  }
  std::error_code error;
  if (text.empty() || text.starts_with('/') || file_folder.empty() ||
      fs::equivalent(file_folder, ".", error)) {
    return text;
  }
  const bool is_beside = !holds_data(text) && holds_data(file_folder / text);
  const std::string path = is_beside ? in_full(file_folder / text) : text;
  remarks.push_back("this relative path is read from " +
                    (is_beside ? "the folder of the file, " + in_full(file_folder)
                               : "the current folder, " + fs::current_path(error).string()) +
                    "; a full path would not depend on where the server is started");
  return path;
}

std::optional<std::string> probably_meant(std::string_view name,
                                          const std::vector<std::string>& names) {
  const std::string typed = letters_of(name);
  for (const auto& [other, own] : {std::pair{"requirepass", "password"},
                                   {"pass", "password"},
                                   {"dir", "data"},
                                   {"datadir", "data"},
                                   {"nodeid", "id"},
                                   {"bind", "listen"},
                                   {"port", "listen"},
                                   {"port", "endpoints"},
                                   {"host", "endpoints"},
                                   {"url", "endpoints"},
                                   {"cacert", "tls-ca-cert-file"}}) {
    if (typed == other && std::ranges::find(names, own) != names.end()) return own;
  }
  std::optional<std::string> best;
  std::size_t edits_max = std::min<std::size_t>(2, typed.size() / 3) + 1;
  for (const std::string& known : names) {
    const std::size_t edits = edits_between(typed, letters_of(known));
    if (edits >= edits_max) continue;
    best = known;
    edits_max = edits;
  }
  return best;
}

}  // namespace holdfast::cli
