#include "frontend/local_command.hpp"

#include <algorithm>
#include <string>

#include "frontend/text.hpp"

namespace holdfast::frontend {

namespace {

// In bytes. No command has a longer name, so a longer argument is refused before it is copied.
constexpr std::size_t kNameMax = 64;

const LocalCommand* find_exact(const std::string& name) {
  const auto rows = local_commands();
  const auto by_name = [](const LocalCommand& row) { return row.spec.name; };
  const auto at = std::ranges::lower_bound(rows, std::string_view(name), {}, by_name);
  return at != rows.end() && at->spec.name == name ? &*at : nullptr;
}

}  // namespace

const LocalCommand* find_local(std::string_view name) {
  if (name.size() > kNameMax || name.find('|') != std::string_view::npos) return nullptr;
  return find_exact(lower(name));
}

const LocalCommand* find_local(std::string_view container, std::string_view subcommand) {
  if (subcommand.size() > kNameMax) return nullptr;
  return find_exact(lower(container) + "|" + lower(subcommand));
}

Specs all_specs() {
  const auto stored = kv::all_commands();
  Specs specs(stored.begin(), stored.end());
  for (const LocalCommand& row : local_commands()) specs.push_back(&row.spec);
  std::ranges::sort(specs, {}, &kv::CommandSpec::name);
  return specs;
}

Specs top_specs() {
  Specs specs = all_specs();
  std::erase_if(specs, [](const kv::CommandSpec* spec) { return spec->is_subcommand(); });
  return specs;
}

Specs subcommands(const kv::CommandSpec& container) {
  const std::string prefix = std::string(container.name) + "|";
  Specs specs = all_specs();
  std::erase_if(specs, [&](const auto* spec) { return !spec->name.starts_with(prefix); });
  return specs;
}

const kv::CommandSpec* find_spec(std::string_view name) {
  const Specs specs = all_specs();
  const auto at = std::ranges::lower_bound(specs, lower(name), {}, &kv::CommandSpec::name);
  return at != specs.end() && same_word((*at)->name, name) ? *at : nullptr;
}

const kv::CommandSpec* find_spec(kv::Args args) {
  if (const kv::CommandSpec* spec = kv::find_command(args)) return spec;
  const LocalCommand* row = find_local(args[0]);
  if (row != nullptr && row->kind == LocalCommand::Kind::kContainer && args.size() > 1) {
    row = find_local(args[0], args[1]);
  }
  return row == nullptr ? nullptr : &row->spec;
}

kv::Reply unknown_subcommand(const LocalCommand& container, std::string_view subcommand) {
  return kv::Reply::error("ERR unknown subcommand " + quoted(subcommand) + ". Try " +
                          shown_name(container.spec.name) + " HELP.");
}

}  // namespace holdfast::frontend
