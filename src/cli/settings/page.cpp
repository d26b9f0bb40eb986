// Writes docs/settings.md from the table of settings.

#include <fmt/format.h>

#include <algorithm>

#include "cli/settings/rows.hpp"

namespace holdfast::cli {

namespace {

constexpr std::string_view kSettingsIntroduction = R"md(# Settings

`holdfast settings` generates this page. [Configuration](configuration.md) explains where settings come from, and
how values are written.

`max-clients` is the flag `--max-clients`, the variable `HOLDFAST_MAX_CLIENTS`, and the key `max-clients` of the file
and of `CONFIG`. A name in parentheses is that of Redis or Valkey, and works everywhere except as a variable.

| the column "changes by" says | a new value needs |
|---|---|
| restart | a restart of the node |
| reload | a [reload](configuration.md#reload) of the file |
| reload, `CONFIG SET` | a reload, or `CONFIG SET`, which lasts until the node restarts |
| reload, `CONFIG SET`; cluster | the same, but the value is replicated: it holds for all nodes, and survives restarts |
)md";

std::string as_code(std::string_view text) {
  return text.empty() ? "" : fmt::format("`{}`", text);
}

// Marks the flags in a help text as code.
std::string help_as_markdown(std::string_view help) {
  std::string text;
  for (auto at = help.find("--"); at != std::string_view::npos; at = help.find("--")) {
    const std::size_t end =
        std::min(help.find_first_not_of("abcdefghijklmnopqrstuvwxyz-", at), help.size());
    text += std::string(help.substr(0, at)) + as_code(help.substr(at, end - at));
    help.remove_prefix(end);
  }
  return text + std::string(help);
}

std::string names_cell(const config::Setting& row) {
  std::string names = as_code(row.name);
  if (!row.redis_name.empty()) names += " (" + as_code(row.redis_name) + ")";
  if (row.secret == config::Secret::kNo) return names;
  const std::string file = as_code(std::string(row.name) + "-file");
  if (row.secret == config::Secret::kYes) return names + ", or " + file;
  return file + ", or the secret itself in " + as_code(variable_of(row.name));
}

std::string value_cell(const config::Setting& row) {
  if (row.secret != config::Secret::kNo) return "secret";
  std::string form = as_code(form_of(row));
  for (auto at = form.find('|'); at != std::string::npos; at = form.find('|')) {
    form.replace(at, 1, "`, `");
  }
  const std::string range = range_of(row);
  return range.empty() ? form : form + ", " + range;
}

std::string changes_cell(const config::Setting& row) {
  if (row.changes == config::Changes::kNever) return "restart";
  const std::string ways =
      row.changes == config::Changes::kByReload ? "reload" : "reload, `CONFIG SET`";
  return row.owner == config::Owner::kCluster ? ways + "; cluster" : ways;
}

std::string names_of(config::Owner owner) {
  constexpr std::size_t kLineBytesMax = 118;
  std::string text;
  for (const config::Setting& row : config::settings()) {
    if (row.owner != owner) continue;
    const std::string names = names_cell(row);
    const bool fits = text.size() - (text.rfind('\n') + 1) + names.size() < kLineBytesMax;
    text += (text.empty() ? "" : fits ? ", " : ",\n") + names;
  }
  return text + ".\n";
}

}  // namespace

std::string settings_page() {
  const config::Options defaults;
  std::string page(kSettingsIntroduction);
  std::string_view group;
  for (const config::Setting& row : config::settings()) {
    if (row.group.empty()) continue;
    if (std::exchange(group, row.group) != row.group) {
      page += fmt::format(
          "\n## {}\n\n| setting | value | default | changes by | |\n|---|---|---|---|---|\n",
          group);
    }
    page += fmt::format("| {} | {} | {} | {} | {}{} |\n", names_cell(row), value_cell(row),
                        as_code(default_of(row, defaults)), changes_cell(row),
                        help_as_markdown(row.help),
                        row.see.empty() ? "" : fmt::format(". [More]({})", row.see));
  }
  page +=
      "\n## Settings of Redis that are only shown\n\n`CONFIG GET` shows these with the value that "
      "is true of the node. `CONFIG SET` refuses any other value.\n\n" +
      names_of(config::Owner::kDerived);
  page +=
      "\n## Settings of Redis without effect\n\nThese tell Redis how to do its work. `CONFIG SET` "
      "and the file accept them, and `CONFIG GET` shows their values, but\nthey change nothing. "
      "Every acknowledged write is on disk, whatever `save` and `appendfsync` say.\n\n" +
      names_of(config::Owner::kNobody);
  return page;
}

}  // namespace holdfast::cli
